package subscription

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/mirror/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testkit"
)

const (
	upsertSpec = `{"topic":"shop.orders","to":{"postgres":{"url":"postgres://db/x","table":"t","upsert":{"id":"key"}}}}`
	mirrorSpec = `{"topic":"shop.*","to":{"postgres":{"url":"postgres://db/x","mirror":true}}}`
)

// change is an event of a source's commit.
type change struct {
	topic, key, typ, data string
	metadata              map[string]string
}

// rows returns n insertions into shop.orders with consecutive keys.
func rows(first, n int) (all []change) {
	for id := first; id < first+n; id++ {
		all = append(all, row("shop.orders", fmt.Sprint(id)))
	}
	return all
}

func row(topic, key string) change {
	return change{topic: topic, key: key, typ: rowInserted, data: `{"key":{"id":1}}`}
}

// define returns the event for a version of the table in a topic. Only the table named log has no key.
func define(topic, prefix string, version uint64) change {
	t := tabledef.Table{Source: "shop", Name: strings.TrimPrefix(topic, "shop.") + prefix, Topic: topic, KeyPrefix: prefix, Version: version}
	if t.Name != "log" {
		t.Key = []string{"id"}
	}
	data, _ := json.Marshal(t)
	return change{topic: event.Tables, key: t.StreamKey(), typ: tabledef.EventType, data: string(data)}
}

// commit writes changes as a source does, after an update of its checkpoint.
func (l *memLog) commit(patch string, changes ...change) {
	c := event.NewSystem(event.Cursors, "source", event.Expect{}, &event.Event{ID: rand.Text(), Type: cursorMoved, Data: []byte(patch)}, nil)
	for _, e := range changes {
		c.With(event.NewSystem(e.topic, e.key, event.Expect{}, &event.Event{ID: rand.Text(), Source: "shop", Type: e.typ, Data: []byte(e.data), Metadata: e.metadata}, nil))
	}
	if _, err := l.Append(context.Background(), c); err != nil {
		panic(err)
	}
}

// transaction writes a source transaction that fits in one commit.
func (l *memLog) transaction(changes ...change) { l.commit(`{}`, changes...) }

// part writes a part of a split transaction.
func (l *memLog) part(number int, last bool, changes ...change) {
	metadata, patch := map[string]string{"transaction": "0/1", "transaction_part": fmt.Sprint(number)}, fmt.Sprintf(`{"part":{"number":%d}}`, number)
	if last {
		metadata["transaction_end"], patch = "true", `{"part":null}`
	}
	for i := range changes {
		if changes[i].topic != event.Tables {
			changes[i].metadata = metadata
		}
	}
	l.commit(patch, changes...)
}

// batchTable is a TxSink that records its batches.
type batchTable struct {
	*memTable
	batchMu sync.Mutex
	batches [][]Event
}

func (b *batchTable) Commit(ctx context.Context, lane Lane, known Row, next []byte, events []Event) error {
	err := b.memTable.Commit(ctx, lane, known, next, events)
	if b.batchMu.Lock(); err == nil && len(events) > 0 {
		b.batches = append(b.batches, events)
	}
	b.batchMu.Unlock()
	return err
}

// take waits until the lanes are idle, and returns the batches since the last call.
func (b *batchTable) take() [][]Event {
	<-time.After(time.Second)
	synctest.Wait()
	b.batchMu.Lock()
	defer b.batchMu.Unlock()
	all := b.batches
	b.batches = nil
	return all
}

// wantSizes checks the sizes of the next batches.
func (b *batchTable) wantSizes(t *testing.T, want ...int) {
	t.Helper()
	var got []int
	for _, batch := range b.take() {
		got = append(got, len(batch))
	}
	if !slices.Equal(got, want) {
		t.Fatalf("batch sizes are %v, want %v", got, want)
	}
}

// want checks the next batches, which bars separate. A row is KEY@VERSION, and a definition is TABLE=VERSION.
func (b *batchTable) want(t *testing.T, want string) {
	t.Helper()
	var batches []string
	for _, batch := range b.take() {
		var events []string
		for _, e := range batch {
			switch {
			case e.Table == nil:
				events = append(events, string(e.View.Key))
			case e.isDefinition():
				events = append(events, fmt.Sprint(e.Table.Name, "=", e.Table.Version))
			default:
				events = append(events, fmt.Sprintf("%s@%d", e.View.Key, e.Table.Version))
			}
		}
		batches = append(batches, strings.Join(events, " "))
	}
	if got := strings.Join(batches, " | "); got != want {
		t.Fatalf("batches are %q, want %q", got, want)
	}
}

