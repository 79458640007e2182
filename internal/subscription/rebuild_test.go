package subscription

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/peer"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testkit"
)

// memStore is an in-memory Store.
type memStore struct {
	mu      sync.Mutex
	all     map[string]resource.Resource
	change  uint64
	changed chan struct{}
}

func newMemStore() *memStore {
	return &memStore{all: map[string]resource.Resource{}, changed: make(chan struct{})}
}

func (s *memStore) Refresh(context.Context) error { return nil }

func (s *memStore) Pause(_ context.Context, _, name string, on bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.all[name]
	r.Paused = on
	s.all[name] = r
	s.touch()
	return nil
}

func (s *memStore) PauseLane(_ context.Context, name string, lane, _ int, on bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.all[name]
	r.PausedLanes = slices.DeleteFunc(slices.Clone(r.PausedLanes), func(l int) bool { return l == lane })
	if on {
		r.PausedLanes = append(r.PausedLanes, lane)
	}
	s.all[name] = r
	s.touch()
	return nil
}

func (s *memStore) HoldPolicy(_ context.Context, name string, on bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.all[name]
	r.RetryForever = on
	s.all[name] = r
	s.touch()
	return nil
}

// touch notifies the watchers of the resources. The caller must hold mu.
func (s *memStore) touch() {
	close(s.changed)
	s.changed = make(chan struct{})
}

func (s *memStore) Resource(_, name string) (resource.Resource, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, ok := s.all[name]
	return r, ok
}

func (s *memStore) Declared(string) (all []resource.Resource, change uint64, changed <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(s.all)) {
		all = append(all, s.all[name])
	}
	return all, s.change, s.changed
}

func (s *memStore) Declare(_ context.Context, a resource.Application) (effects []resource.Effect, change uint64, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, item := range a.Items {
		r, known := s.all[item.Name]
		if known && bytes.Equal(r.Version().Spec, item.Spec) {
			continue
		}
		s.change++
		if !known {
			r = resource.Resource{Kind: item.Kind, Name: item.Name, ID: fmt.Sprintf("%s_%d", item.Name, s.change), From: item.From}
		}
		if item.Scopes != nil {
			r.Scopes = item.Scopes
		}
		r.Versions = append(slices.Clone(r.Versions), resource.Version{Change: s.change, Time: time.Now(), Spec: item.Spec})
		s.all[item.Name] = r
		s.touch()
	}
	return nil, s.change, nil
}

func (s *memStore) Withdraw(_ context.Context, _, name string, expect *uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, known := s.all[name]; !known {
		return errs.New(errs.NotFound, "no %s", name)
	}
	if expect != nil && *expect != s.change {
		return errs.New(errs.Conflict, "change %d", s.change)
	}
	delete(s.all, name)
	s.change++
	s.touch()
	return nil
}

// memDatabase holds tables and checkpoint rows.
type memDatabase struct {
	mu     sync.Mutex
	rows   map[Lane]Row
	tables map[string]map[string]int
	// slow prevents any rebuild from completing.
	slow bool
}

// memTxSink writes to one table of a memDatabase.
type memTxSink struct {
	*memDatabase
	table string
}

func (m *memTxSink) Load(_ context.Context, lane Lane) (Row, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if r := m.rows[lane]; !r.Paused && m.tables[m.table] == nil {
		m.tables[m.table] = map[string]int{}
	}
	return m.rows[lane], nil
}

func (m *memTxSink) Commit(_ context.Context, lane Lane, known Row, next []byte, events []Event) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if r := m.rows[lane]; r.Counter != known.Counter || r.Paused && len(events) > 0 {
		return ErrMoved
	}
	for _, e := range events {
		m.tables[m.table][fmt.Sprintf("%s/%d", e.View.Key, e.View.Revision)]++
	}
	m.rows[lane] = Row{Counter: known.Counter + 1, Cursor: next, Paused: m.rows[lane].Paused}
	return nil
}

func (m *memTxSink) Pause(context.Context, Lane, bool) error { return nil }

func (m *memTxSink) Close() {}

func (m *memTxSink) Rebuildable(context.Context) ([]string, error) { return []string{"a note"}, nil }

func (m *memTxSink) Shadow(name string) { m.table = name }

func (m *memTxSink) Replace(_ context.Context, r Replacement) (bool, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	live, rebuilt := Lane{Subscription: r.Live, Shard: 1}, Lane{Subscription: r.Rebuilt, Shard: 1}
	behind, err := Behind(m.rows[live].Cursor, m.rows[rebuilt].Cursor)
	if m.slow || behind > 0 || err != nil {
		return false, err
	}
	m.tables["orders"] = m.tables[m.table]
	m.rows[live] = Row{Counter: m.rows[live].Counter + 1, Cursor: m.rows[rebuilt].Cursor}
	m.remove(rebuilt)
	return true, nil
}

