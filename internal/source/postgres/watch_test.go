package postgres

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/test/testkit"
)

// useShortWatchIntervals reopens the feed with very short watcher intervals.
func useShortWatchIntervals(j *fakeLog) {
	j.close()
	j.connector.watchInterval, j.connector.tablesInterval = 20*time.Millisecond, 0
	must(j.t, j.open())
}

// readUntilError commits batches until the feed ends, and returns its error.
func (j *fakeLog) readUntilError() error {
	j.t.Helper()
	for {
		b, err := j.next()
		if err != nil {
			return err
		}
		j.write(b)
	}
}

// A migration drops the key of a published table. The application's updates fail only briefly.
func TestDroppedKeyDoesNotBlockUpdates(t *testing.T) {
	j, sql := startItemsCapture(t)
	j.close()
	// A comparison of the tables could end the feed before the watcher has moved the table, and leave that to the next.
	j.connector.watchInterval, j.connector.tablesInterval = 20*time.Millisecond, time.Hour
	must(t, j.open())
	run(t, sql, "insert into items values (1, 'one'); alter table items drop constraint items_pkey")
	testkit.Eventually(t, "updates work", func() bool {
		_, err := sql.run(t.Context(), "update items set name = 'two'")
		return err == nil
	})
	if _, err := (&watcher{feed: j.feed.(*feed), sql: sql}).compareSelection(t.Context()); !errors.As(err, new(restartError)) {
		t.Fatalf("got %v, want a restart", err)
	}
	useShortWatchIntervals(j)
	j.readUntil("R items >1,two")
	testkit.Eventually(t, "the warning appears", func() bool { return j.hasWarning("public.items has no primary key") })
	run(t, sql, "alter table items add primary key (id)")
	_ = j.readUntilError()
	useShortWatchIntervals(j)
	j.readUntil("R items >1,two")
	run(t, sql, "update items set name = 'three'")
	j.readUntil("U items >1,three")
}

func TestSynchronousStandbyIsRejected(t *testing.T) {
	j, sql := startItemsCapture(t)
	run(t, sql, "alter system set synchronous_standby_names = '*'")
	run(t, sql, "select pg_reload_conf()")
	useShortWatchIntervals(j)
	err := j.readUntilError()
	run(t, sql, "alter system reset synchronous_standby_names")
	run(t, sql, "select pg_reload_conf()")
	var stop *source.StopError
	if !errors.As(err, &stop) || !strings.Contains(stop.Message, "synchronous_standby_names") {
		t.Fatalf("got %v", err)
	}
}

// The database's disk must not fill up while the log accepts no writes. The slot is kept if an open transaction holds
// it back, because a new slot would be held back too.
func TestWALLimit(t *testing.T) {
	j, sql := startItemsCapture(t)
	holder := sessionAt(t, j.connector.url)
	run(t, holder, "begin")
	run(t, holder, "insert into others values (1)")
	run(t, sql, "insert into others select n, repeat('x', 1000) from generate_series(1, 20000) n")
	b, err := j.next()
	must(t, err)
	j.write(b)
	must(t, j.feed.(*feed).stream.Load().status(false))
	testkit.Eventually(t, "the position is confirmed", func() bool {
		return len(run(t, sql, "select from pg_replication_slots where slot_name = "+literal(j.connector.name)+
			" and confirmed_flush_lsn = "+literal(j.checkpoint["at"].(string)))) > 0
	})
	j.disconnect(sql)
	j.connector.walLimit = 18 << 20
	j.connector.clock = &fastClock{}
	useShortWatchIntervals(j)
	testkit.Eventually(t, "the warning identifies the transaction", func() bool {
		return strings.Contains(strings.Join(j.feed.Status().Warnings, "\n"), "although the source is caught up, because session")
	})
	run(t, holder, "commit")
	run(t, sql, "insert into items values (1)")
	_, err = j.next() // the batch is not committed
	must(t, err)
	// The slot is dropped only if more than half of its WAL is unconfirmed, so this must exceed the first insert.
	run(t, sql, "insert into others select n, repeat('x', 1000) from generate_series(1, 25000) n")
	for err == nil {
		_, err = j.next()
	}
	var gap *source.GapError
	if !errors.As(err, &gap) || !strings.Contains(gap.Message, "slot was dropped") {
		t.Fatalf("got %v", err)
	}
	j.expectGap("no longer exists")
}

