package runner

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
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

const (
	upsertSpec = `{"topic":"shop.orders","to":{"postgres":{"url":"postgres://db/x","table":"t","upsert":{"id":"key"}}}}`
	mirrorSpec = `{"topic":"shop.*","to":{"postgres":{"url":"postgres://db/x","mirror":true}}}`
)

// rows returns n insertions into shop.orders with consecutive keys.
func rows(first, n int) (all []subscriptiontest.Change) {
	for id := first; id < first+n; id++ {
		all = append(all, row("shop.orders", fmt.Sprint(id)))
	}
	return all
}

func row(topic, key string) subscriptiontest.Change {
	return subscriptiontest.Change{Topic: topic, Key: key, Typ: tabledef.RowInserted, Data: `{"key":{"id":1}}`}
}

// define returns the event for a version of the table in a topic. Only the table named log has no key.
func define(topic, prefix string, version uint64) subscriptiontest.Change {
	t := tabledef.Table{Source: "shop", Name: strings.TrimPrefix(topic, "shop.") + prefix, Topic: topic, KeyPrefix: prefix, Version: version}
	if t.Name != "log" {
		t.Key = []string{"id"}
	}
	data, _ := json.Marshal(t)
	return subscriptiontest.Change{Topic: event.Tables, Key: t.StreamKey(), Typ: tabledef.EventType, Data: string(data)}
}

// batchTable is a TxSink that records its batches.
type batchTable struct {
	*subscriptiontest.MemTable
	batchMu sync.Mutex
	batches [][]subscription.Event
}

func (b *batchTable) Commit(ctx context.Context, lane subscription.Lane, known subscription.Row, next []byte, events []subscription.Event) error {
	err := b.MemTable.Commit(ctx, lane, known, next, events)
	if b.batchMu.Lock(); err == nil && len(events) > 0 {
		b.batches = append(b.batches, events)
	}
	b.batchMu.Unlock()
	return err
}

// take waits until the lanes are idle, and returns the batches since the last call.
func (b *batchTable) take() [][]subscription.Event {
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
			case e.IsDefinition():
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
func (b *batchTable) failWith(refuse func(*subscription.Event) error) {
	b.Mu.Lock()
	defer b.Mu.Unlock()
	b.Reject = refuse
}

// startCopy runs a subscription named copy on a log. The returned function stops it.
func startCopy(t *testing.T, log *subscriptiontest.MemLog, table *batchTable, r resource.Resource) (*Subscriptions, func()) {
	d := &fakeResources{changed: make(chan struct{})}
	d.set(r)
	return startWithSinks(t, d, log, map[string]subscription.OpenedSink{"postgres": {TxSink: table}})
}

func newCopy(t *testing.T, log *subscriptiontest.MemLog, spec string) (*Subscriptions, *batchTable) {
	table := &batchTable{MemTable: subscriptiontest.NewMemTable()}
	r := subscriptionResource("copy", 1, false, spec)
	r.ID = rand.Text()
	m, _ := startCopy(t, log, table, r)
	return m, table
}

// TestBatchesEndAtCommits uses limits below the size of a commit, and an outage that is followed by a slow start.
func TestBatchesEndAtCommits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, table := subscriptiontest.NewMemLog(), &batchTable{MemTable: subscriptiontest.NewMemTable()}
		for i := range 8 {
			log.Transaction(rows(i*300, 300)...)
		}
		table.failWith(func(*subscription.Event) error { return &subscription.Failure{Fault: subscription.FaultSink} })
		pipeline := Pipeline{Lane: subscription.Lane{Subscription: "copy", Shard: 1}, TxSink: table, memory: newMemoryBudget(1), reads: func(string) bool { return true }}
		pipeline.Spec = event.ReadSpec{Scope: event.ScopeAll, Commits: true}
		set := testSettings
		set.WindowEvents = 100
		_, stop := startWithSettings(t, pipeline, set, log)
		<-time.After(time.Minute)
		table.failWith(nil)
		<-time.After(time.Minute)
		table.wantSizes(t, slices.Repeat([]int{300}, 8)...)
		if stop(); pipeline.memory.used.Load() != 0 {
			t.Errorf("%d bytes are still charged to the budget", pipeline.memory.used.Load())
		}
	})
}

func TestPartsAreJoined(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(*subscriptiontest.MemLog)
		rows int
	}{
		"last part has rows":      {func(l *subscriptiontest.MemLog) { l.Part(3, true, rows(5000, 7)...) }, 7},
		"last part is empty":      {func(l *subscriptiontest.MemLog) { l.Part(3, true) }, 0},
		"last part is not read":   {func(l *subscriptiontest.MemLog) { l.Part(3, true, row("other", "1")) }, 0},
		"a resync abandons it":    {func(l *subscriptiontest.MemLog) { l.Commit(`{"at":null,"part":null}`) }, 0},
		"last part is a lone row": {func(l *subscriptiontest.MemLog) { l.Part(3, true, row("other", "1"), row("shop.orders", "x")) }, 1},
	} {
		for _, spec := range []string{upsertSpec, mirrorSpec} {
			t.Run(name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					log := subscriptiontest.NewMemLog()
					m, table := newCopy(t, log, spec)
					log.Part(1, false, rows(0, 1500)...)
					log.Transaction(rows(4000, 2)...) // a snapshot chunk
					log.Part(2, false, rows(1500, 1500)...)
					<-time.After(20 * time.Second)
					table.wantSizes(t)
					if s := singleLaneStatus(t, m); s.Reason == "" || s.Lag() == 0 || s.Oldest.IsZero() {
						t.Errorf("the status does not show the wait: %+v", s)
					}
					c.end(log)
					table.wantSizes(t, 3002+c.rows)
					log.Transaction(rows(6000, 1)...)
					table.wantSizes(t, 1)
				})
			})
		}
	}
}

