package subscription

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/peer"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testkit"
)

// fakeTopics is a mutable map of topics to their shards.
type fakeTopics struct {
	mu      sync.Mutex
	all     map[string][]uint32
	changed chan struct{}
}

func (l *fakeTopics) list() (map[string][]uint32, <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.all, l.changed
}

func (l *fakeTopics) set(all map[string][]uint32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.all = all; l.changed != nil {
		close(l.changed)
	}
	l.changed = make(chan struct{})
}

// placed returns a Server for the store and topics, and a function that starts leading a shard.
func placed(t *testing.T, store *memStore, topics *fakeTopics) (*Server, func(shard uint32) (end func())) {
	hook := func(*resource.Subscription) (Receiver, error) { return Receiver{Sink: &memHook{}}, nil }
	m := NewSubscriptions(Options{
		Declared: store.Declared, Topics: topics.list, Logger: slog.New(slog.DiscardHandler), Factories: map[string]Factory{"http": hook},
		Shard: func(uint32) (uint64, bool) { return 0, false },
	})
	none := func(context.Context, string, []byte) []peer.Result[peer.Raw] { return nil }
	return NewServer(m, store, none), func(shard uint32) func() {
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() { defer close(done); m.Lead(ctx, shard, newMemLog()) }()
		synctest.Wait()
		end := func() { cancel(); <-done }
		t.Cleanup(end)
		return end
	}
}

func (s *Server) shards(t *testing.T, name string) (states map[uint32]string) {
	t.Helper()
	list, err := s.ListSubscriptions(t.Context(), &gestav1.ListSubscriptionsRequest{Name: name})
	if err != nil {
		t.Fatal(err)
	}
	states = map[uint32]string{}
	for _, l := range list.GetLanes() {
		states[l.GetShard()] = l.GetState()
	}
	return states
}

// TestLanePlacement checks that a subscription has lanes only on the shards of its topics, including a matching topic
// that is created later. A subscription without topics is listed and idle.
func TestLanePlacement(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		store, topics := newMemStore(), &fakeTopics{}
		topics.set(map[string][]uint32{"orders": {1}, "paid": {2, 3}})
		s, lead := placed(t, store, topics)
		declare(store, "mails", mails)
		declare(store, "eu", `{"topic":"eu-*","to":{"http":{"url":"http://mail.example"}}}`)
		for shard := range uint32(3) {
			lead(shard + 1)
		}
		if got := s.shards(t, "mails"); len(got) != 1 || got[1] != Running {
			t.Errorf("orders are in shard 1, and its lanes are %v", got)
		}
		if got := s.shards(t, "eu"); len(got) != 1 || got[0] != Running {
			t.Errorf("there is no topic, and lanes are %v", got)
		}
		wait := &gestav1.WaitForSubscriptionRequest{Name: "eu"}
		if _, err := s.WaitForSubscription(t.Context(), wait); err != nil {
			t.Errorf("there is no topic: %v", err)
		}
		topics.set(map[string][]uint32{"orders": {1}, "paid": {2, 3}, "eu-orders": {2, 3}})
		synctest.Wait()
		if got := s.shards(t, "eu"); len(got) != 2 || got[2] != Running || got[3] != Running {
			t.Errorf("eu-orders was created on shards 2 and 3, but the lanes are %v", got)
		}
	})
}

// TestShardWithoutLeader checks that a leaderless shard is listed and waited for, not skipped.
func TestShardWithoutLeader(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		store, topics := newMemStore(), &fakeTopics{}
		topics.set(map[string][]uint32{"orders": {1, 2}})
		s, lead := placed(t, store, topics)
		declare(store, "mails", mails)
		lead(1)
		if got := s.shards(t, ""); len(got) != 2 || got[1] != Running || got[2] != Starting {
			t.Errorf("shard 2 has no leader, and lanes are %v", got)
		}
		again := &gestav1.RestartSubscriptionRequest{Name: "mails", From: "start"}
		if _, err := s.RestartSubscription(t.Context(), again); errs.CodeOf(err) != errs.NoLeader {
			t.Errorf("want NoLeader instead of a partial restart, got %v", err)
		}
		began, done := time.Now(), make(chan error)
		go func() {
			_, err := s.WaitForSubscription(t.Context(), &gestav1.WaitForSubscriptionRequest{Name: "mails"})
			done <- err
		}()
		<-time.After(time.Minute)
		lead(2)
		if err := <-done; err != nil || time.Since(began) < time.Minute {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}

// TestUnreachableNode checks that an unreachable node matters only for shards that no other node covers.
func TestUnreachableNode(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		store, topics := newMemStore(), &fakeTopics{}
		topics.set(map[string][]uint32{"orders": {1, 2}})
		s, lead := placed(t, store, topics)
		s.others = func(context.Context, string, []byte) []peer.Result[peer.Raw] {
			return []peer.Result[peer.Raw]{{Err: errs.New(errs.Unavailable, "node 3 cannot be reached")}}
		}
		declare(store, "mails", mails)
		lead(1)
		replay := func() error {
			_, err := s.ReplaySubscription(t.Context(), &gestav1.ReplaySubscriptionRequest{Name: "mails"})
			return err
		}
		if err := replay(); err == nil || !strings.Contains(err.Error(), "node 3") {
			t.Errorf("no node covers shard 2: %v", err)
		}
		done := make(chan error)
		go func() {
			_, err := s.WaitForSubscription(t.Context(), &gestav1.WaitForSubscriptionRequest{Name: "mails"})
			done <- err
		}()
		<-time.After(time.Minute)
		lead(2)
		if err := <-done; err != nil {
			t.Errorf("shard 2 has a leader again: %v", err)
		}
		if err := replay(); err != nil {
			t.Errorf("all shards have leaders: %v", err)
		}
	})
}

