package subscriptionadmin

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/runner"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// memDatabase holds tables and checkpoint rows.
type memDatabase struct {
	mu     sync.Mutex
	rows   map[subscription.Lane]subscription.Row
	tables map[string]map[string]int
	// slow prevents any rebuild from completing.
	slow bool
}

// memTxSink writes to one table of a memDatabase.
type memTxSink struct {
	*memDatabase
	table string
}

func (m *memTxSink) Load(_ context.Context, lane subscription.Lane) (subscription.Row, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if r := m.rows[lane]; !r.Paused && m.tables[m.table] == nil {
		m.tables[m.table] = map[string]int{}
	}
	return m.rows[lane], nil
}

func (m *memTxSink) Commit(_ context.Context, lane subscription.Lane, known subscription.Row, next []byte, events []subscription.Event) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if r := m.rows[lane]; r.Counter != known.Counter || r.Paused && len(events) > 0 {
		return subscription.ErrCheckpointConflict
	}
	for _, e := range events {
		m.tables[m.table][fmt.Sprintf("%s/%d", e.View.Key, e.View.Revision)]++
	}
	m.rows[lane] = subscription.Row{Counter: known.Counter + 1, Cursor: next, Paused: m.rows[lane].Paused}
	return nil
}

func (m *memTxSink) Pause(context.Context, subscription.Lane, bool) error { return nil }

func (m *memTxSink) Close() {}

func (m *memTxSink) Rebuildable(context.Context) ([]string, error) { return []string{"a note"}, nil }

func (m *memTxSink) Shadow(name string) { m.table = name }

func (m *memTxSink) Replace(_ context.Context, r subscription.Replacement) (bool, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	live, rebuilt := subscription.Lane{Subscription: r.Live, Shard: 1}, subscription.Lane{Subscription: r.Rebuilt, Shard: 1}
	behind, err := subscription.Behind(m.rows[live].Cursor, m.rows[rebuilt].Cursor)
	if m.slow || behind > 0 || err != nil {
		return false, err
	}
	m.tables["orders"] = m.tables[m.table]
	m.rows[live] = subscription.Row{Counter: m.rows[live].Counter + 1, Cursor: m.rows[rebuilt].Cursor}
	m.remove(rebuilt)
	return true, nil
}

func (m *memTxSink) Abandon(_ context.Context, id string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.remove(subscription.Lane{Subscription: id, Shard: 1})
	return nil
}

func (m *memTxSink) remove(lane subscription.Lane) {
	m.rows[lane] = subscription.Row{Counter: m.rows[lane].Counter + 1, Paused: true}
	delete(m.tables, m.table)
}

// live returns how often each event occurs in the live table.
func (m *memDatabase) live() map[string]int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.tables["orders"])
}

// corrupt corrupts the live table, as a wrong expression would.
func (m *memDatabase) corrupt() {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.tables["orders"])
	m.tables["orders"]["junk"] = 7
}

// newRebuildServer runs a subscription that fills a table, and returns a Server for it.
func newRebuildServer(t *testing.T, opts ...func(*runner.Options)) (*Server, *subscriptiontest.MemStore, *memDatabase, *subscriptiontest.MemLog) {
	store, log := subscriptiontest.NewMemStore(), subscriptiontest.NewMemLog()
	db := &memDatabase{rows: map[subscription.Lane]subscription.Row{}, tables: map[string]map[string]int{}}
	subscriptiontest.ApplySubscription(store, "orders", subscriptiontest.OrderTableSpec)
	o := runner.Options{
		Resources: store.Resources, Store: store, Logger: slog.New(slog.DiscardHandler),
		Factories: map[string]subscription.Factory{"postgres": func(*resource.Subscription) (subscription.OpenedSink, error) {
			return subscription.OpenedSink{TxSink: &memTxSink{db, "orders"}}, nil
		}},
		ShardState: func(uint32) (uint64, bool) {
			_, end, _ := log.Head(context.Background(), nil, nil)
			return end.Offset, false
		},
	}
	for _, set := range opts {
		set(&o)
	}
	m := runner.NewSubscriptions(o)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); m.Lead(ctx, 1, log) }()
	t.Cleanup(func() { cancel(); <-done })
	return NewServer(m, store, func(context.Context, string, []byte) []peer.Result[peer.Raw] { return nil }), store, db, log
}

func (s *Server) rebuild(t *testing.T, q *gestav1.RebuildSubscriptionRequest) *gestav1.RebuildSubscriptionResponse {
	t.Helper()
	q.Name = "orders"
	a, err := s.RebuildSubscription(t.Context(), q)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// has fails the test unless the live table has each event exactly once and no shadow table remains.
func (m *memDatabase) has(t *testing.T, events int) {
	t.Helper()
	want := map[string]int{}
	for i := range events {
		want[fmt.Sprint("a/", i+1)] = 1
	}
	if got := m.live(); !maps.Equal(got, want) || len(m.tables) != 1 {
		t.Errorf("%v, and %d tables", got, len(m.tables))
	}
}

// TestRebuild rebuilds a table twice while events arrive, and checks that delivery continues.
func TestRebuild(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, store, db, log := newRebuildServer(t)
		log.Add("orders", "a", "Paid", 5)
		synctest.Wait()
		if a := s.rebuild(t, &gestav1.RebuildSubscriptionRequest{DryRun: true}); a.GetEvents() < 5 || len(a.GetNotes()) != 1 || len(store.All) != 1 {
			t.Errorf("%v; %d resources exist", a, len(store.All))
		}
		for n := range 2 {
			db.corrupt()
			s.rebuild(t, &gestav1.RebuildSubscriptionRequest{})
			s.rebuild(t, &gestav1.RebuildSubscriptionRequest{}) // already in progress
			log.Add("orders", "a", "Paid", 5)
			<-time.After(5 * time.Second)
			synctest.Wait()
			db.has(t, 10+5*n)
			if len(store.All) != 1 {
				t.Errorf("%d resources exist", len(store.All))
			}
		}
		log.Add("orders", "a", "Paid", 5)
		synctest.Wait()
		db.has(t, 20)
	})
}

