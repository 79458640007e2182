package mirrortest

import (
	"errors"
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Run runs the conformance suite. It calls fresh once for each test. The environment variable GESTA_MIRROR_SEEDS sets
// the number of random histories.
func Run(t *testing.T, fresh func(*testing.T) *Database) {
	for _, test := range []struct {
		name string
		run  func(*Database)
	}{
		{"Rows", testRows},
		{"AmbiguousArray", testAmbiguousArray},
		{"UnchangedValues", testUnchangedValues},
		{"TableWithoutKey", testTableWithoutKey},
		{"InvalidEvents", testInvalidEvents},
		{"ExistingTable", testExistingTable},
		{"Reader", testReader},
		{"KeptColumns", testKeptColumns},
		{"NotNull", testNotNull},
		{"FormerKeys", testFormerKeys},
		{"DecimalKeys", testDecimalKeys},
		{"DroppedTable", testDroppedTable},
		{"RecreatedSource", testRecreatedSource},
		{"CrashAtEveryStep", testCrashAtEveryStep},
		{"AlteredTarget", testAlteredTarget},
		{"AlteredTargetWithoutKey", testAlteredTargetWithoutKey},
		{"InitialValues", testInitialValues},
		{"RenamedTable", testRenamedTable},
		{"Casts", testCasts},
		{"LongNames", testLongNames},
		{"Collisions", testCollisions},
		{"Fencing", testFencing},
		{"LostTable", testLostTable},
		{"DroppedTableWithoutCopy", testDroppedTableWithoutCopy},
		{"PostponedConstraint", testPostponedConstraint},
		{"ExistingTableWithoutKey", testExistingTableWithoutKey},
		{"RefillRowsBeforeDefinition", testRefillRowsBeforeDefinition},
	} {
		t.Run(test.name, func(t *testing.T) { test.run(fresh(t)) })
	}
	for seed := range seeds() {
		t.Run(fmt.Sprint("Random/", seed), func(t *testing.T) { testRandomHistory(fresh(t), seed) })
	}
}

var defaults resource.Table

func notes() *tabledef.Table { return Define("notes", 1, Column("id", Integer), Column("body", Text)) }

func testCollisions(db *Database) {
	w, t := db.Mirror(defaults), notes()
	w.Write(Defined(t), Read(t, "1", `"a"`))
	other := Next(t, func(t *tabledef.Table) { t.Source, t.Topic = "other", "other.notes" })
	w.ExpectFailure(subscription.FaultSink, "", Defined(other), Read(other, "2", `"b"`))
	db.mirrorAs("second", "second_1", defaults).ExpectFailure(subscription.FaultSink, "", Defined(t), Read(t, "2", `"b"`))
	w.ExpectFailure(subscription.FaultSink, "", Defined(Define("gesta_cursors", 1, Column("id", Integer))))

	// Each of these pairs is either kept apart or reported.
	for _, pair := range [][2]*tabledef.Table{
		{Define("Case", 1, Column("id", Integer)), Define("case", 1, Column("id", Integer))},
		{Define("sales__t", 1, Column("id", Integer)), Next(Define("t", 1, Column("id", Integer)), func(t *tabledef.Table) {
			t.Schema, t.DefaultSchema = "sales", false
		})},
	} {
		for i, t := range pair {
			if err := w.Try(Defined(t), Read(t, fmt.Sprint(i))); err != nil {
				wantFailure(db.T, err, subscription.FaultSink, "")
			} else {
				w.Expect(t, fmt.Sprint(i))
			}
		}
	}
	columns := Define("columns", 1, Column("id", Integer), Column("ID", Integer))
	if err := w.Try(Defined(columns), Read(columns, "1", "2")); err != nil {
		wantFailure(db.T, err, subscription.FaultSink, "ID")
	} else {
		w.Expect(columns, "1, 2")
	}

	again := db.mirrorAs("copy", "copy_2", defaults) // deleted and applied again
	again.Write(Defined(t), Read(t, "3", `"c"`))
	again.Expect(t, `1, "a"`, `3, "c"`)
}

func testFencing(db *Database) {
	former, t := db.Mirror(defaults), notes()
	former.Write(Defined(t))
	w := db.Mirror(defaults)
	w.Write(Read(t, "1", `"a"`))
	added := Next(t, func(t *tabledef.Table) { t.Columns = append(t.Columns, Column("more", Text)) })
	for _, e := range []Event{Read(t, "2", `"b"`), Defined(added)} {
		if err := former.Try(e); !errors.Is(err, subscription.ErrCheckpointConflict) {
			db.T.Fatalf("a former leader got %v, want ErrMoved", err)
		}
	}
	w.must(w.Sink.Pause(db.T.Context(), w.Lane, true))
	w.must(w.Load())
	if err := w.Try(Defined(added)); !errors.Is(err, subscription.ErrCheckpointConflict) {
		db.T.Fatalf("a paused lane got %v, want ErrMoved", err)
	}
	w.ExpectColumns(t, "id!, body")
	w.Expect(t, `1, "a"`)
}

func testLostTable(db *Database) {
	w, t := db.Mirror(defaults), notes()
	w.Write(Defined(t), Read(t, "1", `"a"`))
	db.Exec("drop table notes")
	if err := w.Try(Read(t, "2", `"b"`)); !errors.Is(err, subscription.ErrCheckpointConflict) {
		db.T.Fatalf("got %v, want ErrMoved", err)
	}
	wantFailure(db.T, w.Load(), subscription.FaultStop, "")
	w.Row.Lost = true
	w.Write()
	w.Expect(t)
	w.Write(Read(t, "2", `"b"`))
	w.must(w.Load())

	db.Exec("drop table notes")
	w = db.Mirror(resource.Table{OnLoss: "refill", NoCreate: true})
	if len(w.Row.Cursor) > 0 {
		db.T.Fatal("the checkpoint was not reset")
	}
	wantFailure(db.T, w.Deliver(db.Events), subscription.FaultSink, "")
	db.Exec("create table notes (id integer primary key, body text)")
	w.must(w.Deliver(db.Events))
	w.Expect(t, `1, "a"`, `2, "b"`)
}

func testReader(db *Database) {
	w, t := db.Mirror(defaults), Define("pairs", 2, Column("a", Varchar), Column("b", Integer), Column("c", Date))
	t.Key = []string{"b", "a"}
	var mismatch *tabledef.MismatchError
	if _, err := w.Scan(t); !errors.As(err, &mismatch) {
		db.T.Fatalf("got %v for a missing table", err)
	}
	w.Write(Defined(t), Read(t, `"x"`, "1", `"2026-01-31"`), Read(t, `"x"`, "2", "null"))
	if _, err := w.Scan(Next(t, func(t *tabledef.Table) { t.Columns[2].Name = "d" })); !errors.As(err, &mismatch) {
		db.T.Fatalf("got %v for a missing column", err)
	}
	r, err := w.Sink.ReadTables(db.T.Context(), w.Lane.Subscription)
	w.must(err)
	defer r.Close()
	stop := errors.New("stop")
	if err := r.Scan(db.T.Context(), t, func(tabledef.Row) error { return stop }); !errors.Is(err, stop) {
		db.T.Fatalf("got %v, want the error of yield", err)
	}
	var found []string
	keys := [][]tabledef.Value{{[]byte("3"), []byte(`"x\u0000"`)}, {[]byte("1"), []byte(`"x"`)}, {[]byte("2"), []byte(`"y"`)}}
	w.must(r.Lookup(db.T.Context(), t, keys, func(row tabledef.Row) error {
		found = append(found, format(t, row))
		return nil
	}))
	if len(found) != 1 || found[0] != `"x", 1, "2026-01-31"` {
		db.T.Fatalf("Lookup found %q", found)
	}
}