// TestLagOfAWiderScope checks that events from before a topic was added do not count as lag, even while the
// subscription is paused.
func TestLagOfAWiderScope(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		store, topics := newMemStore(), &fakeTopics{}
		topics.set(map[string][]uint32{"orders": {1}, "sent": {2}})
		log := newMemLog()
		m := NewSubscriptions(Options{
			Declared: store.Declared, Topics: topics.list, Logger: slog.New(slog.DiscardHandler),
			Shard: func(uint32) (uint64, bool) {
				_, end, _ := log.Head(context.Background(), nil, nil)
				return end.Offset, false
			},
		})
		go m.Lead(t.Context(), 2, log)
		declare(store, "mails", `{"topics":["orders"],"to":{"http":{"url":"http://mail.example"}}}`)
		if err := store.Pause(t.Context(), "subscription", "mails", true); err != nil {
			t.Fatal(err)
		}
		log.append("sent", "a", "Paid", 5)
		<-time.After(time.Hour)
		_, end, _ := log.Head(t.Context(), nil, nil)
		end.Shard = 2
		wider := resource.Item{
			Kind: "subscription", Name: "mails", Spec: []byte(`{"topics":["orders","sent"],"to":{"http":{"url":"http://mail.example"}}}`),
			Scopes: []resource.Scope{{Topics: []string{"orders"}}, {Topics: []string{"sent"}, From: position.List{end}.String()}},
		}
		if _, _, err := store.Declare(t.Context(), resource.Application{Items: []resource.Item{wider}}); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Hour)
		log.append("sent", "a", "Paid", 2)
		lanes, err := m.Lanes(t.Context(), "")
		if err != nil || len(lanes) != 2 || lanes[1].Lag() != 2 || lanes[1].State != Paused {
			t.Errorf("%v %+v", err, lanes)
		}
	})
}

// TestWiderScope checks that added topics start at their scope's position, both on a shard that the subscription
// already reads and on a new one.
func TestWiderScope(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		store, topics, sink, table := newMemStore(), &fakeTopics{}, &pickySink{}, &laneTables{}
		topics.set(map[string][]uint32{"orders": {1}, "paid": {1}, "sent": {2}})
		m := NewSubscriptions(Options{
			Declared: store.Declared, Topics: topics.list, Logger: slog.New(slog.DiscardHandler),
			Factories: map[string]Factory{
				"http":     func(*resource.Subscription) (Receiver, error) { return Receiver{Sink: sink}, nil },
				"postgres": func(*resource.Subscription) (Receiver, error) { return Receiver{TxSink: table}, nil },
			},
			Shard: func(uint32) (uint64, bool) { return 0, false },
		})
		logs := map[uint32]*memLog{1: newMemLog(), 2: newMemLog()}
		for shard, log := range logs {
			go m.Lead(t.Context(), shard, log)
		}
		scope := func(topics string, scopes ...resource.Scope) {
			for name, to := range map[string]string{
				"mails": `{"http":{"url":"http://mail.example"}}`, "table": `{"postgres":{"url":"postgres://x/y","table":"t"}}`,
			} {
				spec := `{"topics":[` + topics + `],"to":` + to + `}`
				one := resource.Item{Kind: "subscription", Name: name, Spec: []byte(spec), Scopes: scopes}
				_, _, _ = store.Declare(t.Context(), resource.Application{Items: []resource.Item{one}})
			}
			<-time.After(time.Minute)
		}
		scope(`"orders"`)
		logs[1].append("orders", "a", "Paid", 3)
		logs[1].append("paid", "b", "Paid", 5)
		logs[2].append("sent", "c", "Paid", 5)
		<-time.After(time.Hour)
		var ends position.List
		for _, shard := range []uint32{1, 2} {
			_, end, _ := logs[shard].Head(t.Context(), nil, nil)
			end.Shard = shard
			ends = append(ends, end)
		}
		scope(`"orders", "paid", "sent"`, resource.Scope{Topics: []string{"orders"}},
			resource.Scope{Topics: []string{"paid", "sent"}, From: ends.String()})
		logs[1].append("paid", "b", "Paid", 1)
		logs[2].append("sent", "c", "Paid", 1)
		<-time.After(time.Minute)
		if sink.count("a") != 3 || sink.count("b") != 1 || sink.count("c") != 1 || table.len() != 5 {
			t.Errorf("%v came, and %d rows", sink.got, table.len())
		}
	})
}

// laneTables is a TxSink with one row per lane.
type laneTables struct{ of sync.Map }

func (l *laneTables) lane(lane Lane) *memTable {
	table, _ := l.of.LoadOrStore(lane, newMemTable())
	return table.(*memTable)
}

func (l *laneTables) Load(ctx context.Context, lane Lane) (Row, error) {
	return l.lane(lane).Load(ctx, lane)
}

func (l *laneTables) Pause(ctx context.Context, lane Lane, paused bool) error {
	return l.lane(lane).Pause(ctx, lane, paused)
}

func (l *laneTables) Commit(ctx context.Context, lane Lane, known Row, next []byte, events []Event) error {
	return l.lane(lane).Commit(ctx, lane, known, next, events)
}

func (l *laneTables) Close() {}

func (l *laneTables) len() (n int) {
	l.of.Range(func(_, table any) bool {
		n += table.(*memTable).len()
		return true
	})
	return n
}
