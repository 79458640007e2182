package sqlite

import (
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
)

// sink is the TxSink under test, with the worker for one lane.
type sink struct {
	*TxSink
	*sqlsinktest.Worker
	t testing.TB
}

const fileName = "a b%?#.db"

func definition(table resource.Table) *resource.Subscription {
	return &resource.Subscription{To: &resource.To{SQLite: &resource.SQLite{File: fileName, Table: table}}, WithState: true}
}

func asTxSink(s subscription.TxSink, err error) (*TxSink, error) {
	sink, _ := s.(*TxSink)
	return sink, err
}

func tryOpen(t testing.TB, files *Files, declared string) (*TxSink, error) {
	t.Helper()
	l, err := asTxSink(files.Open(definition(sqlsinktest.Table(t, declared))))
	if err == nil {
		t.Cleanup(l.Close)
	}
	return l, err
}

func open(t testing.TB, files *Files, declared, sub string) *sink {
	t.Helper()
	l, err := tryOpen(t, files, declared)
	if err != nil {
		t.Fatal(err)
	}
	return &sink{l, sqlsinktest.NewWorker(t, l, sqlsinktest.Lane(sub)), t}
}

type event = sqlsinktest.Event

func (s *sink) exec(text string) {
	s.t.Helper()
	if _, err := s.dialect.file.Exec(text); err != nil {
		s.t.Fatalf("%s: %v", text, err)
	}
}

// rows returns a query's typed values, as an embedding program sees them through Files.Reader.
func (s *sink) rows(text string) string {
	s.t.Helper()
	db, err := s.dialect.files.Reader(fileName)
	if err != nil {
		s.t.Fatal(err)
	}
	defer db.Close()
	found, err := db.Query(text)
	if err != nil {
		s.t.Fatalf("%s: %v", text, err)
	}
	defer found.Close()
	names, _ := found.Columns()
	var lines []string
	for found.Next() {
		values, into := make([]any, len(names)), make([]any, len(names))
		for i := range into {
			into[i] = &values[i]
		}
		if err := found.Scan(into...); err != nil {
			s.t.Fatal(err)
		}
		lines = append(lines, fmt.Sprintf("%#v", values)[len("[]interface {}"):])
	}
	return strings.Join(lines, " ")
}

func requireFailure(t testing.TB, err error, fault subscription.Fault, column string) *subscription.Failure {
	t.Helper()
	var f *subscription.Failure
	if !errors.As(err, &f) || f.Fault != fault || f.Column != column {
		t.Fatalf("%#v, want fault %d, column %s", err, fault, column)
	}
	return f
}

const orders = `{"table": "Order s", "upsert": {"id": "key"}, "columns": {"total": "data.total", "paid_at": "recorded"}, "delete": "type == \"Gone\""}`

func TestUpsert(t *testing.T) {
	s := open(t, &Files{Dir: filepath.Join(t.TempDir(), "new")}, orders, "o")
	if got := s.rows(`select count(*) from "Order s"`); got != "{0}" {
		t.Errorf("the table is there from the start: %s", got)
	}
	s.Write(event{"", "007", `{"total": 0.12345678901234567890}`}, event{"", "7", `{"total": 9007199254740993}`}, event{"Paid", "007", `{}`}, event{"", "x", `{"total": 0.1}`},
		event{"", "y", `{"total": 123456789012345678901234567890}`}, event{"", "z", `{"total": "t"}`}, event{"", "zz", `{"total": true}`})
	want := `{"007", "0.12345678901234567890", "2026-01-02T03:04:05.123456Z"} {"7", 9007199254740993, "2026-01-02T03:04:05.123456Z"} {"x", 0.1, "2026-01-02T03:04:05.123456Z"} ` +
		`{"y", "123456789012345678901234567890", "2026-01-02T03:04:05.123456Z"} {"z", "t", "2026-01-02T03:04:05.123456Z"} {"zz", 1, "2026-01-02T03:04:05.123456Z"}`
	if got := s.rows(`select id, total, paid_at from "Order s" order by id`); got != want {
		t.Errorf("%s, want\n%s", got, want)
	}
	s.Write(event{"Gone", "x", `{}`}, event{"", "x", `{}`}, event{"Gone", "y", `{}`}, event{"", "7", `{"total": null}`}, event{"Gone", "z", ``}, event{"Gone", "zz", ``})
	if got := s.rows(`select id, total, strftime('%Y', paid_at) from "Order s" order by id`); got != `{"007", "0.12345678901234567890", "2026"} {"7", interface {}(nil), "2026"} {"x", interface {}(nil), "2026"}` {
		t.Error(got)
	}
	s.Reload()
	if string(s.Row.Cursor) != "at 13" || s.Row.Counter != 2 {
		t.Errorf("%+v", s.Row)
	}
}

