package sqlsinktest

import (
	"errors"
	"testing"

	"github.com/gesta-db/gesta/internal/subscription"
)

// testAlteredTable checks that a value is validated against its column's current type, although the database would
// accept it.
func testAlteredTable(t *testing.T, db *Database) {
	db.Exec("create table t (id varchar(9) primary key, n decimal(9, 3))")
	w := db.Worker(`{"table": "t", "upsert": {"id": "key"}, "columns": "data"}`, "o")
	w.Write(Event{"", "a", `{"n": 1.5}`})
	db.Exec("alter table t drop column n", "alter table t add column n int")
	var f *subscription.Failure
	if err := w.Try(Event{"", "a", `{"n": 2.5}`}); !errors.As(err, &f) || f.Fault != subscription.FaultEvent || f.Column != "n" {
		t.Errorf("got %#v, want a rejected value in column n", err)
	}
	db.Exec("alter table t add column other int default 7")
	w.Write(Event{"", "a", `{"n": 2}`})
	db.Expect("select n, other from t", "2 | 7")
}

// testDeclaredColumns checks that new columns exist before their first value, and that a changed type is reported.
func testDeclaredColumns(t *testing.T, db *Database) {
	mapping := func(typ, more string) string {
		return `{"table": "t", "upsert": {"id": "key"}, "columns": {"n": {"value": "data.n", "type": "` + typ + `"}` + more + `}}`
	}
	db.Worker(mapping("varchar(9)", ""), "o").Write(Event{"", "a", `{"n": "9"}`})
	for typ, want := range map[string]int{"VARCHAR(9)": 0, "character varying(9)": 0, "integer": 1} {
		s := db.Sink(mapping(typ, ""))
		checked, err := s.Check(t.Context())
		rebuilt, other := s.Rebuildable(t.Context())
		if err != nil || other != nil || len(checked) != want || len(rebuilt) != want {
			t.Errorf("%s: got %q, %v and %q, %v; want %d warnings", typ, checked, err, rebuilt, other, want)
		}
	}
	more := mapping("varchar(9)", `, "due": {"value": "data.due", "type": "decimal(8,2)"}, "seen": "recorded"`)
	if notes, err := db.Sink(more).Check(t.Context()); err != nil || len(notes) > 0 {
		t.Errorf("before the columns exist: got %q, %v", notes, err)
	}
	db.Worker(more, "o")
	db.Expect("select n, due, seen from t", "9 | null | null")
	if notes, err := db.Sink(more).Check(t.Context()); err != nil || len(notes) > 0 {
		t.Errorf("once the columns exist: got %q, %v", notes, err)
	}
}

// testRebuildKeepsOtherColumns checks that a rebuild whose columns are event fields changes only those.
func testRebuildKeepsOtherColumns(_ *testing.T, db *Database) {
	const mapping = `{"table": "t", "upsert": {"id": "key"}, "columns": "data"}`
	db.Exec("create table t (id varchar(9) primary key, n int, cleared int, note varchar(9) default 'none')")
	event := Event{"", "a", `{"n": 1, "cleared": null}`}
	db.Worker(mapping, "o").Advance(event)
	db.Exec("update t set n = 2, cleared = 2, note = 'manual'")
	r := db.Rebuild(mapping, "o", "t_rebuild")
	r.Advance(event)
	r.Switch()
	db.Expect("select * from t", "a | 1 | null | manual")
	db.Expect("select subscription from gesta_cursors order by 1", "o; t_rebuild")
}

// testVersionsOfRestoredTable checks that a deleted row stays deleted if the subscription resumes in a copy of its table,
// but not if it restarts there.
func testVersionsOfRestoredTable(_ *testing.T, db *Database) {
	for table, offset := range map[string]uint64{"resumed": 2, "restarted": 0} {
		w := db.Worker(`{"table": "`+table+`", "upsert": {"id": "key"}, "columns": {"v": "int(data.v)"}, "version": "v",
			"delete": "type == \"Gone\""}`, table)
		w.Advance(Event{"", "a", `{"v": 1}`}, Event{"Gone", "a", `{"v": 5}`})
		db.Exec("drop table "+table, "create table "+table+" (id varchar(9) primary key, v int)")
		w.Row.Lost, w.Offset = true, offset
		w.Advance(Event{"", "a", `{"v": 3}`})
		w.Advance(Event{"", "a", `{"v": 4}`})
	}
	db.Expect("select * from resumed", "")
	db.Expect("select * from restarted", "a | 4")
}