func (m *memTxSink) Abandon(_ context.Context, subscription string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.remove(Lane{Subscription: subscription, Shard: 1})
	return nil
}

func (m *memTxSink) remove(lane Lane) {
	m.rows[lane] = Row{Counter: m.rows[lane].Counter + 1, Paused: true}
	delete(m.tables, m.table)
}

// live returns how often each event occurs in the live table.
func (m *memDatabase) live() map[string]int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.tables["orders"])
}

// spoil corrupts the live table, as a wrong expression would.
func (m *memDatabase) spoil() {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.tables["orders"])
	m.tables["orders"]["junk"] = 7
}

// rebuilding runs a subscription that fills a table, and returns a Server for it.
func rebuilding(t *testing.T, with ...func(*Options)) (*Server, *memStore, *memDatabase, *memLog) {
	store, log := newMemStore(), newMemLog()
	db := &memDatabase{rows: map[Lane]Row{}, tables: map[string]map[string]int{}}
	declare(store, "orders", orderTable)
	o := Options{
		Declared: store.Declared, Store: store, Logger: slog.New(slog.DiscardHandler),
		Factories: map[string]Factory{"postgres": func(*resource.Subscription) (Receiver, error) {
			return Receiver{TxSink: &memTxSink{db, "orders"}}, nil
		}},
		Shard: func(uint32) (uint64, bool) {
			_, end, _ := log.Head(context.Background(), nil, nil)
			return end.Offset, false
		},
	}
	for _, set := range with {
		set(&o)
	}
	m := NewSubscriptions(o)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); m.Lead(ctx, 1, log) }()
	t.Cleanup(func() { cancel(); <-done })
	return NewServer(m, store, func(context.Context, string, []byte) []peer.Result[peer.Raw] { return nil }), store, db, log
}

func declare(s *memStore, name, spec string) {
	_, _, _ = s.Declare(context.Background(), resource.Application{Items: []resource.Item{{Kind: "subscription", Name: name, Spec: []byte(spec)}}})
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
	testkit.Bubble(t, func(t *testing.T) {
		s, store, db, log := rebuilding(t)
		log.append("orders", "a", "Paid", 5)
		synctest.Wait()
		if a := s.rebuild(t, &gestav1.RebuildSubscriptionRequest{DryRun: true}); a.GetEvents() < 5 || len(a.GetNotes()) != 1 || len(store.all) != 1 {
			t.Errorf("%v; %d resources exist", a, len(store.all))
		}
		for n := range 2 {
			db.spoil()
			s.rebuild(t, &gestav1.RebuildSubscriptionRequest{})
			s.rebuild(t, &gestav1.RebuildSubscriptionRequest{}) // already in progress
			log.append("orders", "a", "Paid", 5)
			<-time.After(5 * time.Second)
			synctest.Wait()
			db.has(t, 10+5*n)
			if len(store.all) != 1 {
				t.Errorf("%d resources exist", len(store.all))
			}
		}
		log.append("orders", "a", "Paid", 5)
		synctest.Wait()
		db.has(t, 20)
	})
}

// TestRebuildAfterChange checks that a table never receives rows from an older definition, and that a canceled rebuild
// leaves nothing behind.
func TestRebuildAfterChange(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		s, store, db, log := rebuilding(t)
		db.slow = true
		log.append("orders", "a", "Paid", 5)
		synctest.Wait()
		rebuild := s.rebuild(t, &gestav1.RebuildSubscriptionRequest{}).GetRebuild()
		first, _ := store.Resource("", rebuild)
		declare(store, "orders", strings.Replace(orderTable, "{", `{"key_prefix":"a",`, 1))
		<-time.After(5 * time.Second)
		synctest.Wait()
		if second, under := store.Resource("", rebuild); !under || second.ID == first.ID || len(db.tables) != 2 {
			t.Fatalf("%+v, and %d tables", second, len(db.tables))
		}
		s.rebuild(t, &gestav1.RebuildSubscriptionRequest{Cancel: true})
		synctest.Wait()
		db.has(t, 5)
		if _, err := s.RebuildSubscription(t.Context(), &gestav1.RebuildSubscriptionRequest{Name: "orders", Cancel: true}); errs.CodeOf(err) != errs.NotFound {
			t.Error(err)
		}
	})
}

// fakeReading is an event.Reading that migrates nothing. since is the resource version at which it last changed.
type fakeReading struct {
	change func() uint64
	since  atomic.Uint64
}