// TestRebuildAfterChange checks that a table never receives rows from an older definition, and that a canceled rebuild
// leaves nothing behind.
func TestRebuildAfterChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, store, db, log := newRebuildServer(t)
		db.slow = true
		log.Add("orders", "a", "Paid", 5)
		synctest.Wait()
		rebuild := s.rebuild(t, &gestav1.RebuildSubscriptionRequest{}).GetRebuild()
		first, _ := store.Resource("", rebuild)
		subscriptiontest.ApplySubscription(store, "orders", strings.Replace(subscriptiontest.OrderTableSpec, "{", `{"key_prefix":"a",`, 1))
		<-time.After(5 * time.Second)
		synctest.Wait()
		if second, rebuilding := store.Resource("", rebuild); !rebuilding || second.ID == first.ID || len(db.tables) != 2 {
			t.Fatalf("%+v, and %d tables", second, len(db.tables))
		}
		s.rebuild(t, &gestav1.RebuildSubscriptionRequest{Cancel: true, DryRun: true})
		if _, rebuilding := store.Resource("", rebuild); !rebuilding {
			t.Fatal("a dry run canceled the rebuild")
		}
		s.rebuild(t, &gestav1.RebuildSubscriptionRequest{Cancel: true})
		synctest.Wait()
		db.has(t, 5)
		if _, err := s.RebuildSubscription(t.Context(), &gestav1.RebuildSubscriptionRequest{Name: "orders", Cancel: true}); errs.CodeOf(err) != errs.NotFound {
			t.Error(err)
		}
	})
}

// fakeSchemaView is an event.SchemaView that migrates nothing. since is the resource version at which it last changed.
type fakeSchemaView struct {
	change func() uint64
	since  atomic.Uint64
}

func (r *fakeSchemaView) ResourceVersion() uint64              { return r.change() }
func (r *fakeSchemaView) Fingerprint(func(string) bool) uint64 { return r.since.Load() }
func (r *fakeSchemaView) ChangedSince(_ func(string) bool, change uint64) bool {
	return r.since.Load() > change
}
func (r *fakeSchemaView) WithAliases(_ []byte, types [][]byte) [][]byte          { return types }
func (r *fakeSchemaView) HasType(*eventwire.View, [][]byte) bool                 { return true }
func (r *fakeSchemaView) Latest(event []byte, _ *eventwire.View) ([]byte, error) { return event, nil }
func (r *fakeSchemaView) DataAsJSON(*eventwire.View) []byte                      { return nil }

// A rebuilt table must never mix rows from an older and a newer migration.
func TestRebuildRestartsAfterSchemaChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		by := &fakeSchemaView{}
		s, store, db, log := newRebuildServer(t, func(o *runner.Options) {
			by.change = func() uint64 { _, change, _ := o.Store.Resources(""); return change }
			o.SchemaView = func() event.SchemaView { return by }
		})
		db.slow = true
		log.Add("orders", "a", "Paid", 5)
		synctest.Wait()
		rebuild := s.rebuild(t, &gestav1.RebuildSubscriptionRequest{}).GetRebuild()
		first, _ := store.Resource("", rebuild)
		by.since.Store(first.Version().Change + 1)
		subscriptiontest.ApplySubscription(store, "other", strings.Replace(subscriptiontest.OrderTableSpec, "orders", "others", 1))
		<-time.After(5 * time.Second)
		synctest.Wait()
		second, rebuilding := store.Resource("", rebuild)
		if !rebuilding || second.ID == first.ID {
			t.Fatalf("%+v", second)
		}
		<-time.After(5 * time.Second)
		synctest.Wait()
		if third, _ := store.Resource("", rebuild); third.ID != second.ID {
			t.Error("the rebuild restarted without a change")
		}
	})
}

// Events that are appended after WaitApplied returns must be delivered under the new definition.
func TestWaitAppliedStopsOldWorkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, store, db, log := newRebuildServer(t)
		log.Add("orders", "a", "Paid", 1)
		synctest.Wait()
		subscriptiontest.ApplySubscription(store, "orders", strings.Replace(subscriptiontest.OrderTableSpec, "orders", "payments", 1))
		s.WaitApplied(t.Context())
		log.Add("orders", "a", "Paid", 1)
		log.Add("payments", "b", "Paid", 1)
		synctest.Wait()
		if got := db.live(); !maps.Equal(got, map[string]int{"a/1": 1, "b/1": 1}) {
			t.Errorf("the table has %v", got)
		}
	})
}
