package mysql

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

func TestRowsAreFoundByInexactText(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		type keyCase struct{ typ, first, second string }
		cases := []keyCase{
			{"enum('😀', '😁') collate utf8mb4_bin", "1", "2"},
			{"set('😀', 'b')", "2", "3"},
			{"set('', 'b', 'c')", "4", "3"},
			{"varchar(4) character set cp932", "'a'", "x'8790'"},
			{"varchar(4) character set cp1250", "'a'", "x'81'"},
		}
		if d.kind == kindMariaDB {
			cases = append(cases, keyCase{"char(4) collate utf8mb4_nopad_bin", "'a'", `'a\t'`})
		}
		for i, c := range cases {
			d.run(fmt.Sprintf("create table t%d(k %s primary key, n int, s text)", i, c.typ),
				fmt.Sprintf("insert into t%d values (%s, 0, 'first'), (%s, 0, 'second')", i, c.first, c.second))
		}
		r := d.replicate(resource.MySQLSource{})
		r.converge()
		reader, err := r.connector.ReadTables(t.Context())
		must(t, err)
		defer reader.Close()
		tables, err := reader.Tables(t.Context())
		must(t, err)
		for i, def := range tables {
			must(t, reader.Scan(t.Context(), def, func(row tabledef.Row) error {
				var got []string
				err := reader.Lookup(t.Context(), def, [][]tabledef.Value{row[:1]}, func(found tabledef.Row) error {
					got = append(got, string(found[2]))
					return nil
				})
				if !slices.Equal(got, []string{string(row[2])}) {
					t.Errorf("%s: found %s by key %s, want %s", cases[i].typ, got, row[0], row[2])
				}
				return err
			}))
			d.run("set binlog_row_image = MINIMAL", "update "+def.Name+" set n = 1")
		}
		r.converge()
	})
}

func TestAmbiguousKeyIsReported(t *testing.T) {
	d := databaseOn(t, kindMariaDB)
	d.script(`create table a(k enum('a', '') primary key); create table b(k char(1) character set cp932 primary key);
		create table c(k enum('a', 'b'), s char(1) character set ascii, other enum(''), primary key (k, s))`)
	r := d.replicate(resource.MySQLSource{})
	expect := func(want string) {
		r.converge()
		f := r.feed.(*feed)
		f.updateStatus(f.merger.position())
		if got := strings.Join(f.Status().Notes, ""); !strings.Contains(got, want) {
			t.Errorf("got the notes %q, want %q", got, want)
		}
	}
	expect("(2 columns")
	d.run("alter table a modify k enum('a', 'b') not null")
	expect(d.name + ".b.k")
}
