package mysql

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/source/cdc"
)

// keepWriting repeats a statement in a session with the given binlog format until the test ends.
func (d *database) keepWriting(format, statement string) {
	session := &database{DB: connect(d.t, d.url), t: d.t}
	session.run("use "+quoted(d.name), "set binlog_format = "+format, statement)
	var writer sync.WaitGroup
	d.t.Cleanup(writer.Wait)
	writer.Go(func() {
		for tick := time.Tick(20 * time.Millisecond); d.t.Context().Err() == nil; <-tick {
			if _, err := session.Exec(statement); err != nil {
				d.t.Errorf("%s: %v", statement, err)
				return
			}
		}
	})
}

// Drain starts deferred snapshots, and returns although a heartbeat keeps scheduling more.
func TestDrainDuringStatementHeartbeats(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.run("create table heartbeat(n int)", "insert into heartbeat values (0)", "create table sales(id int)")
		j := d.startStreaming("id int primary key, n int")
		d.run("create trigger sold after insert on sales for each row update items set n = new.id")
		f := j.feed.(*feed)
		f.merger.mu.Lock()
		f.deferred.quiet, f.deferred.latest = maxDeferral, time.Now() // as after many rounds of snapshots
		f.merger.mu.Unlock()
		d.keepWriting("STATEMENT", "update heartbeat set n = n + 1")
		for _, n := range []string{"1", "2"} {
			d.run("set binlog_format = STATEMENT", "insert into sales values ("+n+")")
			j.drain()
			if !slices.Contains(j.lines(), "R items >0,"+n) {
				t.Fatalf("the trigger's change to %s is missing after Drain: %q", n, j.lines())
			}
		}
	})
}

// Drain returns although every transaction changes a captured table, so that the stream is never idle.
func TestDrainDuringCapturedWrites(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		j := d.startStreaming("id int primary key, n int default 0")
		d.keepWriting("ROW", "update items set n = n + 1 where id = 0")
		d.run("insert into items values (1, 7)")
		j.drain()
		if !slices.Contains(j.lines(), "I items >1,7") {
			t.Fatalf("the insert is missing after Drain: %q", j.lines())
		}
	})
}

// If a statement arrived during a snapshot, Drain waits for the next snapshot too, but for no later one.
func TestDrainWaitsForRepeatedSnapshot(t *testing.T) {
	f := &feed{connector: &Connector{}, merger: newMerger(gtids{}), queue: cdc.NewQueue()}
	f.connector.tables = []tableName{{"shop", "items"}}
	f.tracked = map[string]trackedTable{}
	f.checkpoint.Tables = map[string]*tableState{"shop.items": {NeedsSnapshot: true}}
	var targets map[string]int
	for i, want := range []bool{true, false} {
		name, m := f.nextSnapshot()
		if m == nil {
			t.Fatalf("snapshot %d is still deferred", i+1)
		}
		f.deferSnapshots(&outcome{})
		f.deferred.quiet = maxDeferral
		if targets == nil {
			targets = f.snapshotTargets()
		}
		must(t, (&snapshotter{feed: f}).finishSnapshot(t.Context(), name, m, nil))
		if got := f.expediteSnapshots(targets); got != want {
			t.Fatalf("after snapshot %d, outstanding = %t, want %t", i+1, got, want)
		}
	}
	if _, m := f.nextSnapshot(); m != nil || !f.hasPendingSnapshot() {
		t.Error("the snapshot for the later statement is not deferred")
	}
}
