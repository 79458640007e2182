package sqlsinktest

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/subscription"
)

// statements returns a mapping with one statement for each of the given pairs of event type and SQL.
func statements(pairs ...string) string {
	var members []string
	for i := 0; i < len(pairs); i += 2 {
		members = append(members, fmt.Sprintf(`%q: {"sql": %q}`, pairs[i], pairs[i+1]))
	}
	return `{"statements": {` + strings.Join(members, ", ") + `}}`
}

func testCatchAllStatement(_ *testing.T, db *Database) {
	db.Exec("create table seen (n int)")
	w := db.Worker(statements("Paid", "insert into seen values (1)", "*", "insert into seen values (2)"), "o")
	w.Write(Event{"Paid", "a", `{}`}, Event{"Sent", "a", `{}`}, Event{"gesta.deleted", "a", ``})
	db.Expect("select n from seen order by n", "1; 2")
}

// testStatementsOfShardsAreSerial numbers rows by counting them, which yields duplicates if transactions overlap.
func testStatementsOfShardsAreSerial(t *testing.T, db *Database) {
	const shards, batches = 3, 15
	db.Exec("create table numbers (n int)")
	var all sync.WaitGroup
	for shard := range uint32(shards) {
		w := NewWorker(t, db.Sink(statements("*", "insert into numbers select count(*) from numbers")), subscription.Lane{Subscription: "o", Shard: shard + 1})
		all.Go(func() {
			for n := 0; n < batches; {
				if err := w.Try(Event{"Paid", "a", `{}`}); err == nil {
					n++
				} else if !transient(err) {
					t.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
	db.Expect("select count(distinct n) from numbers", fmt.Sprint(shards*batches))
}

func testVerifyAndList(t *testing.T, db *Database) {
	w := db.Worker(Orders, "o")
	w.Write(Event{"", "a", `{"total": 1}`})
	all, err := w.sink.(subscription.CheckpointLister).ListCheckpoints(t.Context(), 1)
	if err != nil || len(all) != 1 || string(all[w.Lane]) != "at 1" {
		t.Errorf("ListCheckpoints returned %v, %v", all, err)
	}
	verify := func() error { return w.sink.(subscription.Verifier).Verify(t.Context(), w.Lane, w.Row) }
	if err := verify(); err != nil {
		t.Error(err)
	}
	ofOtherServer := subscription.Row{Counter: w.Row.Counter, Cursor: []byte("at 5")}
	err = w.sink.Commit(t.Context(), w.Lane, ofOtherServer, []byte("at 6"), nil)
	if !errors.Is(err, subscription.ErrCheckpointConflict) {
		t.Errorf("a commit after the same counter at another position returned %v", err)
	}
	for _, change := range []string{"update gesta_cursors set counter = 0", "drop table orders", "drop table gesta_cursors"} {
		db.Exec("update gesta_cursors set counter = 1", change)
		if err := verify(); !errors.Is(err, subscription.ErrCheckpointConflict) {
			t.Errorf("after %s: got %v, want ErrMoved", change, err)
		}
	}
}

func testRebuildOfStatements(t *testing.T, db *Database) {
	db.Exec("create table visits (page varchar(9), n int default 0, twice int generated always as (2 * n) stored)",
		"create unique index by_page on visits (page)", "create table notes (note varchar(9))")
	mapping := statements("Opened", "insert into visits (page) values ('visits')", "Visited", "update /* notes' */ visits -- visits\nset n = visits.n + 1",
		"Noted", "insert into notes select page from visits")
	all := []Event{{"Opened", "a", `{}`}, {"Visited", "a", `{}`}, {"Visited", "a", `{}`}, {"Noted", "a", `{}`}}
	live := db.Worker(mapping, "o")
	live.Advance(all...)
	db.Exec("update visits set n = 7", "insert into notes values ('junk')")
	if notes, err := db.Sink(mapping).Rebuildable(t.Context()); err != nil || len(notes) != 1 || !strings.HasSuffix(notes[0], "notes, visits") {
		t.Errorf("Rebuildable returned %q, %v", notes, err)
	}

	r := db.Rebuild(mapping, "o", "abandoned")
	r.Advance(all...)
	if err := r.Try(all[0]); err == nil {
		t.Error("the shadow table lacks the unique index")
	}
	if err := r.sink.Abandon(t.Context(), "abandoned"); err != nil {
		t.Fatal(err)
	}
	r.Reload()
	db.expectNoTable("abandoned_0")

	r = db.Rebuild(mapping, "o", "finished")
	r.Advance(all...)
	db.Expect("select n from visits", "7")
	r.Switch()
	r.Switch()
	db.Expect("select * from visits", "visits | 2 | 4")
	db.Expect("select * from notes", "visits")
	db.expectNoTable("finished_1")
	live.wantCheckpointConflict(all[1])
	live.Reload()
	live.Write(all[1])
	db.Expect("select n from visits", "3")
}

func testStatementsNotRebuildable(t *testing.T, db *Database) {
	db.Exec("create table parent (id int primary key)", "create table child (id int, foreign key (id) references parent (id))",
		"create table hits (hits int)")
	for _, sql := range []string{
		"insert into parent values (1)", "insert into hits values (1)", "insert into missing values (1)", "update child set id = 1", "select 1",
	} {
		if _, err := db.Sink(statements("*", sql)).Rebuildable(t.Context()); errs.CodeOf(err) != errs.Invalid {
			t.Errorf("%s: got %v, want an invalid error", sql, err)
		}
		s := db.Sink(statements("*", sql))
		s.Shadow("unfit")
		if _, err := s.Load(t.Context(), Lane("unfit")); err == nil {
			t.Errorf("%s: the rebuild has started", sql)
		}
	}
}

// testRecreatedShadow leaves the table that a worker's DDL creates if it runs just after the switch.
func testRecreatedShadow(_ *testing.T, db *Database) {
	db.Worker(Orders, "o").Advance(Event{"", "a", `{"total": 1}`})
	r := db.Rebuild(Orders, "o", "late")
	r.Advance(Event{"", "a", `{"total": 1}`})
	r.Switch()
	for _, notice := range []func(){func() { r.wantCheckpointConflict() }, r.Reload} {
		db.Exec("create table late (id int)")
		for range 15 { // the cleanup has a short timeout, which a loaded machine can exceed
			notice()
			if _, err := db.DB.Exec("select 1 from late"); err != nil {
				break
			}
		}
		db.expectNoTable("late")
	}
}
