package integration

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// fakeTable is an in-memory transactional sink.
type fakeTable struct {
	mu          sync.Mutex
	row         subscription.Row
	rows        map[string]int // number of times that each event was applied
	unavailable atomic.Bool
}

func (l *fakeTable) Load(context.Context, subscription.Lane) (subscription.Row, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.unavailable.Load() {
		return subscription.Row{}, errors.New("the table is away")
	}
	return l.row, nil
}

func (l *fakeTable) Commit(_ context.Context, _ subscription.Lane, known subscription.Row, next []byte, events []subscription.Event) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if known.Counter != l.row.Counter || l.row.Paused && len(events) > 0 {
		return subscription.ErrCheckpointConflict
	}
	for _, e := range events {
		l.rows[fmt.Sprintf("%s/%d", e.View.Key, e.View.Revision)]++
	}
	l.row = subscription.Row{Counter: known.Counter + 1, Cursor: next, Paused: l.row.Paused}
	return nil
}

func (l *fakeTable) Pause(_ context.Context, _ subscription.Lane, paused bool) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if paused || l.row.Paused {
		l.row.Counter, l.row.Paused = l.row.Counter+1, paused
	}
	return nil
}

func (l *fakeTable) paused() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.row.Paused
}

func (l *fakeTable) Close() {}

func (l *fakeTable) has(n int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.rows) == n
}

func (l *fakeTable) sinks() node.Option {
	open := func(*resource.Subscription) (subscription.OpenedSink, error) {
		return subscription.OpenedSink{TxSink: l}, nil
	}
	return node.WithSinks(map[string]subscription.Factory{"postgres": open, "sqlite": open})
}

func applySubscription(t *testing.T, n *testcluster.Node, name string, spec string) {
	t.Helper()
	one := resource.Item{Kind: "subscription", Name: name, Spec: json.RawMessage(spec)}
	a := resource.ChangeSet{Items: []resource.Item{one}, Salt: "x"}
	if _, _, err := n.Host().Meta().ApplyResources(testcluster.Context(t), a); err != nil {
		t.Fatal(err)
	}
}

// TestTableFollowsLog checks that each event is applied to a table exactly once, across a restart.
func TestTableFollowsLog(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		c, table := testcluster.DefaultConfig(t), &fakeTable{rows: map[string]int{}}
		n := start(t, c, table.sinks())
		log := dial(t, n)
		put(t, log, "orders", "a")
		applySubscription(t, n, "order-table", `{"topic":"orders","to":{"postgres":{"url":"postgres://x/y","table":"orders"}}}`)
		for range 20 {
			put(t, log, "orders", "a")
			put(t, log, "others", "a")
		}
		testkit.Eventually(t, "the table has all events", func() bool { return table.has(21) })
		n.Crash()
		n.Start()
		log = dial(t, n)
		for range 20 {
			put(t, log, "orders", "b")
		}
		testkit.Eventually(t, "the table has all events", func() bool { return table.has(41) })
		testkit.Eventually(t, "the lane is running and has no lag", func() bool {
			lanes, err := n.Internals().Subscriptions.Lanes(t.Context(), "order-table")
			return err == nil && len(lanes) == 1 && lanes[0].State == subscription.Running && lanes[0].Lag() == 0
		})
		for e, times := range table.rows {
			if times != 1 {
				t.Errorf("event %s was applied %d times", e, times)
			}
		}
	})
}

// TestNoDeliveryWhenPausedOrRecovered checks that a node delivers nothing if it starts paused or after a forced recovery.
func TestNoDeliveryWhenPausedOrRecovered(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		c, table := testcluster.DefaultConfig(t), &fakeTable{rows: map[string]int{}}
		n := start(t, c, table.sinks())
		applySubscription(t, n, "order-table", `{"topic":"orders","to":{"postgres":{"url":"postgres://x/y","table":"orders"}}}`)
		put(t, dial(t, n), "orders", "a")
		testkit.Eventually(t, "the table has the event", func() bool { return table.has(1) })
		n.Stop()
		paused := func(n *testcluster.Node) {
			t.Helper()
			put(t, dial(t, n), "orders", "a")
			testkit.Eventually(t, "the lane is paused", func() bool {
				lanes, err := n.Internals().Subscriptions.Lanes(t.Context(), "")
				return err == nil && len(lanes) == 1 && lanes[0].State == subscription.Paused
			})
			if !table.has(1) || table.paused() {
				t.Errorf("nothing was delivered: %v, paused in the row: %v", table.has(1), table.paused())
			}
			n.Stop()
		}
		c.Paused = true
		paused(start(t, c, table.sinks()))
		c.Paused = false
		n = start(t, c, table.sinks())
		if err := n.Host().Meta().Pause(testcluster.Context(t), "subscription", "", false); err != nil {
			t.Fatal(err)
		}
		testkit.Eventually(t, "delivery continues", func() bool { return table.has(2) })
		n.Stop()
		if err := forceRecovery(t, c.Data, datadir.Recovery{}); err != nil {
			t.Fatal(err)
		}
		n = start(t, c, table.sinks())
		if r, _ := n.Host().Meta().Resource("subscription", "order-table"); !r.Paused || table.paused() {
			t.Errorf("after a forced recovery the subscription is paused: %v, in the row: %v", r.Paused, table.paused())
		}
	})
}

