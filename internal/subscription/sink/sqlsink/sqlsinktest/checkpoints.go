package sqlsinktest

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/gesta-db/gesta/internal/subscription"
)

func testTwoWorkers(_ *testing.T, db *Database) {
	old, replacement := db.Worker(Orders, "o"), db.Worker(Orders, "o")
	old.Write(Event{"", "a", `{"total": 1}`})
	replacement.wantCheckpointConflict(Event{"", "a", `{"total": 2}`})
	replacement.Reload()
	replacement.Write(Event{"", "a", `{"total": 3}`})
	old.wantCheckpointConflict()
	db.Expect("select total from orders", "3")
}

func (w *Worker) pause(paused bool) {
	w.t.Helper()
	if err := w.sink.Pause(w.t.Context(), w.Lane, paused); err != nil {
		w.t.Fatal(err)
	}
}

func testPause(t *testing.T, db *Database) {
	w := db.Worker(Orders, "o")
	w.pause(true)
	w.wantCheckpointConflict(Event{"", "a", `{}`})
	if w.Reload(); !w.Row.Paused {
		t.Error("the row is not paused")
	}
	w.Write() // an operator moves the checkpoint
	if w.Reload(); !w.Row.Paused {
		t.Error("moving the checkpoint cleared the pause flag")
	}
	w.wantCheckpointConflict(Event{"", "a", `{}`})
	w.pause(false)
	w.Reload()
	w.pause(false) // does not change a row that is not paused
	w.Write(Event{"", "a", `{}`})
}

func testLostTable(t *testing.T, db *Database) {
	w, next := db.Worker(Orders, "o"), Event{"", "b", `{"total": 1}`}
	w.Write(Event{"", "a", `{"total": 1}`})
	for _, lose := range []string{"drop table orders", "create table orders (id varchar(9) primary key, total int, paid_at text)"} {
		db.Exec(lose)
		w.wantCheckpointConflict(next)
		row, err := w.sink.Load(t.Context(), w.Lane)
		if f := WantFailure(t, err, subscription.FaultStop, ""); f.Table != "orders" || string(row.Cursor) != "at 1" {
			t.Errorf("got %v with cursor %q", f, row.Cursor)
		}
		w.Row = row
	}
	// Resuming from a pause does not accept the replaced table. Resuming from the stop does, even if the table is
	// dropped again.
	w.pause(false)
	w.wantCheckpointConflict(next)
	db.Exec("drop table orders")
	w.Row.Lost = true
	w.Write(next)
	w.Reload()
	w.Write()

	refill := db.Worker(strings.Replace(Orders, `{`, `{"on_loss": "refill", `, 1), "o")
	db.Exec("drop table orders")
	if refill.Reload(); len(refill.Row.Cursor) > 0 {
		t.Errorf("the cursor is %q, although the table is empty", refill.Row.Cursor)
	}
	refill.Write(Event{"", "a", `{"total": 1}`})
	db.Expect("select id from orders", "a")
}

// testOlderCheckpoint checks that after a failover or a restore, the worker adopts an older checkpoint, which matches
// the table in that database.
func testOlderCheckpoint(t *testing.T, db *Database) {
	w := db.Worker(Orders, "o")
	w.Write(Event{"", "a", `{"total": 1}`})
	db.Exec("create table saved as select * from gesta_cursors")
	w.Write(Event{"", "a", `{"total": 2}`})
	db.Exec("update orders set total = 1", "delete from gesta_cursors", "insert into gesta_cursors select * from saved")
	w.wantCheckpointConflict(Event{"", "a", `{"total": 3}`})
	if w.Reload(); string(w.Row.Cursor) != "at 1" {
		t.Errorf("got cursor %q", w.Row.Cursor)
	}
	w.Write(Event{"", "a", `{"total": 2}`})
}

// testShardsShareConnections checks that workers of many shards can write the same rows over a few connections without
// losing a batch to a deadlock.
func testShardsShareConnections(t *testing.T, db *Database) {
	const shards, batches, maxConnections = 9, 20, 4
	db.Worker(Orders, "o")
	var all sync.WaitGroup
	for shard := range uint32(shards) {
		w := &Worker{t: t, sink: db.Sink(Orders), Lane: subscription.Lane{Subscription: "o", Shard: shard + 2}}
		all.Go(func() {
			for n := 0; n < batches; {
				var err error
				if w.Row, err = w.sink.Load(t.Context(), w.Lane); err == nil {
					err = w.Try(Event{"", fmt.Sprint("k", n%3), `{"total": 1}`}, Event{"", fmt.Sprint("k", (n+1)%3), `{}`},
						Event{"", "z", `{"total": 2}`})
				}
				if err == nil {
					n++
				} else if !transient(err) {
					t.Errorf("shard %d: %v", shard, err)
					return
				}
			}
		})
	}
	all.Wait()
	if n := db.Connections(); n > maxConnections {
		t.Errorf("%d connections are open", n)
	}
	db.Expect("select sum(counter) from gesta_cursors", fmt.Sprint(shards*batches))
}
