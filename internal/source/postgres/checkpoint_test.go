package postgres

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
	"github.com/gesta-db/gesta/test/testkit"
)

// startItemsCapture creates a table and starts capturing its changes.
func startItemsCapture(t *testing.T, more ...func(*settings)) (*fakeLog, session) {
	t.Helper()
	url, sql := database(t)
	run(t, sql, "create table items(id int primary key, name text); create table others(id int, name text)")
	s := settings{url: url, tables: []tableName{{"public", "items"}}, fromEnd: true}
	for _, change := range more {
		change(&s)
	}
	j := newFakeLog(t, s)
	must(t, j.open())
	j.awaitSlot()
	return j, sql
}

// awaitSlot commits batches until the slot exists.
func (j *fakeLog) awaitSlot() {
	j.t.Helper()
	for j.checkpoint["at"] == nil {
		b, err := j.next()
		must(j.t, err)
		j.write(b)
	}
	j.commits = nil
}

// awaitStream waits until the feed's stream holds the slot.
func (j *fakeLog) awaitStream() {
	j.t.Helper()
	testkit.Eventually(j.t, "the stream has started", func() bool { return j.feed.(*feed).stream.Load() != nil })
}

// A transaction that is too large for one commit is split. Each change is captured once, wherever a crash occurs
// between the parts.
func TestLargeTransactionIsSplit(t *testing.T) {
	j, sql := startItemsCapture(t, func(s *settings) { s.bounds = cdc.Bounds{Events: 10, Bytes: 1 << 20} })
	run(t, sql, "begin; insert into items select n, 'x' from generate_series(1, 35) n; update items set name = 'y' where id = 7; commit")
	run(t, sql, "insert into items values (100, 'after')")
	var want []string
	for n := range 35 {
		want = append(want, fmt.Sprintf("I items >%d,x", n+1))
	}
	want = append(want, "U items >7,y", "I items >100,after")

	for range 3 { // crash after each part
		b, err := j.next()
		must(t, err)
		j.write(b)
		j.close()
		must(t, j.open())
	}
	j.readUntil("I items >100,after")
	got := slices.DeleteFunc(j.lines(), func(line string) bool { return line == "-" })
	if !slices.Equal(got, want) {
		t.Fatalf("got\n%s\nwanted\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	var parts []string
	for _, b := range j.commits {
		if len(b.Events) > 0 {
			m := b.Events[0].Metadata
			parts = append(parts, m["transaction_part"]+m["transaction_end"])
		}
	}
	if got := strings.Join(parts, " "); got != "1 2 3 4true " {
		t.Fatalf("the parts are called %q", got)
	}
}

// After a crash, the server may resend committed changes, because it persists slots only periodically.
func TestNoDuplicatesAfterServerCrash(t *testing.T) {
	url, sql := dedicatedServer(t)
	run(t, sql, "create table items(id int primary key)")
	j := newFakeLog(t, settings{url: url.URL, tables: []tableName{{"public", "items"}}, fromEnd: true})
	must(t, j.open())
	j.awaitSlot()
	for n := range 5 {
		run(t, sql, fmt.Sprintf("insert into items values (%d)", n))
	}
	j.readUntil("I items >4")
	j.commits = nil
	url.Kill()
	for {
		b, err := j.next()
		if err != nil {
			break
		}
		j.write(b)
	}
	j.close()
	j.connector.stopped.Store(time.Now().UnixNano()) // a restarted server ends the grace period early
	if j.connector.restarted(t.Context()) {
		t.Fatal("the server was reported as restarted")
	}
	must(t, url.Start())
	if !j.connector.restarted(t.Context()) {
		t.Fatal("the server has restarted")
	}
	run(t, sessionAt(t, url.URL), "insert into items values (5)")
	must(t, j.open())
	j.readUntil("I items >5")
	j.expect("I items >5", "-")
}

// No new position is confirmed while received changes are uncommitted. The confirmed position is the end of a
// transaction.
func TestOnlyCommittedIsConfirmed(t *testing.T) {
	j, sql := startItemsCapture(t)
	confirmed := func() string {
		return run(t, sql, "select confirmed_flush_lsn from pg_replication_slots where slot_name = "+literal(j.connector.name))[0][0]
	}
	before := confirmed()
	run(t, sql, "select pg_create_logical_replication_slot('reference', 'pgoutput', temporary => true)")
	run(t, sql, "insert into items values (1, 'one')")
	b, err := j.next()
	must(t, err)
	// The last message is the commit. The end of the WAL can be later, because the server writes records of its own.
	end := run(t, sql, `select max(lsn) from pg_logical_slot_peek_binary_changes('reference', null, null,
		'proto_version', '1', 'publication_names', `+literal(j.connector.name)+")")[0][0]
	st := j.feed.(*feed).stream.Load()
	must(t, st.status(true))
	must(t, st.status(true))
	if now := confirmed(); now != before {
		t.Fatalf("%s was confirmed although the log had nothing after %s", now, before)
	}
	j.write(b)
	testkit.Eventually(t, "the commit's end is confirmed", func() bool { return confirmed() == end })
}

// The checkpoint advances when only other tables are written, so that the server can remove its WAL.
func TestUncapturedWALAdvancesCheckpoint(t *testing.T) {
	j, sql := startItemsCapture(t)
	before := j.checkpoint["at"]
	run(t, sql, "insert into others select n, repeat('x', 1000) from generate_series(1, 20000) n")
	b, err := j.next()
	must(t, err)
	if !b.ForceCheckpoint || len(b.Events) > 0 {
		t.Fatalf("got %+v", b)
	}
	j.write(b)
	if j.checkpoint["at"] == before {
		t.Fatal("the checkpoint has not advanced")
	}
}

// A server that is shutting down waits for confirmation, and gets it immediately.
func TestServerShutdownIsNotBlocked(t *testing.T) {
	url, sql := dedicatedServer(t)
	run(t, sql, "create table items(id int primary key); create table others(id int)")
	j := newFakeLog(t, settings{url: url.URL, tables: []tableName{{"public", "items"}}, fromEnd: true})
	j.connector.watchInterval = time.Hour // the watcher would end the feed when it loses its session
	must(t, j.open())
	j.awaitSlot()
	// The watcher polls once when a feed opens. Its last query sets the position, provided that the slot already exists.
	j.close()
	must(t, j.open())
	testkit.Eventually(t, "the watcher has polled", func() bool { return j.feed.Status().Position != "" })
	run(t, sql, "insert into items values (0)") // a table's first row needs the catalog, which a shutdown closes
	j.readUntil("I items >0")
	j.commits = nil
	run(t, sql, "insert into items values (1); insert into others values (1)")
	stopped := make(chan time.Duration)
	go func() {
		began := time.Now()
		url.Shutdown()
		stopped <- time.Since(began)
	}()
	// Without a confirmation, either the source gives up, or the server does after senderTimeout.
	err := j.readUntilError()
	if took := <-stopped; strings.Contains(err.Error(), "waiting for the source to confirm") || took > 30*time.Second {
		t.Fatalf("the server took %s to stop, and the feed ended with: %v", took, err)
	}
	j.expect("I items >1", "-")
}

// A keepalive within a transaction has a position beyond changes that have not arrived yet.
func TestKeepaliveInTransactionIsIgnored(t *testing.T) {
	var given []source.Batch
	ts := &txnAssembler{translator: plainTranslator{}, bounds: cdc.Bounds{Events: 100, Bytes: 1 << 20}, at: 100, written: 100,
		emit: func(b source.Batch, upTo LSN) error { given = append(given, b); return nil }}
	must(t, ts.handle(begin(200)))
	must(t, ts.idle(500+idleWAL, true))
	if len(given) != 0 || ts.at != 100 {
		t.Fatalf("emitted %+v at position %s", given, ts.at)
	}
}

func begin(commit LSN) []byte {
	b := binary.BigEndian.AppendUint64([]byte{'B'}, uint64(commit))
	return append(b, make([]byte, 12)...)
}

// A partitioned table is replaced. The checkpoint must drop the old partitions, or every connection would take a new
// snapshot.
func TestCheckpointDropsOldPartitions(t *testing.T) {
	cursor := map[string]any{}
	for _, m := range []*tableState{{OID: "1", Partitions: []string{"2 2 made"}}, {OID: "3"}} {
		var moved map[string]any
		must(t, json.Unmarshal(patch{"tables": patch{"public.days": m}}.Bytes(), &moved))
		merge(cursor, moved)
	}
	at, err := json.Marshal(cursor)
	must(t, err)
	p, err := parseCheckpoint(at)
	must(t, err)
	if _, again := p.compare(map[string]*tableState{"public.days": {OID: "3"}}, func(string) bool { return true }, (*tableState).snapshotReason); len(again) > 0 {
		t.Error(again)
	}
}