func TestRowPerEvent(t *testing.T) {
	s := open(t, &Files{Dir: t.TempDir()}, `{"table": "log"}`, "o")
	s.Write(event{"A", "k", `{"n": 1.0}`}, event{"B", "k", "text"})
	want := `{1, 1, "orders", "k", 1, "e1", "A", 0, "2026-01-02T03:04:05.123456Z", interface {}(nil), "", "", "[\"eu\",\"a\\\"b\"]", "{}", "{\"n\": 1.0}"}`
	if got := s.rows("select * from log"); !strings.HasPrefix(got, want) || !strings.HasSuffix(got, `"text"}`) {
		t.Errorf("%s, want\n%s", got, want)
	}
}

func TestColumnsFromObjectFields(t *testing.T) {
	s := open(t, &Files{Dir: t.TempDir()}, `{"table": "t", "upsert": {"id": "data.key.id"}, "columns": "data.after", "delete": "type == \"Gone\""}`, "o")
	s.Write(event{"", "", `{"key": {"id": 7}, "after": {"id": 7, "a": 1}}`}, event{"", "", `{"key": {"id": 7}, "after": {"b": "x"}, "unchanged": ["a"]}`})
	if got := s.rows("select id, a, b from t"); got != `{"7", 1, "x"}` {
		t.Error(got)
	}
	requireFailure(t, s.Try(event{"", "", `{"key": {"id": 7}, "after": {"c": "x", "C": "y"}}`}), subscription.FaultEvent, "C")
	requireFailure(t, s.Try(event{"", "", `{"key": {"id": 7}, "after": {"": "x"}}`}), subscription.FaultEvent, "")
}

