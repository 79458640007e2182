package mirrortest

import (
	"errors"
	"fmt"
	"strings"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// testAlteredTarget alters a table between two batches of one lane.
func testAlteredTarget(db *Database) {
	w, t := db.Mirror(defaults), Define("t", 1, Column("id", Integer), Column("n", Integer))
	w.Write(Defined(t), Read(t, "1", "1"), Read(t, "2", "2"))
	db.Exec("create unique index t_n on t (n)")
	w.Write(Updated(t, "1", "2"), Updated(t, "2", "1")) // an update in place would violate the index
	db.Exec("alter table t add column own integer")
	db.Exec("update t set own = 7")
	w.Write(Updated(t, "1", "3"))
	db.Expect("select id, n, own from t order by id", "1 | 3 | 7; 2 | 1 | 7")
}

func testAlteredTargetWithoutKey(db *Database) {
	w, t := db.Mirror(defaults), Define("t", 0, Column("n", Integer))
	update := func(from, to string) Event { return Change(t, "RowUpdated", []string{from}, []string{to}) }
	w.Write(Defined(t), Read(t, "1"), Read(t, "2"), Read(t, "null"))
	db.Exec("alter table t add column own integer")
	db.Exec("alter table t add column ratio float")
	db.Exec("update t set own = coalesce(n, 3) * 10, ratio = 0.1")
	w.Write(update("1", "9"), update("2", "1"), update("9", "2"), update("null", "2"), update("8", "7"))
	db.Expect("select n, coalesce(own, 0) from t order by 2", "7 | 0; 2 | 10; 1 | 20; 2 | 30")
	w.Write(update("2", "4")) // either of the duplicates
	w.Write(update("2", "4"), Deleted(t, "7"))
	db.Expect("select n, own from t where ratio > 0 or own is null order by own", "4 | 10; 1 | 20; 4 | 30")
}

func testInitialValues(db *Database) {
	w := db.Mirror(defaults)
	for point, crashed := 1, true; crashed; point++ {
		t := Define(fmt.Sprint("t", point), 1, Column("id", Integer))
		first := db.Append(Defined(t), Read(t, "1"))
		w.must(w.Deliver(first))
		t = Next(t, func(t *tabledef.Table) {
			t.Columns = append(t.Columns, tabledef.Column{Name: "a", Type: Text, NotNull: true, Initial: `"it's"`})
		})
		crashed = w.crashAt(point, db.Append(Defined(t), Inserted(t, "2", `"b"`)))
		w.Expect(t, `1, "it's"`, `2, "b"`)
		db.Exec("delete from " + t.Name + " where id = 1")
		w.must(w.Deliver(first)) // a replay
		w.Expect(t, `1, "it's"`, `2, "b"`)
	}
}

// crashAt delivers a batch with a crash at the given point, and then again. It reports whether that point was reached.
func (w *Worker) crashAt(point int, events []subscription.Event) (crashed bool) {
	w.db.T.Helper()
	w.crashIn = point
	err := w.Deliver(events)
	if w.crashIn, crashed = 0, errors.Is(err, errCrash); crashed {
		w.must(w.Load())
		err = w.Deliver(events)
	}
	w.must(err)
	return crashed
}

func settingsFor(table, name string, cast map[string]string) resource.Table {
	return resource.Table{Tables: map[string]resource.MirroredTable{table: {Name: name, Cast: cast}}}
}

func testRenamedTable(db *Database) {
	w, t := db.Mirror(settingsFor("public.notes", "name0", nil)), notes()
	w.Write(Defined(t), Read(t, "1", `"a"`))
	for point := 1; point <= 3; point++ { // a crash before the step, one after it, and none
		w = db.Mirror(defaults)
		name, next := fmt.Sprint("name", point), db.open(settingsFor("notes", fmt.Sprint("name", point), nil))
		db.Expect("select id from notes", "1")
		next.db, next.Lane, next.crashIn = db, w.Lane, point
		next.must(next.Load())
		next.crashIn = 0
		next.must(next.Load())
		next.Write(Updated(t, "1", fmt.Sprintf("%q", name)))
		next.Expect(t, fmt.Sprintf("1, %q", name))
		db.Expect("select body from "+name, name)
	}
	db.Exec("create table taken (id integer)")
	db.Mirror(settingsFor("notes", "taken", nil)).ExpectFailure(subscription.FaultSink, "", Read(t, "2", `"b"`))
}

func testCasts(db *Database) {
	t := Define("t", 1, Column("id", Integer), Column("a", Integer), Column("b", Text))
	w := db.Mirror(settingsFor("t", "", map[string]string{"a": "text"}))
	w.Write(Defined(t), Read(t, "1", "10", `"007"`), Read(t, "2", "9", "null"))
	db.Expect("select id from t order by a", "1; 2")

	w = db.Mirror(settingsFor("t", "", map[string]string{"a": "text", "id": "text", "absent": "text"}))
	w.Write(Inserted(t, "10", "8", "null"))
	db.Expect("select id from t order by id", "1; 10; 2")
	if got := w.Sink.Postponed(w.Lane); len(got) != 1 || !strings.Contains(got[0].Cause.Error(), "absent") {
		db.T.Fatalf("the postponed changes are %v, want the cast of an unknown column", got)
	}

	w = db.Mirror(settingsFor("t", "", map[string]string{"a": "text", "id": "text", "b": "integer"}))
	w.ExpectFailure(subscription.FaultSink, "b", Inserted(t, "3", "7", "null"))
	db.Expect("select b from t where b is not null", "007")
}

func testLongNames(db *Database) {
	w, long := db.Mirror(defaults), strings.Repeat("é", 70)
	for _, end := range []string{"1", "2", "\U0001F600"} {
		t := Define(long+end, 1, Column(long+"id", Integer), Column(long+"a", Text))
		w.Write(Defined(t), Read(t, "1", `"a"`))
		t = Next(t, func(t *tabledef.Table) {
			t.Columns[1].Name = long + "b"
			t.Columns = append(t.Columns, Column(long+end, Integer))
		})
		w.Write(Defined(t), Inserted(t, "2", `"b"`, "2"))
		w.Expect(t, `1, "a", null`, `2, "b", 2`)
	}
}