// A table whose replica identity is an index gets a snapshot like one with a primary key.
func TestSnapshotWithIdentityIndex(t *testing.T) {
	url, sql := database(t)
	run(t, sql, `create table seats(number int not null unique, name text); alter table seats replica identity using index seats_number_key;
		insert into seats values (1, 'ann'), (2, 'bob')`)
	j := newFakeLog(t, settings{url: url, tables: []tableName{{"public", "seats"}}})
	must(t, j.open())
	j.readUntil("R seats >2,bob")
	run(t, sql, "update seats set name = 'cyd' where number = 1")
	j.readUntil("U seats >1,cyd")
	j.expect("R seats >1,ann", "R seats >2,bob", "-", "U seats >1,cyd", "-")
}

func TestFirstKeyCausesSnapshot(t *testing.T) {
	url, sql := database(t)
	run(t, sql, "create table notes(id int, text text); alter table notes replica identity full; insert into notes values (1, 'old')")
	j := newFakeLog(t, settings{url: url, tables: []tableName{{"public", "notes"}}})
	must(t, j.open())
	j.readUntil("R notes >1,old")
	useShortWatchIntervals(j)
	run(t, sql, "alter table notes add primary key (id)")
	if err := j.readUntilError(); !strings.Contains(err.Error(), "public.notes has a new primary key") {
		t.Fatal(err)
	}
	j.close()
	must(t, j.open())
	j.readUntil("R notes >1,old")
}

// A key that is not the replica identity is not reported as a missing key.
func TestKeyWithoutReplicaIdentity(t *testing.T) {
	url, sql := database(t)
	run(t, sql, `create table later(id int primary key deferrable); create table hidden(id int primary key); alter table hidden replica identity nothing`)
	j := newFakeLog(t, settings{url: url, tables: []tableName{{"public", "later"}, {"public", "hidden"}}})
	must(t, j.open())
	j.awaitSlot()
	testkit.Eventually(t, "the warnings appear", func() bool {
		return j.hasWarning("public.later has no usable replica identity") && j.hasWarning("public.hidden has no usable replica identity")
	})
}

// The replication stream reports none of these changes.
func TestSilentChangesCauseSnapshot(t *testing.T) {
	for name, c := range map[string]struct {
		do   string
		want string
	}{
		"recreated": {"create table next(id int primary key, name text); insert into next values (1, 'new'); drop table items; " +
			"alter table next rename to items", "R items >1,new"},
		"new column":     {"alter table items add more int default 5", "R items >1,one,5"},
		"another type":   {"alter table items alter name type int using 7", "R items >1,7"},
		"renamed column": {"alter table items rename name to title", "R items >1,one"},
	} {
		t.Run(name, func(t *testing.T) {
			j, sql := startItemsCapture(t)
			run(t, sql, "insert into items values (1, 'one')")
			j.readUntil("I items >1,one")
			useShortWatchIntervals(j)
			run(t, sql, c.do)
			if err := j.readUntilError(); !strings.Contains(err.Error(), "restarting the source") {
				t.Fatal(err)
			}
			j.close()
			must(t, j.open())
			j.readUntil(c.want)
			run(t, sql, "insert into items(id) values (2)")
			for len(j.commits) == 0 || len(j.commits[len(j.commits)-1].Events) == 0 || j.commits[len(j.commits)-1].Events[0].Key != "2" {
				b, err := j.next()
				must(t, err)
				j.write(b)
			}
		})
	}
}

// If a table is dropped, the others are still captured, and it gets a snapshot when a table of that name exists again.
func TestDroppedTableDoesNotStopOthers(t *testing.T) {
	url, sql := database(t)
	run(t, sql, "create table items(id int primary key, name text); create table old(id int primary key)")
	j := newFakeLog(t, settings{url: url, tables: []tableName{{"public", "items"}, {"public", "old"}}})
	must(t, j.open())
	j.awaitSlot()
	must(t, j.drainInto(j.write)) // a table that is dropped during its snapshot gives another error
	again := func(do, reason string) {
		t.Helper()
		useShortWatchIntervals(j)
		run(t, sql, do)
		if err := j.readUntilError(); !strings.Contains(err.Error(), reason) {
			t.Fatal(err)
		}
		j.close()
		must(t, j.open())
	}
	again("drop table old", "public.old was dropped")
	testkit.Eventually(t, "the warning appears", func() bool {
		return strings.Contains(strings.Join(j.feed.Status().Warnings, "\n"), "table public.old not found. The other tables are captured")
	})
	run(t, sql, "insert into items values (1, 'one')")
	j.readUntil("I items >1,one")
	again("create table old(id int primary key); insert into old values (7)", "public.old now exists")
	j.readUntil("R old >7")
	run(t, sql, "insert into old values (8)")
	j.readUntil("I old >8")
}