func TestExistingTables(t *testing.T) {
	files := &Files{Dir: t.TempDir()}
	s := open(t, files, `{"table": "log"}`, "x")
	s.exec(`create table customers (id text primary key, name text not null, mail text unique, n integer, check (n is null or n > 0));
		create table bad (id decimal primary key); create table whole (id integer primary key, v int); create table plain (id text, v int)`)
	c := open(t, files, `{"table": "customers", "upsert": {"id": "key"}, "columns": "data"}`, "c")
	c.Write(event{"", "a", `{"name": "Ada", "mail": "a@x"}`})
	c.Write(event{"", "a", `{"n": 5}`}, event{"", "b", `{"name": "Bob"}`})
	requireFailure(t, c.Try(event{"", "c", `{"n": 5}`}), subscription.FaultEvent, "name")
	requireFailure(t, c.Try(event{"", "b", `{"mail": "a@x"}`}), subscription.FaultEvent, "mail")
	requireFailure(t, c.Try(event{"", "b", `{"n": -1}`}), subscription.FaultEvent, "")
	requireFailure(t, c.Try(event{"", "b", `{"other": -1}`}), subscription.FaultUnknown, "")
	if got := c.rows("select * from customers"); got != `{"a", "Ada", "a@x", 5} {"b", "Bob", interface {}(nil), interface {}(nil)}` {
		t.Error(got)
	}
	for declared, want := range map[string]string{
		`{"table": "bad", "upsert": {"id": "key"}}`:                                                      "007",
		`{"table": "whole", "upsert": {"id": "key"}}`:                                                    "007",
		`{"table": "whole", "upsert": {"id": {"value": "key", "type": "integer"}}}`:                      "",
		`{"table": "plain", "upsert": {"id": "key"}}`:                                                    "ON CONFLICT",
		`{"table": "whole", "upsert": {"id": {"value": "key", "type": "int"}}, "columns": {"w": "key"}}`: "w",
		`{"table": "none", "no_create": true}`:                                                           "create it",
		`{"table": "made"}`:                                                                              "",
		`{"statements": {"A": {"sql": "insert into plain values ($1, ?2)", "args": ["key", "data.v"]}}}`: "",
		`{"statements": {"A": {"sql": "insert into plain values ($1, ?2)", "args": ["key"]}}}`:           "to.sqlite.statements.A",
		`{"statements": {"A": {"sql": "insert into plan values (1, 2)"}}}`:                               "no such table",
	} {
		l, err := tryOpen(t, files, declared)
		if err != nil {
			t.Fatal(err)
		}
		if err := l.Reach(t.Context()); want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %v, want %s", declared, err, want)
		}
	}
	if _, err := tryOpen(t, files, `{"statements": {"A": {"sql": "insert into plain values (';', 1); drop table plain"}}}`); err == nil || !strings.Contains(err.Error(), "multiple statements") {
		t.Error(err)
	}
	if got := s.rows("select name from sqlite_schema where name = 'made'"); got != "" {
		t.Errorf("a check leaves nothing: %s", got)
	}
	w := open(t, files, `{"table": "whole", "upsert": {"id": {"value": "key", "type": "integer"}}, "columns": {"v": "data.v"}}`, "w")
	w.Write(event{"", "7", `{"v": 1}`})
	requireFailure(t, w.Try(event{"", "007", `{"v": 1}`}), subscription.FaultEvent, "id")
}

// TestPeek checks that Peek creates no file and sees the committed checkpoint.
func TestPeek(t *testing.T) {
	files := &Files{Dir: t.TempDir()}
	lane := subscription.Lane{Subscription: "s", Shard: 1}
	l, err := tryOpen(t, files, `{"table":"orders"}`)
	if err != nil {
		t.Fatal(err)
	}
	if row, err := l.Peek(t.Context(), lane); err != nil || row.Counter != 0 || len(row.Cursor) > 0 {
		t.Errorf("without a file: %+v %v", row, err)
	}
	if made, err := os.ReadDir(files.Dir); err != nil || len(made) > 0 {
		t.Errorf("it made %v %v", made, err)
	}
	s := open(t, files, `{"table":"orders"}`, "s")
	s.Write(event{"Paid", "a", `{}`})
	if row, err := l.Peek(t.Context(), lane); err != nil || string(row.Cursor) != "at 1" || row.Counter != s.Row.Counter {
		t.Errorf("%+v %v, not %+v", row, err, s.Row)
	}
	if row, err := l.Peek(t.Context(), subscription.Lane{Subscription: "other", Shard: 1}); err != nil || len(row.Cursor) > 0 {
		t.Errorf("of another subscription: %+v %v", row, err)
	}
}

func TestStatements(t *testing.T) {
	files := &Files{Dir: t.TempDir()}
	open(t, files, `{"table": "log"}`, "x").exec("create table totals (id text primary key, total any) strict")
	s := open(t, files, `{"statements": {"Placed": {"sql": "insert into totals values ($1, $2)", "args": ["key", "data.total"]}, "Added": {"sql": "update totals set total = total + ?2 where id = ?1", "args": ["key", "data.n"]}}}`, "s")
	s.Write(event{"Placed", "a", `{"total": 1.5}`}, event{"Added", "a", `{"n": 2}`}, event{"Other", "a", `{}`})
	if f := requireFailure(t, s.Try(event{"Added", "a", `{"n": 2}`}, event{"Placed", "a", `{}`}), subscription.FaultEvent, "id"); !strings.Contains(f.Message, "to.sqlite.statements.Placed") {
		t.Error(f.Message)
	}
	if got := s.rows("select * from totals"); got != `{"a", 3.5}` {
		t.Error(got)
	}
}

