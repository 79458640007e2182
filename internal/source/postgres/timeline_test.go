package postgres

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/test/testkit"
)

func (j *fakeLog) openError() error {
	j.t.Helper()
	j.close()
	err := j.open()
	if err == nil {
		j.t.Fatal("the source continued")
	}
	return err
}

func (j *fakeLog) expectGap(words string) {
	j.t.Helper()
	var gap *source.GapError
	if err := j.openError(); !errors.As(err, &gap) || !strings.Contains(gap.Message, words) {
		j.t.Fatalf("got %v, wanted a gap with %q", err, words)
	}
}

func (j *fakeLog) expectStop(words string) {
	j.t.Helper()
	var stop *source.StopError
	if err := j.openError(); !errors.As(err, &stop) || !strings.Contains(stop.Message, words) {
		j.t.Fatalf("got %v, wanted a stop with %q", err, words)
	}
}

// disconnect closes the feed and waits until the server has noticed.
func (j *fakeLog) disconnect(sql session) {
	j.t.Helper()
	j.close()
	testkit.Eventually(j.t, "the slot is free", func() bool {
		return run(j.t, sql, "select active from pg_replication_slots where slot_name = "+literal(j.connector.name))[0][0] == "f"
	})
}

// A slot that was advanced, dropped, or recreated under the same name is a gap.
func TestSlotGaps(t *testing.T) {
	j, sql := startItemsCapture(t)
	name := literal(j.connector.name)
	j.disconnect(sql)
	run(t, sql, "insert into items values (1)")
	run(t, sql, "select pg_replication_slot_advance("+name+", pg_current_wal_lsn())")
	j.expectGap("ahead of the source position")
	run(t, sql, "select pg_drop_replication_slot("+name+")")
	j.expectGap("no longer exists")
	run(t, sql, "select pg_create_logical_replication_slot("+name+", 'pgoutput')")
	j.expectGap("ahead of the source position")
}

func TestAcceptHistory(t *testing.T) {
	j, sql := startItemsCapture(t)
	j.close()
	j.checkpoint["system"], j.checkpoint["timeline"] = "1", 7
	j.expectGap("system identifier changed")
	run(t, sql, "insert into items values (1)")
	j.checkpoint["resume"] = "accept"
	must(t, j.open())
	j.readUntil("I items >1,n")
	if j.checkpoint["resume"] != nil || j.checkpoint["system"] == "1" {
		t.Fatalf("the checkpoint is %v", j.checkpoint)
	}
	j.close()
	must(t, j.open())
}

func TestResync(t *testing.T) {
	j, sql := startItemsCapture(t)
	run(t, sql, "insert into items values (1)")
	j.readUntil("I items >1,n")
	j.disconnect(sql)
	run(t, sql, "select pg_drop_replication_slot("+literal(j.connector.name)+")")
	j.expectGap("no longer exists")
	j.checkpoint["resume"] = "resync"
	j.commits = nil
	must(t, j.open())
	j.readUntil("R items >1,n")
	run(t, sql, "insert into items values (2)")
	j.readUntil("I items >2,n")
	j.expect("R items >1,n", "-", "I items >2,n", "-")
}

// A restored backup has the same system identifier, but its WAL ends before the checkpoint.
func TestRestoredBackupIsAGap(t *testing.T) {
	j, _ := startItemsCapture(t)
	j.close()
	at := j.checkpoint["at"]
	j.checkpoint["at"] = "FFFF/0"
	j.expectGap("restored from a backup")
	j.checkpoint["at"], j.checkpoint["timeline"] = at, 7
	j.expectStop("a former primary")
}

func TestTimelineFork(t *testing.T) {
	history := "1\t0/5000000\tno recovery target specified\n\n2\t0/7000148\tno recovery target specified\n"
	for older, want := range map[uint32]LSN{1: 0x5000000, 2: 0x7000148} {
		if got, err := forkIn(history, older); err != nil || got != want {
			t.Errorf("timeline %d: got %s, %v; wanted %s", older, got, err, want)
		}
	}
	var gap *source.GapError
	if _, err := forkIn(history, 3); !errors.As(err, &gap) {
		t.Errorf("got %v, wanted a gap", err)
	}
}

func TestSlotNameInUse(t *testing.T) {
	url, sql := database(t)
	run(t, sql, "create table items(id int primary key)")
	run(t, sql, "select pg_create_logical_replication_slot('taken', 'pgoutput')")
	t.Cleanup(func() { _, _ = sql.run(context.Background(), "select pg_drop_replication_slot('taken')") })
	j := newFakeLog(t, settings{url: url, name: "taken", tables: []tableName{{"public", "items"}}})
	j.expectStop("replication slot taken already exists")
}

// A source's new session displaces its old one on a partitioned node.
func TestNewSessionDisplacesOld(t *testing.T) {
	j, sql := startItemsCapture(t)
	j.awaitStream()
	second := newFakeLog(t, j.connector.settings)
	second.checkpoint = j.checkpoint
	must(t, second.open())
	run(t, sql, "insert into items values (1)")
	second.readUntil("I items >1,n")
	if _, err := j.next(); err == nil {
		t.Fatal("the old session is still running")
	}
}

// Creating a slot waits for all open transactions. The error lists them.
func TestBlockedSlotListsTransactions(t *testing.T) {
	url, sql := database(t)
	run(t, sql, "create table items(id int primary key)")
	run(t, sql, "begin; insert into items values (1); prepare transaction 'forgotten'")
	// it would block other tests
	t.Cleanup(func() { _, _ = sql.run(context.Background(), "rollback prepared 'forgotten'") })
	j := newFakeLog(t, settings{url: url, tables: []tableName{{"public", "items"}}})
	j.connector.slotTimeout = 100_000_000
	must(t, j.open())
	b, err := j.next()
	must(t, err)
	j.write(b)
	_, err = j.next()
	if err == nil || !strings.Contains(err.Error(), "prepared transaction forgotten") {
		t.Fatalf("got %v", err)
	}
	run(t, sql, "rollback prepared 'forgotten'")
	j.close()
	must(t, j.open())
	j.awaitSlot()
}