// TestSQLiteSinkRunsOnOwningNode checks that a SQLite sink runs only on the node that stores its file.
func TestSQLiteSinkRunsOnOwningNode(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		table := &fakeTable{rows: map[string]int{}}
		n := testcluster.StartNode(t, table.sinks())
		applySubscription(t, n, "others", `{"topic":"orders","to":{"sqlite":{"file":"x.db","node_id":"elsewhere","table":"orders"}}}`)
		applySubscription(t, n, "mine", `{"topic":"orders","to":{"sqlite":{"file":"x.db","table":"orders"}}}`)
		put(t, dial(t, n), "orders", "a")
		testkit.Eventually(t, "the file has the event", func() bool { return table.has(1) })
		if lanes, err := n.Internals().Subscriptions.Lanes(t.Context(), ""); err != nil || len(lanes) != 1 || lanes[0].Subscription != "mine" {
			t.Fatalf("%+v %v", lanes, err)
		}
	})
}

// TestManageSubscriptions waits for, lists, pauses and resumes a subscription through the API.
func TestManageSubscriptions(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		table := &fakeTable{rows: map[string]int{}}
		n := testcluster.StartNode(t, table.sinks())
		applySubscription(t, n, "order-table", `{"topic":"orders","to":{"postgres":{"url":"postgres://x/y","table":"orders"}}}`)
		log := dial(t, n)
		at := put(t, log, "orders", "a").GetPosition()
		all := gestav1.NewSubscriptionsClient(n.Connect())
		name := "order-table"
		if _, err := all.WaitForSubscription(testcluster.Context(t), &gestav1.WaitForSubscriptionRequest{Name: name, Position: at}); err != nil || !table.has(1) {
			t.Fatal(err)
		}
		if _, err := all.PauseSubscription(testcluster.Context(t), &gestav1.PauseSubscriptionRequest{Name: name, Paused: true}); err != nil {
			t.Fatal(err)
		}
		state := func() *gestav1.SubscriptionLane {
			r, err := all.ListSubscriptions(testcluster.Context(t), &gestav1.ListSubscriptionsRequest{Name: name})
			if err != nil || len(r.GetLanes()) != 1 {
				t.Fatalf("%v %v", r, err)
			}
			return r.GetLanes()[0]
		}
		testkit.Eventually(t, "the subscription is paused", func() bool { return state().GetState() == subscription.Paused })
		if !table.paused() {
			t.Error("the pause is not stored in the checkpoint row")
		}
		put(t, log, "orders", "a")
		if _, err := all.PauseSubscription(testcluster.Context(t), &gestav1.PauseSubscriptionRequest{Name: name}); err != nil {
			t.Fatal(err)
		}
		testkit.Eventually(t, "delivery has resumed", func() bool { return state().GetLag() == 0 && table.has(2) })
		r, err := all.RestartSubscription(testcluster.Context(t), &gestav1.RestartSubscriptionRequest{Name: name, DryRun: true})
		if err != nil || r.GetEvents() < 2 {
			t.Fatalf("%v %v", r, err)
		}
		if _, err := all.RestartSubscription(testcluster.Context(t), &gestav1.RestartSubscriptionRequest{Name: name}); err != nil {
			t.Fatal(err)
		}
		if _, err := all.WaitForSubscription(testcluster.Context(t), &gestav1.WaitForSubscriptionRequest{Name: name}); err != nil || table.rows["a/1"] != 2 {
			t.Fatalf("%v %v", err, table.rows)
		}
		if _, err := all.ListSubscriptions(testcluster.Context(t), &gestav1.ListSubscriptionsRequest{Name: "other"}); status.Code(err) != codes.NotFound {
			t.Fatal(err)
		}
	})
}
