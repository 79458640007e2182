package subscriptionadmin

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/runner"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// slowFlagTable is a TxSink that takes a while to write its pause flag.
type slowFlagTable struct{ *subscriptiontest.MemTable }

func (s slowFlagTable) Pause(ctx context.Context, lane subscription.Lane, paused bool) error {
	<-time.After(100 * time.Millisecond)
	return s.MemTable.Pause(ctx, lane, paused)
}

// tableCluster returns three nodes for the subscription "table" on shard 1, and a function that moves the leadership of
// that shard to a node.
func tableCluster(t *testing.T) (nodes []*Server, moveTo func(node int)) {
	store, topics, log := subscriptiontest.NewMemStore(), &subscriptiontest.FakeTopics{}, subscriptiontest.NewMemLog()
	topics.Set(map[string][]uint32{"orders": {1}})
	subscriptiontest.ApplySubscription(store, "table", subscriptiontest.OrderTableSpec)
	table := slowFlagTable{subscriptiontest.NewMemTable()}
	open := func(*resource.Subscription) (subscription.OpenedSink, error) {
		return subscription.OpenedSink{TxSink: table}, nil
	}
	for range 3 {
		m := runner.NewSubscriptions(runner.Options{
			Resources: store.Resources, Topics: topics.List, Logger: slog.New(slog.DiscardHandler),
			Factories:  map[string]subscription.Factory{"postgres": open},
			ShardState: func(uint32) (uint64, bool) { return 0, false },
		})
		nodes = append(nodes, NewServer(m, store, nil))
	}
	connect(nodes...)
	stepDown := func() {}
	t.Cleanup(func() { stepDown() })
	return nodes, func(node int) {
		stepDown()
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() { defer close(done); nodes[node].local.Lead(ctx, 1, log) }()
		stepDown = func() { cancel(); <-done }
	}
}

// TestResumeDuringLeaderChange moves the shard at various times during a resume, which each node receives in turn. If
// the resume succeeds, the lane must run.
func TestResumeDuringLeaderChange(t *testing.T) {
	pause, resume := managementCalls["pause"], managementCalls["resume"]
	for receiver := range 3 {
		for delay := time.Duration(0); delay <= 250*time.Millisecond; delay += 25 * time.Millisecond {
			synctest.Test(t, func(t *testing.T) {
				nodes, moveTo := tableCluster(t)
				moveTo(1)
				synctest.Wait()
				if err := pause(t.Context(), nodes[receiver]); err != nil {
					t.Fatal(err)
				}
				result := make(chan error)
				go func() { result <- resume(t.Context(), nodes[receiver]) }()
				<-time.After(delay)
				moveTo(0)
				err := <-result
				if synctest.Wait(); errs.CodeOf(err) == errs.Unavailable || errs.CodeOf(err) == errs.NoLeader {
					err = resume(t.Context(), nodes[receiver])
				}
				<-time.After(time.Minute)
				if got := nodes[receiver].shards(t, "table")[1]; err != nil || got != subscription.Running {
					t.Errorf("resume on node %d, leader change after %v: got the state %s and the error %v, want a running lane", receiver, delay, got, err)
				}
			})
		}
	}
}
