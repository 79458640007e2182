package mirrortest

import (
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

func testKeptColumns(db *Database) {
	w := db.Mirror(defaults)
	t := Define("t", 1, Column("id", Integer), tabledef.Column{Name: "a", Type: Text, NotNull: true}, Column("b", Text))
	w.Write(Defined(t), Read(t, "1", `"a"`, `"b"`))
	t = Next(t, func(t *tabledef.Table) { t.Columns = slices.Delete(t.Columns, 1, 2) })
	w.Write(Defined(t), Updated(t, "1", `"B"`), Inserted(t, "2", `"c"`))
	t = Next(t, func(t *tabledef.Table) { t.Columns[1].Name = "a" })
	w.Write(Defined(t))
	db.Expect("select id, a_dropped, a from t order by id", "1 | a | B; 2 | null | c")

	w = db.Mirror(resource.Table{AllowDrop: true})
	t = Next(t, func(t *tabledef.Table) { t.Columns[1] = Column("a", Integer) })
	w.Write(Defined(t))
	w.ExpectColumns(t, "id!, a_dropped, a")
	w.Expect(t, "1, null", "2, null")
	db.Exec("alter table t drop column a")
	w.must(w.Load())
	w.ExpectFailure(subscription.FaultSink, "a", Inserted(t, "3", "3"))
}

func testNotNull(db *Database) {
	w, t := db.Mirror(defaults), notes()
	w.Write(Defined(t), Read(t, "1", "null"), Read(t, "2", `"b"`))
	t = Next(t, func(t *tabledef.Table) {
		t.Columns[1].NotNull = true
		t.Columns = append(t.Columns, tabledef.Column{Name: "n", Type: Integer, NotNull: true})
	})
	w.Write(Defined(t), Read(t, "1", `"a"`, "0"))
	w.ExpectColumns(t, "id!, body!, n")
	w.Write(Read(t, "2", `"b"`, "0"))
	w.ExpectColumns(t, "id!, body!, n!")
	w.Write(Inserted(t, "3", "null", "0")) // from before the source added the constraint
	w.ExpectColumns(t, "id!, body, n!")
	w.Write(Deleted(t, "3"))
	w.ExpectColumns(t, "id!, body!, n!")
	t = Next(t, func(t *tabledef.Table) { t.Columns[2].NotNull = false })
	w.Write(Defined(t))
	w.ExpectColumns(t, "id!, body!, n")
}

func testFormerKeys(db *Database) {
	w, text := db.Mirror(defaults), Define("t", 1, Column("id", Varchar), Column("n", Integer))
	w.Write(Defined(text), Read(text, `"007"`, "1"), Read(text, `"x"`, "2"))
	integer := Next(text, func(t *tabledef.Table) { t.Columns[0].Type = Integer })
	w.Write(Defined(integer), Read(integer, "7", "1"))
	w.Write(Deleted(integer, `"007"`), Deleted(integer, `"x"`), Deleted(integer, "7.0"), Deleted(integer, "99999999999"))
	wide := Next(integer, func(t *tabledef.Table) { t.Columns[0].Type = Bigint })
	w.Write(Defined(wide), Inserted(wide, "99999999999", "7"))
	w.Expect(wide, "7, 1", "99999999999, 7")

	other := Next(wide, func(t *tabledef.Table) { t.Key, t.Columns[0].NotNull = []string{"n"}, false })
	w.Write(Defined(other), Read(other, "null", "7"), Read(other, "7", "1"))
	former := Deleted(wide, "7")
	former.Table = other
	w.Write(former)
	w.Expect(other, "null, 7", "7, 1")
	w.ExpectColumns(other, "id, n!")

	// The source deletes the rows of a dropped table under the definition of its successor.
	w, text = db.Mirror(resource.Table{AllowDrop: true}), Define("replaced", 1, Column("id", Varchar))
	dropped := Next(text, func(t *tabledef.Table) { t.Dropped = true })
	successor := Next(dropped, func(t *tabledef.Table) { t.Dropped, t.Columns[0].Type = false, Integer })
	w.Write(Defined(text), Read(text, `"007"`), Read(text, `"x"`))
	w.Write(Defined(dropped))
	w.Write(Defined(successor), Read(successor, "7"))
	w.Write(Deleted(successor, `"007"`), Deleted(successor, `"x"`))
	w.Expect(successor, "7")
}

func testDroppedTable(db *Database) {
	w, t := db.Mirror(defaults), notes()
	drop := func(t *tabledef.Table) { t.Dropped = true }
	w.Write(Defined(t), Read(t, "1", `"a"`), Read(t, "2", `"b"`))
	t = Next(t, drop)
	w.Write(Defined(t), Erased(t, "2"))
	w.Expect(t, `1, "a"`)
	t = Next(t, func(t *tabledef.Table) {
		t.Dropped, t.Key, t.Columns = false, []string{"body"}, []tabledef.Column{Column("body", Integer), Column("day", Date)}
	})
	w.Write(Defined(t), Read(t, "5", "null"))
	w.Expect(t, "5, null")

	db.Exec("create table own (id integer)")
	w = db.Mirror(resource.Table{AllowDrop: true})
	own := Next(Define("own", 1, Column("id", Integer)), drop)
	w.Write(Defined(Next(t, drop)), Defined(own))
	w.must(w.Load())
	w.ExpectColumns(t, "")
	w.ExpectColumns(own, "id")
}

func testRecreatedSource(db *Database) {
	w, first := db.Mirror(defaults), notes()
	second := Next(first, func(t *tabledef.Table) { t.Columns = append(t.Columns, Column("n", Integer)) })
	w.Write(Defined(first), Read(first, "1", `"a"`))
	w.Write(Defined(second), Updated(second, "1", `"a"`, "5"))
	w.must(w.Deliver(db.Events[:2])) // a rewind
	w.Expect(second, `1, "a", 5`)
	restarted := Define("notes", 1, Column("id", Integer), Column("n", Integer), Column("body", Text), Column("day", Date))
	w.Write(Defined(restarted), Inserted(restarted, "2", "6", `"b"`, "null"))
	w.must(w.Deliver(db.Events[:2]))
	w.Expect(restarted, `1, 5, "a", null`, `2, 6, "b", null`)
}

// testCrashAtEveryStep repeats a migration with a crash at each point in turn, each on a table of its own.
func testCrashAtEveryStep(db *Database) {
	w := db.Mirror(defaults)
	for point, crashed := 1, true; crashed; point++ {
		t := Define(fmt.Sprint("t", point), 1, Column("id", Integer), Column("a", Text), Column("b", Text), Column("c", Text))
		w.Write(Defined(t), Read(t, "1", `"a"`, `"b"`, `"c"`))
		t = Next(t, func(t *tabledef.Table) {
			t.Columns[1].Name, t.Columns[2].Name, t.Columns[3] = "b", "a", Column("c", Integer)
		})
		crashed = w.crashAt(point, db.Append(Defined(t), Inserted(t, "2", `"A"`, `"B"`, "3")))
		w.ExpectColumns(t, "id!, b, a, c_dropped, c")
		w.Expect(t, `1, "a", "b", null`, `2, "A", "B", 3`)
	}
}

func testPostponedConstraint(db *Database) {
	w, t := db.Mirror(defaults), notes()
	w.Write(Defined(t))
	w.rejectNotNull = true
	t = Next(t, func(t *tabledef.Table) { t.Columns[1].NotNull = true })
	w.Write(Defined(t))
	w.Write(Inserted(t, "1", `"a"`))
	if got := w.Sink.Postponed(w.Lane); len(got) != 1 || got[0].Cause == nil {
		db.T.Fatalf("the postponed changes are %v, want one", got)
	}
	w.rejectNotNull = false
	w.must(w.Load())
	w.ExpectColumns(t, "id!, body!")
	if got := w.Sink.Postponed(w.Lane); len(got) != 0 {
		db.T.Fatalf("the postponed changes are %v, want none", got)
	}
}

func testDroppedTableWithoutCopy(db *Database) {
	t := notes()
	db.Mirror(defaults).Write(Defined(t))
	drop := func(t *tabledef.Table) { t.Dropped = true }
	w := db.mirrorAs("copy", "copy_2", resource.Table{AllowDrop: true}) // deleted and applied again
	w.Write(Defined(Next(Define("staging", 1, Column("id", Integer)), drop)))
	if w.schemaLocks != 0 {
		db.T.Fatalf("the schema was locked %d times for a table without a copy", w.schemaLocks)
	}
	w.Write(Defined(Next(t, drop)))
	w.ExpectColumns(t, "")
}