func (r *fakeReading) Change() uint64                                         { return r.change() }
func (r *fakeReading) Mark(func(string) bool) uint64                          { return r.since.Load() }
func (r *fakeReading) Since(_ func(string) bool, change uint64) bool          { return r.since.Load() > change }
func (r *fakeReading) Names(_ []byte, types [][]byte) [][]byte                { return types }
func (r *fakeReading) Is(*eventwire.View, [][]byte) bool                      { return true }
func (r *fakeReading) Latest(event []byte, _ *eventwire.View) ([]byte, error) { return event, nil }
func (r *fakeReading) Data(*eventwire.View) []byte                            { return nil }

// A rebuilt table must never mix rows from an older and a newer migration.
func TestRebuildRestartsAfterSchemaChange(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		by := &fakeReading{}
		s, store, db, log := rebuilding(t, func(o *Options) {
			by.change = func() uint64 { _, change, _ := o.Store.Declared(""); return change }
			o.Reading = func() event.Reading { return by }
		})
		db.slow = true
		log.append("orders", "a", "Paid", 5)
		synctest.Wait()
		rebuild := s.rebuild(t, &gestav1.RebuildSubscriptionRequest{}).GetRebuild()
		first, _ := store.Resource("", rebuild)
		by.since.Store(first.Version().Change + 1)
		declare(store, "other", strings.Replace(orderTable, "orders", "others", 1))
		<-time.After(5 * time.Second)
		synctest.Wait()
		second, under := store.Resource("", rebuild)
		if !under || second.ID == first.ID {
			t.Fatalf("%+v", second)
		}
		<-time.After(5 * time.Second)
		synctest.Wait()
		if third, _ := store.Resource("", rebuild); third.ID != second.ID {
			t.Error("the rebuild restarted without a change")
		}
	})
}

// Events that are appended after Taken returns must be delivered under the new definition.
func TestTakenStopsOldWorkers(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		s, store, db, log := rebuilding(t)
		log.append("orders", "a", "Paid", 1)
		synctest.Wait()
		declare(store, "orders", strings.Replace(orderTable, "orders", "payments", 1))
		s.Taken(t.Context())
		log.append("orders", "a", "Paid", 1)
		log.append("payments", "b", "Paid", 1)
		synctest.Wait()
		if got := db.live(); !maps.Equal(got, map[string]int{"a/1": 1, "b/1": 1}) {
			t.Errorf("the table has %v", got)
		}
	})
}

func TestValidateRebuild(t *testing.T) {
	shared := hook("payments", 1, false, strings.Replace(orderTable, `"topic":"orders"`, `"topic":"payments"`, 1))
	for _, c := range []struct {
		live    resource.Resource
		others  []resource.Resource
		wantErr string
	}{
		{live: hook("orders", 1, false, orderTable)},
		{live: hook("orders", 1, false, orderTable), others: []resource.Resource{hook("orders@rebuild", 2, false, orderTable), hook("mails", 3, false, mails)}},
		{live: hook("orders", 1, true, orderTable), wantErr: "paused"},
		{live: hook("mails", 1, false, mails), wantErr: "does not write to a table"},
		{live: hook("balances", 1, false, balances), others: []resource.Resource{shared}},
		{live: hook("orders", 1, false, orderTable), others: []resource.Resource{hook("sums", 1, false, strings.Replace(balances, "balance", "public.Orders", 1))}, wantErr: "sums"},
		{live: hook("orders@rebuild", 1, false, orderTable), wantErr: "itself a rebuild"},
		{live: hook("orders", 1, false, orderTable), others: []resource.Resource{shared}, wantErr: "payments"},
	} {
		err := validateRebuild(&c.live, append(c.others, c.live), nil)
		if (err == nil) != (c.wantErr == "") || err != nil && !strings.Contains(err.Error(), c.wantErr) {
			t.Errorf("%s: %v", c.live.Name, err)
		}
	}
}

func TestBehind(t *testing.T) {
	at := func(offset, reached uint64, held ...string) []byte {
		c := Cursor{Position: position.Position{Shard: 1, History: 1, Offset: offset}, Reached: reached, Holds: map[HoldKey]Hold{}}
		for _, key := range held {
			c.Holds[HoldKey{Topic: "orders", Key: key}] = Hold{Revision: 1, Offset: 1}
		}
		return c.Encode()
	}
	for _, c := range []struct {
		live, rebuilt []byte
		want          uint64
	}{
		{nil, nil, 0},
		{at(7, 7), nil, 7},
		{at(7, 7), at(5, 5), 2},
		{at(7, 7), at(9, 9), 0},
		{at(0, 7), at(5, 5), 2}, // rewound, but the table still has all events
		{at(7, 7), at(9, 9, "a"), math.MaxUint64},
		{at(7, 7, "a"), at(9, 9, "a"), 0},
	} {
		if got, err := Behind(c.live, c.rebuilt); err != nil || got != c.want {
			t.Errorf("%s, %s: %d %v", c.live, c.rebuilt, got, err)
		}
	}
}
