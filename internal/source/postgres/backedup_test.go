package postgres

import (
	"maps"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/test/testkit"
)

func TestBackupGate(t *testing.T) {
	var g backupGate
	now := time.Now()
	advance := func(checkpoint, backedUp uint64, want LSN, warns bool) {
		t.Helper()
		got := g.advance(now, func() (uint64, uint64, error) { return checkpoint, backedUp, nil })
		if got != want || (g.warnings() != nil) != warns {
			t.Fatalf("backed up to %d of %d: confirmed %d, want %d; warnings: %q", backedUp, checkpoint, got, want, g.warnings())
		}
	}
	g.commit(100)
	advance(5, 4, 0, false)
	g.commit(200)
	g.commit(150)
	advance(9, 5, 100, false)
	now = now.Add(backupWarningDelay)
	for i := range uint64(2 * maxAwaitingBackup) { // the backup has stopped
		g.commit(LSN(300 + i))
		advance(10+i, 5, 0, true)
	}
	if len(g.waiting) > maxAwaitingBackup {
		t.Errorf("%d positions are waiting", len(g.waiting))
	}
	advance(1000, 9, 200, false)
	advance(1000, 1000, 300+2*maxAwaitingBackup-1, false)
}

// TestRestoreWithConfirmBackedUp rewinds the checkpoint to a backup, after later changes were committed and the feed was
// reopened. The slot must still have those changes.
func TestRestoreWithConfirmBackedUp(t *testing.T) {
	url, sql := database(t)
	run(t, sql, "create table orders (id int primary key)")
	var checkpoint, backedUp atomic.Uint64
	j := newFakeLog(t, settings{url: url, tables: []tableName{{"public", "orders"}}, fromEnd: true,
		backedUp: func() (uint64, uint64, error) { return checkpoint.Load(), backedUp.Load(), nil }})
	must(t, j.open())
	for j.checkpoint["at"] == nil {
		b, err := j.next()
		must(t, err)
		j.write(b)
	}
	run(t, sql, "insert into orders values (1)")
	j.readUntil("I orders >1")
	backup := maps.Clone(j.checkpoint)
	testkit.Eventually(t, "the slot reaches the backup", func() bool {
		return len(run(t, sql, "select 1 from pg_replication_slots where slot_name = "+literal(j.connector.name)+
			" and confirmed_flush_lsn >= "+literal(backup["at"].(string)))) == 1
	})

	checkpoint.Store(1) // the backup has stopped
	run(t, sql, "insert into orders values (2)")
	j.readUntil("I orders >2")
	j.close()
	must(t, j.open())
	run(t, sql, "insert into orders values (3)")
	j.readUntil("I orders >3")
	j.close()

	j.checkpoint = backup
	must(t, j.open())
	j.readUntil("I orders >2")
}
