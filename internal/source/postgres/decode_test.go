package postgres

import (
	"encoding/hex"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// script produces every type of pgoutput message.
var script = []string{
	`create type mood as enum ('glad', 'sad');
	create table items(id int primary key, name text, large text, mood mood);
	alter table items alter large set storage external;
	create table whole(id int primary key, name text); alter table whole replica identity full;
	create table byindex(id int, code text not null, name text); create unique index codes on byindex(code);
	alter table byindex replica identity using index codes;
	create table days(id int primary key, name text) partition by range (id);
	create table days1(name text, id int primary key); alter table days attach partition days1 for values from (0) to (10);
	create publication p for table items, whole, byindex, days with (publish_via_partition_root = true)`,
	"select pg_create_logical_replication_slot('recorded', 'pgoutput')",
	"insert into items values (1, 'a''b', repeat('x', 3000), 'glad'), (2, null, '', null)",
	"update items set name = 'c' where id = 1; update items set id = 3 where id = 1; delete from items where id = 2",
	"insert into whole values (1, 'a'); update whole set name = 'b'; delete from whole",
	"insert into byindex values (1, 'x', 'a'); update byindex set code = 'y'; delete from byindex",
	"insert into days values (1, 'a'); update days set name = 'b'",
	"alter table items add more int; insert into items(id, more) values (4, 5)",
	"begin; insert into items(id) values (6); savepoint s; insert into items(id) values (7); rollback to s; commit",
	"begin; insert into items(id) values (8); rollback",
	"truncate items, whole",
}

// scriptOutput is the expected result on every server version.
var scriptOutput = strings.ReplaceAll(`I items >1,a'b,LARGE,glad
I items >2,n,,n
-
U items >1,c,u,glad
U items 1,n,n,n>3,c,u,glad
D items 2,n,n,n>
-
I whole >1,a
U whole 1,a>1,b
D whole 1,b>
-
I byindex >1,x,a
U byindex n,x,n>1,y,a
D byindex n,y,n>
-
I days >1,a
U days >1,b
-
I items >4,n,n,n,5
-
I items >6,n,n,n,n
-
T items >
T whole >
-`, "LARGE", strings.Repeat("x", 3000))

// Each file holds the messages of one server version. Set RECORD=1 to regenerate it.
func TestRecordedStreams(t *testing.T) {
	if os.Getenv("RECORD") != "" {
		record(t)
	}
	files, err := filepath.Glob("testdata/pgoutput-*")
	must(t, err)
	if len(files) != 6 {
		t.Fatalf("found recorded streams for %d versions", len(files))
	}
	for _, file := range files {
		j := &fakeLog{t: t}
		ts := recording(func(b source.Batch, _ LSN) error { j.commits = append(j.commits, b); return nil })
		for _, m := range recorded(t, file) {
			must(t, ts.handle(m))
		}
		if got := strings.Join(j.lines(), "\n"); got != scriptOutput {
			t.Errorf("%s gives\n%s", file, got)
		}
	}
}

func recording(to emitFunc) *txnAssembler {
	return &txnAssembler{translator: plainTranslator{}, bounds: cdc.Bounds{Events: 1000, Bytes: 1 << 20}, emit: to}
}

func recorded(t testing.TB, file string) (messages [][]byte) {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		m, err := hex.DecodeString(strings.TrimSpace(line))
		if err != nil {
			t.Fatal(err)
		}
		messages = append(messages, m)
	}
	return messages
}

func record(t *testing.T) {
	_, sql := database(t)
	for _, statements := range script {
		run(t, sql, statements)
	}
	var lines strings.Builder
	for _, row := range run(t, sql, `select encode(data, 'hex') from pg_logical_slot_get_binary_changes('recorded', null, null,
		'proto_version', '1', 'publication_names', 'p')`) {
		lines.WriteString(row[0] + "\n")
	}
	run(t, sql, "select pg_drop_replication_slot('recorded')")
	must(t, os.MkdirAll("testdata", 0o755))
	must(t, os.WriteFile("testdata/pgoutput-"+strconv.Itoa(versionOf(sql)), []byte(lines.String()), 0o644))
}

// Any input yields either a message or an error.
func FuzzDecode(f *testing.F) {
	files, _ := filepath.Glob("testdata/pgoutput-*")
	for _, file := range files {
		for _, m := range recorded(f, file) {
			f.Add(m)
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		d := decoder{relations: map[uint32]*Relation{1: {Columns: make([]Column, 2)}}}
		for _, prefix := range [][]byte{nil, {'I', 0, 0, 0, 1, 'N', 0, 2}, {'U', 0, 0, 0, 1, 'K', 0, 2}} {
			var m message
			if err := d.decode(append(prefix, b...), &m); err == nil && m.change.Relation != nil {
				for _, cells := range [][]Cell{m.change.Old, m.change.New} {
					if cells != nil && len(cells) != len(m.change.Relation.Columns) {
						t.Fatalf("%d cells", len(cells))
					}
				}
			}
		}
	})
}
