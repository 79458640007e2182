package postgres

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
	"github.com/gesta-db/gesta/test/testkit"
)

// The server invalidates the slot while the source is running.
func TestInvalidatedSlot(t *testing.T) {
	j, sql := startItemsCapture(t)
	run(t, sql, "alter system set max_slot_wal_keep_size = '1MB'")
	t.Cleanup(func() {
		_, _ = sql.run(context.Background(), "alter system reset max_slot_wal_keep_size")
		_, _ = sql.run(context.Background(), "select pg_reload_conf()")
	})
	run(t, sql, "select pg_reload_conf()")
	run(t, sql, "insert into items values (1)")
	_, err := j.next() // the batch is not committed
	must(t, err)
	for range 4 {
		run(t, sql, "insert into others select n, repeat('x', 1000) from generate_series(1, 10000) n; select pg_switch_wal()")
	}
	run(t, sql, "checkpoint")
	for err == nil {
		_, err = j.next()
	}
	j.connector.stopped.Store(0)
	j.expectGap("it retained more WAL than max_slot_wal_keep_size allows")
}

// A table or the whole publication is removed and added again. The changes in between are not in the stream.
func TestUnpublishedChanges(t *testing.T) {
	j, sql := startItemsCapture(t)
	publication := quoted(j.connector.name)
	run(t, sql, "insert into items values (1, 'one')")
	j.readUntil("I items >1,one")
	run(t, sql, "alter publication "+publication+" drop table items; update items set name = 'two'; alter publication "+publication+" add table items")
	useShortWatchIntervals(j)
	j.readUntil("R items >1,two")

	run(t, sql, "alter publication "+publication+" drop table items")
	if err := j.readUntilError(); !strings.Contains(err.Error(), "public.items was removed from the publication") {
		t.Fatal(err)
	}
	run(t, sql, "update items set name = 'three'")
	j.close()
	must(t, j.open())
	j.readUntil("R items >1,three")

	run(t, sql, "drop publication "+publication)
	run(t, sql, "update items set name = 'four'")
	err := j.readUntilError()
	for range 10 { // the publication is recreated, but the stream has a position at which it was missing
		var gap *source.GapError
		if errors.As(err, &gap) {
			break
		}
		j.close()
		if err = j.open(); err == nil {
			err = j.readUntilError()
		}
	}
	if !strings.Contains(err.Error(), "publication") {
		t.Fatal(err)
	}
	j.close()
	j.checkpoint["resume"] = "resync"
	must(t, j.open())
	j.readUntil("R items >1,four")
}

// An outbox is never resynced, because each row must become exactly one event. If events may be missing, an operator
// decides.
func TestOutboxIsNeverResynced(t *testing.T) {
	j, sql := startItemsCapture(t, func(s *settings) { s.outbox = true })
	run(t, sql, "insert into items values (1, 'one'); alter table items add more int default 5")
	j.close()
	must(t, j.open())
	run(t, sql, "insert into items values (2, 'two')")
	j.readUntil("I items >2,two,5")
	j.expect("I items >1,one", "-", "I items >2,two,5", "-")
	run(t, sql, "drop table items; create table items(id int primary key, name text); insert into items values (3, 'three')")
	err := j.openError()
	var gap *source.GapError
	if !errors.As(err, &gap) || gap.Resyncable || !strings.Contains(gap.Message, "public.items was recreated") {
		t.Fatalf("got %v", err)
	}
	j.checkpoint["resume"] = "accept"
	must(t, j.open())
	run(t, sql, "insert into items values (4, 'four')")
	j.readUntil("I items >4,four")
	j.expect("I items >4,four", "-")
}

// A slot also retains dead catalog rows. On a server with little WAL, this goes unnoticed until transaction IDs run
// out.
func TestCatalogAgeLimit(t *testing.T) {
	j, sql := startItemsCapture(t)
	run(t, sql, "insert into items values (1)")
	_, err := j.next() // the batch is not committed
	must(t, err)
	for range 20 {
		run(t, sql, "insert into others values (1)")
	}
	j.close()
	j.connector.maxCatalogAge = 10
	j.connector.clock = &fastClock{}
	useShortWatchIntervals(j)
	for err == nil {
		_, err = j.next()
	}
	var gap *source.GapError
	if !errors.As(err, &gap) || !strings.Contains(gap.Message, "slot was dropped") {
		t.Fatalf("got %v", err)
	}
}

// A source is removed while its database is unreachable. The error contains the cleanup SQL but no password.
func TestRemoveReportsManualCleanup(t *testing.T) {
	o, err := newConnector(settings{url: "postgres://u:secret@127.0.0.1:1/x", name: "gesta_left"}, nil)
	must(t, err)
	err = o.Remove(t.Context(), source.Checkpoint(`{"slot":"gesta_left","at":"0/1"}`))
	want := `select pg_drop_replication_slot('gesta_left'); drop publication if exists "gesta_left","gesta_left_inserts"`
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
		t.Fatalf("got %v", err)
	}
	must(t, o.Remove(t.Context(), nil)) // nothing was created
}

// A role with more privileges is reading from the slot.
func TestSlotHeldByAnotherRole(t *testing.T) {
	j, sql := startItemsCapture(t)
	j.awaitStream()
	run(t, sql, "drop role if exists capturer; create role capturer login replication; grant select on items to capturer")
	other := newFakeLog(t, j.connector.settings)
	other.connector.config.User = "capturer"
	other.connector.publications.userManaged = true
	other.checkpoint = j.checkpoint
	err := other.openError()
	if !strings.Contains(err.Error(), "is in use by session") {
		t.Fatalf("got %v", err)
	}
	other.checkpoint = map[string]any{}
}

// A stalled worker's connection would otherwise hold the slot forever.
func TestStalledWorkerReleasesSlot(t *testing.T) {
	j, sql := startItemsCapture(t)
	j.close()
	j.connector.stallTimeout = time.Millisecond
	useShortWatchIntervals(j)
	active := func() string {
		return run(t, sql, "select active from pg_replication_slots where slot_name = "+literal(j.connector.name))[0][0]
	}
	testkit.Eventually(t, "the slot is in use", func() bool { return active() == "t" })
	run(t, sql, "insert into items values (1)")
	testkit.Eventually(t, "the slot is free", func() bool { return active() == "f" })
	if err := j.readUntilError(); !strings.Contains(err.Error(), "have not been consumed") {
		t.Fatal(err)
	}
}

// A type's output function fails, which breaks the stream at the same position every time.
func TestRepeatedFailureStopsSource(t *testing.T) {
	url, sql := database(t)
	run(t, sql, `create type odd; create function odd_in(cstring) returns odd as 'textin' language internal immutable strict;
		create function odd_out(odd) returns cstring as 'trigger_out' language internal immutable strict;
		create type odd (input = odd_in, output = odd_out, like = text); create table items(id int primary key, name odd)`)
	j := newFakeLog(t, settings{url: url, tables: []tableName{{"public", "items"}}, fromEnd: true})
	must(t, j.open())
	j.awaitSlot()
	run(t, sql, "insert into items values (1, 'one')")
	var held *source.StopError
	for n := range cdc.MaxFailures {
		err := j.readUntilError()
		if last := n == cdc.MaxFailures-1; errors.As(err, &held) != last || !strings.Contains(err.Error(), "cannot display a value") {
			t.Fatalf("after %d: %v", n, err)
		}
		j.close()
		must(t, j.open())
	}
}