func TestFileLockedByAnotherProcess(t *testing.T) {
	files := &Files{Dir: t.TempDir()}
	s := open(t, files, orders, "o")
	other, err := sql.Open("sqlite", dataSourceName(s.dialect.file.path, map[string][]string{"_txlock": {"immediate"}}))
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	tx, err := other.Begin()
	if err != nil {
		t.Fatal(err)
	}
	s.exec("pragma busy_timeout = 10")
	requireFailure(t, s.Try(event{"", "a", `{}`}), subscription.FaultTransient, "")
	if err := tx.Rollback(); err != nil {
		t.Fatal(err)
	}
	s.Write(event{"", "a", `{}`})
}

func TestWALIsTruncated(t *testing.T) {
	files := &Files{Dir: t.TempDir()}
	s := open(t, files, orders, "o")
	for range 20 {
		s.Write(event{"", "a", `{"total": "` + strings.Repeat("x", 1<<16) + `"}`})
	}
	before := files.Size()
	s.dialect.file.truncateWAL()
	if info, err := os.Stat(s.dialect.file.path + "-wal"); err != nil || info.Size() > 0 || files.Size() >= before {
		t.Errorf("%v %v: %d bytes, and %d before", info, err, files.Size(), before)
	}
}

func TestInvalidFiles(t *testing.T) {
	for _, name := range []string{"", "..", "../x.db", "a/b.db"} {
		if _, err := (&Files{Dir: t.TempDir()}).acquire(name); err == nil {
			t.Errorf("%q is a file's name", name)
		}
	}
	if _, err := new(Files).acquire("x.db"); err == nil || !strings.Contains(err.Error(), "sqlite setting") {
		t.Error(err)
	}
}

func TestManagedTableColumns(t *testing.T) {
	files := &Files{Dir: t.TempDir()}
	open(t, files, `{"table": "t", "upsert": {"id": "key"}, "columns": {"a": "data.a"}}`, "o").Write(event{"E", "1", `{"a": 1, "b": 2}`})
	more := open(t, files, `{"table": "t", "upsert": {"id": "key"}, "columns": {"a": "data.a", "b": "data.b"}}`, "o")
	more.Write(event{"E", "2", `{"a": 1, "b": 2}`})
	if got, want := more.rows("select id, b from t order by id"), `{"1", interface {}(nil)} {"2", 2}`; got != want {
		t.Errorf("newly configured column: %s, want %s", got, want)
	}
	more.exec("alter table t drop column b")
	requireFailure(t, more.Try(event{"E", "3", `{"b": 3}`}), subscription.FaultSink, "")
	if err := more.Reach(t.Context()); err == nil {
		t.Error("want a failure for a dropped column")
	}
}

func TestFileDeletedWhileOpen(t *testing.T) {
	files := &Files{Dir: t.TempDir()}
	s := open(t, files, orders, "o")
	s.Write(event{"Placed", "1", `{"total": 1}`})
	for _, part := range []string{"", "-wal", "-shm"} {
		if err := os.Remove(s.dialect.file.path + part); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Try(event{"Placed", "2", `{"total": 2}`}); !errors.Is(err, subscription.ErrCheckpointConflict) {
		t.Fatalf("%v: the file has no cursor", err)
	}
	if s.Reload(); len(s.Row.Cursor) > 0 {
		t.Fatalf("%+v", s.Row)
	}
	s.Write(event{"Placed", "1", `{"total": 1}`}, event{"Placed", "2", `{"total": 2}`})
	if got := s.rows(`select count(*) from "Order s"`); got != "{2}" {
		t.Error(got)
	}
}

func TestMirrorIsRejected(t *testing.T) {
	if _, err := tryOpen(t, &Files{Dir: t.TempDir()}, `{"mirror":true}`); !errors.Is(err, sqlsink.ErrMirror) {
		t.Errorf("got %v", err)
	}
}