// failWith sets the function that rejects events.
func (b *batchTable) failWith(refuse func(*Event) error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.refuse = refuse
}

// copyOf runs a subscription named copy on a log. The returned function stops it.
func copyOf(t *testing.T, log *memLog, table *batchTable, r resource.Resource) (*Subscriptions, func()) {
	d := &fakeResources{changed: make(chan struct{})}
	d.set(r)
	return observe(t, d, log, map[string]Receiver{"postgres": {TxSink: table}})
}

func newCopy(t *testing.T, log *memLog, spec string) (*Subscriptions, *batchTable) {
	table := &batchTable{memTable: newMemTable()}
	r := hook("copy", 1, false, spec)
	r.ID = rand.Text()
	m, _ := copyOf(t, log, table, r)
	return m, table
}

// TestBatchesEndAtCommits uses limits below the size of a commit, and an outage that is followed by a slow start.
func TestBatchesEndAtCommits(t *testing.T) {
	for _, noCommits := range []bool{false, true} {
		testkit.Bubble(t, func(t *testing.T) {
			log, table := newMemLog(), &batchTable{memTable: newMemTable()}
			log.noCommits = noCommits
			for i := range 8 {
				log.transaction(rows(i*300, 300)...)
				<-time.After(time.Millisecond)
			}
			table.failWith(func(*Event) error { return &Failure{Fault: FaultSink} })
			src := Source{Lane: Lane{Subscription: "copy", Shard: 1}, TxSink: table, memory: newMemory(1), reads: func(string) bool { return true }}
			src.Spec = event.ReadSpec{Scope: event.ScopeAll, Commits: true}
			set := testSettings
			set.Window = 100
			_, stop := startBy(t, src, set, log)
			<-time.After(time.Minute)
			table.failWith(nil)
			<-time.After(time.Minute)
			table.wantSizes(t, slices.Repeat([]int{300}, 8)...)
			if stop(); src.memory.held.Load() != 0 {
				t.Errorf("%d bytes are still charged to the budget", src.memory.held.Load())
			}
		})
	}
}

func TestPartsAreJoined(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(*memLog)
		rows int
	}{
		"last part has rows":      {func(l *memLog) { l.part(3, true, rows(5000, 7)...) }, 7},
		"last part is empty":      {func(l *memLog) { l.part(3, true) }, 0},
		"last part is not read":   {func(l *memLog) { l.part(3, true, row("other", "1")) }, 0},
		"a resync abandons it":    {func(l *memLog) { l.commit(`{"at":null,"part":null}`) }, 0},
		"last part is a lone row": {func(l *memLog) { l.part(3, true, row("other", "1"), row("shop.orders", "x")) }, 1},
	} {
		for _, spec := range []string{upsertSpec, mirrorSpec} {
			t.Run(name, func(t *testing.T) {
				testkit.Bubble(t, func(t *testing.T) {
					log := newMemLog()
					m, table := newCopy(t, log, spec)
					log.part(1, false, rows(0, 1500)...)
					log.transaction(rows(4000, 2)...) // a snapshot chunk
					log.part(2, false, rows(1500, 1500)...)
					<-time.After(20 * time.Second)
					table.wantSizes(t)
					if s := one(t, m); s.Reason == "" || s.Lag() == 0 || s.Oldest.IsZero() {
						t.Errorf("the status does not show the wait: %+v", s)
					}
					c.end(log)
					table.wantSizes(t, 3002+c.rows)
					log.transaction(rows(6000, 1)...)
					table.wantSizes(t, 1)
				})
			})
		}
	}
}

func TestSourceStopsBetweenParts(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		log := newMemLog()
		_, table := newCopy(t, log, upsertSpec)
		m, mirror := newCopy(t, log, mirrorSpec)
		log.part(1, false, rows(0, 3)...)
		<-time.After(2 * partTimeout)
		table.wantSizes(t, 3)
		mirror.wantSizes(t)
		if err := m.Replay(t.Context(), "copy", HoldKey{}); err != nil {
			t.Fatal(err)
		}
		mirror.wantSizes(t, 3)
		log.part(2, false, rows(3, 2)...)
		mirror.wantSizes(t)
		log.part(3, true, rows(5, 2)...)
		mirror.wantSizes(t, 4)
		table.wantSizes(t, 4)
	})
}

