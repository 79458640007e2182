package sqlsinktest

import (
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/subscription"
)

// testRebuild rebuilds a table twice, and checks that it gets the rebuilt rows and keeps its views and other columns.
func testRebuild(t *testing.T, db *Database) {
	live := db.Worker(Orders, "o")
	all := []Event{
		{"", "007", `{"total": 1}`}, {"", "b", `{"total": 2}`}, {"", "c", `{}`}, {"Gone", "c", `{}`}, {"", "d", `{"total": 4}`},
	}
	live.Advance(all...)
	db.Exec("alter table orders add note text", "create view totals as select id, total from orders")
	if notes, err := db.Sink(Orders).Rebuildable(t.Context()); err != nil || len(notes) > 0 {
		t.Errorf("Rebuildable returned %q, %v", notes, err)
	}
	db.expectNoTable("gesta_rebuild_trial")
	for _, name := range []string{"first_rebuild", "second_rebuild"} {
		db.Exec("update orders set total = -1, note = 'manual'", "delete from orders where id = 'd'",
			"insert into orders (id, total) values ('junk', 7)")
		r := db.Rebuild(Orders, "o", name)
		r.Advance(all[:3]...)
		r.Advance(all[3:]...)
		r.Switch()
		db.Expect("select * from totals order by id", "007 | 1; b | 2; d | 4")
		db.Expect("select id from orders where note = 'manual' order by id", "007; b")
		r.Switch() // repeated by a node that is unaware of the switch
		if r.Reload(); !r.Row.Paused {
			t.Error("the rebuild's checkpoint is not paused after the switch")
		}
		db.expectNoTable(name)
		live.wantCheckpointConflict(Event{"", "e", `{}`})
		live.Reload()
	}
	live.Write(Event{"", "b", `{"total": 9}`})
	db.Expect("select total from orders where id = 'b'", "9")
}

// retryReplace attempts the switch until it succeeds or fails.
func (r *Rebuild) retryReplace() {
	for {
		done, err := r.Replace()
		if err != nil && !errors.Is(err, subscription.ErrBehind) && !transient(err) {
			r.t.Error(err)
			return
		}
		if done {
			return
		}
	}
}

// testRebuildIsBehind checks that the switch waits for the last events, and is not attempted if the lag is large.
func testRebuildIsBehind(t *testing.T, db *Database) {
	live := db.Worker(Orders, "o")
	live.Advance(Event{"", "a", `{}`}, Event{"", "b", `{}`})
	r := db.Rebuild(Orders, "o", "close_rebuild")
	r.Advance(Event{"", "a", `{}`})
	var switching sync.WaitGroup
	switching.Go(r.retryReplace)
	<-time.After(200 * time.Millisecond) // gives a premature switch its chance; the result does not depend on it
	// Loading the checkpoint afterwards would inspect the shadow table while the switch drops it.
	r.commitWithCursor(Event{"", "b", `{}`})
	switching.Wait()
	db.Expect("select id from orders order by id", "a; b")

	live.Reload()
	live.Offset = 2 * subscription.MaxSwitchLag
	live.Advance(Event{"", "a", `{}`})
	r = db.Rebuild(Orders, "o", "distant_rebuild")
	r.Advance(Event{"", "a", `{}`})
	if done, err := r.Replace(); done || err != nil { // ErrBehind would mean that the live table was blocked
		t.Errorf("Replace returned %v, %v", done, err)
	}
	if err := r.sink.Abandon(t.Context(), r.Lane.Subscription); err != nil {
		t.Fatal(err)
	}
	r.Reload() // a late worker does not recreate the shadow table
	db.expectNoTable("distant_rebuild")
}

// testRebuildByTwoNodes checks that two concurrent calls perform the switch once.
func testRebuildByTwoNodes(_ *testing.T, db *Database) {
	db.Worker(Orders, "o").Advance(Event{"", "a", `{"total": 1}`})
	db.Exec("update orders set total = 2")
	one, other := db.Rebuild(Orders, "o", "orders_rebuild"), db.Rebuild(Orders, "o", "orders_rebuild")
	one.Advance(Event{"", "a", `{"total": 1}`})
	var both sync.WaitGroup
	both.Go(one.retryReplace)
	both.Go(other.retryReplace)
	both.Wait()
	db.Expect("select total from orders", "1")
	db.Expect("select counter from gesta_cursors where subscription = 'o'", "2")
	db.expectNoTable("orders_rebuild")
}

func testRebuildOfOtherMappings(_ *testing.T, db *Database) {
	db.Exec("create table existing (id varchar(9) primary key, total decimal(9, 2), note varchar(9) default 'none')")
	for table, mapping := range map[string]string{
		"each_event": ``,
		"versions": `, "upsert": {"id": "key"}, "columns": {"total": "data.total"}, "version": "revision",
			"delete": "type == \"Gone\""`,
		"members":  `, "upsert": {"id": "key"}, "columns": "data"`,
		"existing": `, "upsert": {"id": "key"}, "columns": {"total": "data.total"}`,
	} {
		db.CheckRebuild(table, `{"table": "`+table+`"`+mapping+`}`)
	}
}

// CheckRebuild fills a table, empties it, and checks that a rebuild restores its rows.
func (d *Database) CheckRebuild(table, mapping string) {
	d.T.Helper()
	all := []Event{{"", "007", `{"total": 1}`}, {"", "b", `{"total": 2}`}, {"Gone", "b", `{}`}}
	live, query := d.Worker(mapping, table), "select * from "+table+" order by 1, 2"
	live.Advance(all...)
	want := Rows(d.T, d.DB, query)
	if want == "" {
		d.T.Fatalf("table %s is empty", table)
	}
	d.Exec("delete from " + table)
	r := d.Rebuild(mapping, table, "rebuild_"+strings.ReplaceAll(table, ".", "_"))
	r.Advance(all...)
	r.Switch()
	d.Expect(query, want)
	live.Reload()
	live.Write(Event{"", "c", `{"total": 3}`})
}

func testNotRebuildable(t *testing.T, db *Database) {
	db.Worker(Orders, "o")
	for _, instead := range []string{"drop table orders", "create view orders as select 'a' as id"} {
		db.Exec(instead)
		if _, err := db.Sink(Orders).Rebuildable(t.Context()); errs.CodeOf(err) != errs.Invalid {
			t.Errorf("after %s: got %v, want an invalid error", instead, err)
		}
	}
}
