package mirrortest

import (
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// refill drops the table notes in the target, and delivers the batches to a mirror that refills it.
func refill(db *Database, batches ...[]subscription.Event) *Worker {
	db.Exec("drop table notes")
	w := db.Mirror(resource.Table{OnLoss: "refill", AllowDrop: true})
	for _, events := range batches {
		w.must(w.Deliver(events))
	}
	return w
}

func testRefillRowsBeforeDefinition(db *Database) {
	w, first := db.Mirror(resource.Table{AllowDrop: true}), notes()
	second := Next(first, func(t *tabledef.Table) { t.Columns = append(t.Columns, Column("n", Integer)) })
	rows := db.Append(Read(first, "1", `"a"`))
	batches := [][]subscription.Event{db.Append(Defined(first)), rows, db.Append(Defined(second))}
	deliver := func(batches [][]subscription.Event) {
		for _, events := range batches {
			w.must(w.Deliver(events))
		}
	}
	deliver(batches)
	w = refill(db, batches...)
	w.Expect(second, `1, "a", null`)

	// The rows of a dropped table do not return when its successor is refilled.
	dropped := Next(second, func(t *tabledef.Table) { t.Dropped = true })
	again := Next(dropped, func(t *tabledef.Table) { t.Dropped = false })
	batches = append(batches, db.Append(Defined(dropped)), db.Append(Defined(again), Read(again, "2", `"b"`, "2")))
	deliver(batches[3:])
	refill(db, batches...).Expect(again, `2, "b", 2`)
}