// TestCopiedPartMetadata checks that a lane does not wait for a transaction that no source is writing.
func TestCopiedPartMetadata(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		log, copied := newMemLog(), row("shop.orders", "1")
		_, table := newCopy(t, log, mirrorSpec)
		copied.metadata = map[string]string{"transaction": "0/1", "transaction_part": "1"}
		log.transaction(copied)
		table.wantSizes(t, 1)
	})
}

// TestPartsAfterTheLimitAreNotWithheld checks that only the first unit of an oversized transaction is held in memory.
func TestPartsAfterTheLimitAreNotWithheld(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		log, large := newMemLog(), strings.Repeat("x", 12<<20)
		_, table := newCopy(t, log, upsertSpec)
		for number := 1; number <= 3; number++ {
			log.part(number, false, change{topic: "shop.orders", key: "1", typ: "Large", data: large})
		}
		table.wantSizes(t, 2, 1)
		log.part(4, false, row("shop.orders", "2"))
		table.wantSizes(t, 1)
	})
}

// TestPartsBeyondTheLimit uses parts that are larger than the lane's memory budget.
func TestPartsBeyondTheLimit(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		log, large := newMemLog(), strings.Repeat("x", 5<<20)
		for number := 1; number <= 8; number++ {
			log.part(number, number == 8, change{topic: "shop.orders", key: "1", typ: "Large", data: large})
		}
		_, table := newCopy(t, log, upsertSpec)
		table.wantSizes(t, maxJoinedBytes/len(large), 1, 1)
	})
}

func TestRowsCarryTheirDefinition(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		log := newMemLog()
		log.transaction(row("shop.orders", "a/1"), row("shop.orders", "c/1"))
		log.transaction(define("shop.orders", "a/", 1), define("shop.orders", "b/", 5), row("shop.orders", "a/2"), row("shop.orders", "b"))
		log.transaction(define("shop.orders", "a/", 2), row("shop.orders", "a/3"), row("shop.orders", "b/1/2"))
		m, table := newCopy(t, log, upsertSpec)
		table.want(t, "a/1@1 c/1 a/2@1 b@5 a/3@2 b/1/2@5")

		table.failWith(func(*Event) error { return &Failure{Fault: FaultPark} })
		log.transaction(row("shop.orders", "a/4"))
		table.want(t, "")
		log.transaction(define("shop.orders", "a/", 3), row("shop.orders", "a/4"))
		table.want(t, "")
		table.failWith(nil)
		if err := m.Replay(t.Context(), "copy", HoldKey{}); err != nil {
			t.Fatal(err)
		}
		table.want(t, "a/4@2 a/4@3")
	})
}

// TestTrimmedDefinitions deletes definitions that a lane has not read, both before it starts and while it is idle.
func TestTrimmedDefinitions(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		log := newMemLog()
		next := func(version uint64) change {
			c := define("shop.orders", "", version)
			c.metadata = map[string]string{tabledef.MetadataPrevious: define("shop.orders", "", version-1).data}
			return c
		}
		log.transaction(define("shop.orders", "", 1))
		log.trim(uint64(len(log.events)) + 1)
		log.transaction(row("shop.orders", "1"))
		log.transaction(next(2), row("shop.orders", "2"))
		_, table := newCopy(t, log, upsertSpec)
		_, mirror := newCopy(t, log, mirrorSpec)
		table.want(t, "1@1 2@2")
		mirror.want(t, "orders=1 1@1 | orders=2 2@2")

		log.transaction(next(3))
		mirror.want(t, "orders=3")
		log.remove(uint64(len(log.events)))
		log.transaction(define("shop.orders", "", 3)) // the copy that retention appends
		log.transaction(row("shop.orders", "3"))
		table.want(t, "3@3")
		mirror.want(t, "3@3")
	})
}

func TestOtherTopicsReadNoDefinitions(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		log := newMemLog()
		log.append("shop.orders", "1", "Paid", 3)
		_, table := newCopy(t, log, upsertSpec)
		if table.take(); table.len() != 3 || log.tableReads > 0 {
			t.Errorf("%d events were delivered with %d reads of definitions", table.len(), log.tableReads)
		}
	})
}