// After a key change, the rows' streams are named after the new key.
func TestKeyChangeCausesSnapshot(t *testing.T) {
	j, sql := startItemsCapture(t)
	run(t, sql, "insert into items values (1, 'one')")
	j.readUntil("I items >1,one")
	useShortWatchIntervals(j)
	run(t, sql, "alter table items drop constraint items_pkey, add primary key (name)")
	if err := j.readUntilError(); !strings.Contains(err.Error(), "public.items has a different primary key") {
		t.Fatal(err)
	}
	j.close()
	must(t, j.open())
	j.readUntil("R items >1,one")
}

// After the source's definition changes, the rows in the log have the wrong topic or columns.
func TestDefinitionChangeCausesSnapshot(t *testing.T) {
	j, sql := startItemsCapture(t)
	run(t, sql, "insert into items values (1, 'one')")
	j.readUntil("I items >1,one")
	declare := func(topic string, excluded ...string) {
		j.close()
		j.connector.routing = &resource.Source{Topic: topic, Postgres: &resource.PostgresSource{Tables: []string{"items"}, ExcludeColumns: excluded}}
		must(t, j.open())
	}
	declare("a")
	b, err := j.next()
	must(t, err)
	j.write(b)
	declare("b", "items.name")
	j.readUntil("R items >1,one")
	for j.checkpoint["tables"].(map[string]any)["public.items"].(map[string]any)["unread"] == true {
		b, err := j.next()
		must(t, err)
		j.write(b)
	}
	declare("b")
	j.readUntil("R items >1,one")
}

func TestPartitions(t *testing.T) {
	url, sql := database(t)
	run(t, sql, `create table days(id int primary key) partition by range (id);
		create table days1 partition of days for values from (0) to (10);
		create table days2(id int primary key); insert into days2 values (10)`)
	j := newFakeLog(t, settings{url: url, tables: []tableName{{"public", "days"}}, fromEnd: true})
	must(t, j.open())
	j.awaitSlot()
	run(t, sql, "insert into days values (1)")
	j.readUntil("I days >1")
	states := func() map[string]*tableState {
		m, err := j.feed.(*feed).readTableStates(t.Context(), sql, j.connector.tables...)
		must(t, err)
		return m
	}
	for _, c := range []struct{ do, want string }{
		{"create table days3 partition of days for values from (20) to (30)", ""},
		{"insert into days values (21)", ""},
		{"alter table days attach partition days2 for values from (10) to (20)", "had a partition attached"},
		{"truncate days1", "has a partition whose rows were replaced"},
		{"alter table days detach partition days2", "had a partition detached or dropped"},
	} {
		was := states()["public.days"]
		run(t, sql, c.do)
		if got := was.snapshotReason(states()["public.days"]); got != c.want {
			t.Errorf("%s: %q, wanted %q", c.do, got, c.want)
		}
	}
}

// A source that cannot start because its table is missing still protects the database.
func TestFailedOpenProtectsDatabase(t *testing.T) {
	j, sql := startItemsCapture(t, func(s *settings) { s.walLimit = 18 << 20 })
	run(t, sql, "create table kept(id int primary key); alter publication "+quoted(j.connector.name)+" add table kept; insert into kept values (1)")
	j.close()
	now := clock.NewManual(time.Now().Add(time.Hour))
	j.connector.clock = now
	run(t, sql, "drop table items; alter table kept drop constraint kept_pkey")
	_ = j.openError()
	before := j.connector.RetainedBytes()
	run(t, sql, "insert into others select n, repeat('x', 1000) from generate_series(1, 10000) n")
	_ = j.openError()
	if now := j.connector.RetainedBytes(); now < before+10_000_000 {
		t.Errorf("the database retains %d bytes, but the source reports %d", before+10_000_000, now)
	}
	run(t, sql, "insert into others select n, repeat('x', 1000) from generate_series(1, 20000) n")
	for range slotGrace / time.Minute {
		if err := j.openError(); strings.Contains(err.Error(), "slot was dropped") {
			t.Fatalf("during the grace period: %v", err)
		}
		now.Advance(time.Minute)
	}
	err := j.open()
	var stop *source.StopError
	if !errors.As(err, &stop) || !strings.Contains(stop.Message, "table public.items not found") || !strings.Contains(stop.Message, "slot was dropped") {
		t.Errorf("got %v", err)
	}
	run(t, sql, "update kept set id = 2")
	run(t, sql, "create table items(id int primary key, name text)")
	j.expectGap("no longer exists")
}