func TestSourceStopsBetweenParts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := subscriptiontest.NewMemLog()
		_, table := newCopy(t, log, upsertSpec)
		m, mirror := newCopy(t, log, mirrorSpec)
		log.Part(1, false, rows(0, 3)...)
		<-time.After(2 * partTimeout)
		table.wantSizes(t, 3)
		mirror.wantSizes(t)
		if err := m.Replay(t.Context(), "copy", subscription.HoldKey{}); err != nil {
			t.Fatal(err)
		}
		mirror.wantSizes(t, 3)
		log.Part(2, false, rows(3, 2)...)
		mirror.wantSizes(t)
		log.Part(3, true, rows(5, 2)...)
		mirror.wantSizes(t, 4)
		table.wantSizes(t, 4)
	})
}

// TestCopiedPartMetadata checks that a lane does not wait for a transaction that no source is writing.
func TestCopiedPartMetadata(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, copied := subscriptiontest.NewMemLog(), row("shop.orders", "1")
		_, table := newCopy(t, log, mirrorSpec)
		copied.Metadata = map[string]string{"transaction": "0/1", "transaction_part": "1"}
		log.Transaction(copied)
		table.wantSizes(t, 1)
	})
}

// TestPartsAfterTheLimitAreNotWithheld checks that only the first unit of an oversized transaction is held in memory.
func TestPartsAfterTheLimitAreNotWithheld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, large := subscriptiontest.NewMemLog(), strings.Repeat("x", 12<<20)
		_, table := newCopy(t, log, upsertSpec)
		for number := 1; number <= 3; number++ {
			log.Part(number, false, subscriptiontest.Change{Topic: "shop.orders", Key: "1", Typ: "Large", Data: large})
		}
		table.wantSizes(t, 2, 1)
		log.Part(4, false, row("shop.orders", "2"))
		table.wantSizes(t, 1)
	})
}

// TestPartsBeyondTheLimit uses parts that are larger than the lane's memory budget.
func TestPartsBeyondTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, large := subscriptiontest.NewMemLog(), strings.Repeat("x", 5<<20)
		for number := 1; number <= 8; number++ {
			log.Part(number, number == 8, subscriptiontest.Change{Topic: "shop.orders", Key: "1", Typ: "Large", Data: large})
		}
		_, table := newCopy(t, log, upsertSpec)
		table.wantSizes(t, lane.MaxJoinedBytes/len(large), 1, 1)
	})
}

func TestRowEventsHaveTableDefinition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := subscriptiontest.NewMemLog()
		log.Transaction(row("shop.orders", "a/1"), row("shop.orders", "c/1"))
		log.Transaction(define("shop.orders", "a/", 1), define("shop.orders", "b/", 5), row("shop.orders", "a/2"), row("shop.orders", "b"))
		log.Transaction(define("shop.orders", "a/", 2), row("shop.orders", "a/3"), row("shop.orders", "b/1/2"))
		m, table := newCopy(t, log, upsertSpec)
		table.want(t, "a/1@1 c/1 a/2@1 b@5 a/3@2 b/1/2@5")

		table.failWith(func(*subscription.Event) error { return &subscription.Failure{Fault: subscription.FaultPark} })
		log.Transaction(row("shop.orders", "a/4"))
		table.want(t, "")
		log.Transaction(define("shop.orders", "a/", 3), row("shop.orders", "a/4"))
		table.want(t, "")
		table.failWith(nil)
		if err := m.Replay(t.Context(), "copy", subscription.HoldKey{}); err != nil {
			t.Fatal(err)
		}
		table.want(t, "a/4@2 a/4@3")
	})
}

// TestTrimmedDefinitions deletes definitions that a lane has not read, both before it starts and while it is idle.
func TestTrimmedDefinitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := subscriptiontest.NewMemLog()
		next := func(version uint64) subscriptiontest.Change {
			c := define("shop.orders", "", version)
			c.Metadata = map[string]string{tabledef.MetadataPrevious: define("shop.orders", "", version-1).Data}
			return c
		}
		log.Transaction(define("shop.orders", "", 1))
		log.Trim(uint64(len(log.Events)) + 1)
		log.Transaction(row("shop.orders", "1"))
		log.Transaction(next(2), row("shop.orders", "2"))
		_, table := newCopy(t, log, upsertSpec)
		_, mirror := newCopy(t, log, mirrorSpec)
		table.want(t, "1@1 2@2")
		mirror.want(t, "orders=1 1@1 | orders=2 2@2")

		log.Transaction(next(3))
		mirror.want(t, "orders=3")
		log.Remove(uint64(len(log.Events)))
		log.Transaction(define("shop.orders", "", 3)) // the copy that retention appends
		log.Transaction(row("shop.orders", "3"))
		table.want(t, "3@3")
		mirror.want(t, "3@3")
	})
}

func TestOtherTopicsReadNoDefinitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := subscriptiontest.NewMemLog()
		log.Add("shop.orders", "1", "Paid", 3)
		_, table := newCopy(t, log, upsertSpec)
		if table.take(); table.Len() != 3 || log.TableReads > 0 {
			t.Errorf("%d events were delivered with %d reads of definitions", table.Len(), log.TableReads)
		}
	})
}
