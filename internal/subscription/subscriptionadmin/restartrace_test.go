package subscriptionadmin

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/runner"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// slowTable is a TxSink that takes a while to close, which prolongs the replacement of its lane.
type slowTable struct{ *subscriptiontest.LaneTables }

func (slowTable) Close() { <-time.After(100 * time.Millisecond) }

// slowNode runs the subscription "table" on two shards. Its workers are slow to start and stop, and it begins to run
// the shards a while after it has become their leader.
func slowNode(t *testing.T) (*Server, *subscriptiontest.MemStore, *subscriptiontest.FakeTopics) {
	store, topics, tables := subscriptiontest.NewMemStore(), &subscriptiontest.FakeTopics{}, &subscriptiontest.LaneTables{}
	topics.Set(map[string][]uint32{"orders": {1}})
	subscriptiontest.ApplySubscription(store, "table", subscriptiontest.OrderTableSpec)
	m := runner.NewSubscriptions(runner.Options{
		Resources: store.Resources, Topics: topics.List, Logger: slog.New(slog.DiscardHandler),
		Factories: map[string]subscription.Factory{"postgres": func(*resource.Subscription) (subscription.OpenedSink, error) {
			<-time.After(100 * time.Millisecond)
			return subscription.OpenedSink{TxSink: slowTable{tables}}, nil
		}},
		ShardState: func(uint32) (uint64, bool) { return 0, false },
		IsLeader:   func(uint32) bool { return true },
	})
	for _, shard := range []uint32{1, 2} {
		done := make(chan struct{})
		time.AfterFunc(50*time.Millisecond, func() { defer close(done); m.Lead(t.Context(), shard, subscriptiontest.NewMemLog()) })
		t.Cleanup(func() { <-done })
	}
	return NewServer(m, store, func(context.Context, string, []byte) []peer.Result[peer.Raw] { return nil }), store, topics
}

// managementCalls are calls that must succeed for a healthy subscription, unless they state another result.
var managementCalls = map[string]func(context.Context, *Server) error{
	"pause": func(ctx context.Context, s *Server) error {
		_, err := s.PauseSubscription(ctx, &gestav1.PauseSubscriptionRequest{Name: "table", Paused: true})
		return err
	},
	"resume": func(ctx context.Context, s *Server) error {
		_, err := s.PauseSubscription(ctx, &gestav1.PauseSubscriptionRequest{Name: "table"})
		return err
	},
	"wait": func(ctx context.Context, s *Server) error {
		_, err := s.WaitForSubscription(ctx, &gestav1.WaitForSubscriptionRequest{Name: "table"})
		return err
	},
	"restart": func(ctx context.Context, s *Server) error {
		_, err := s.RestartSubscription(ctx, &gestav1.RestartSubscriptionRequest{Name: "table", From: "start"})
		return err
	},
	"replay": func(ctx context.Context, s *Server) error {
		_, err := s.ReplaySubscription(ctx, &gestav1.ReplaySubscriptionRequest{Name: "table"})
		return err
	},
	"skip": func(ctx context.Context, s *Server) error {
		_, err := s.SkipEvent(ctx, &gestav1.SkipEventRequest{Name: "table", Topic: "orders", Key: "a", Revision: 1})
		if errs.CodeOf(err) == errs.NotFound { // no event is failing
			return nil
		}
		return err
	},
}

// TestCallsWhileLanesRestart makes each management call at various times before and after each cause of a lane's start.
func TestCallsWhileLanesRestart(t *testing.T) {
	causes := map[string]func(*subscriptiontest.MemStore, *subscriptiontest.FakeTopics){
		"node start": nil,
		"new definition": func(store *subscriptiontest.MemStore, _ *subscriptiontest.FakeTopics) {
			subscriptiontest.ApplySubscription(store, "table", `{"concurrency":2,`+subscriptiontest.OrderTableSpec[1:])
		},
		"new shard": func(_ *subscriptiontest.MemStore, topics *subscriptiontest.FakeTopics) {
			topics.Set(map[string][]uint32{"orders": {1, 2}})
		},
		"policy change": func(store *subscriptiontest.MemStore, _ *subscriptiontest.FakeTopics) {
			_ = store.SetRetryForever(context.Background(), "table", true)
		},
	}
	for cause, change := range causes {
		for name, call := range managementCalls {
			t.Run(cause+"/"+name, func(t *testing.T) {
				for delay := -250 * time.Millisecond; delay <= 250*time.Millisecond; delay += 25 * time.Millisecond {
					synctest.Test(t, func(t *testing.T) {
						s, store, topics := slowNode(t)
						if change != nil {
							time.AfterFunc(time.Minute, func() { change(store, topics) })
							<-time.After(time.Minute + delay)
						} else {
							<-time.After(delay)
						}
						if err := call(t.Context(), s); err != nil {
							t.Errorf("%v after the change: %v", delay, err)
						}
					})
				}
			})
		}
	}
}

// TestCallsBackToBack makes each management call immediately after a pause and a resume.
func TestCallsBackToBack(t *testing.T) {
	for name, call := range managementCalls {
		synctest.Test(t, func(t *testing.T) {
			s, _, _ := slowNode(t)
			<-time.After(time.Minute)
			for i, step := range []func(context.Context, *Server) error{managementCalls["pause"], managementCalls["resume"], call} {
				if err := step(t.Context(), s); err != nil {
					t.Errorf("%s, step %d: %v", name, i, err)
				}
			}
			<-time.After(time.Minute)
			if got := s.shards(t, "table")[1]; got != subscription.Running && name != "pause" {
				t.Errorf("after %s, the lane is %s", name, got)
			}
		})
	}
}

// coversShard1 is an encoded empty response that covers one shard, number 1.
var coversShard1 = peer.Raw{1, 1}

// TestOneStreamOnSeveralNodes checks that a command for one stream succeeds although the leader of the subscription's
// other shard does not know the stream.
func TestOneStreamOnSeveralNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, topics := subscriptiontest.NewMemStore(), &subscriptiontest.FakeTopics{}
		topics.Set(map[string][]uint32{"orders": {1, 2}})
		subscriptiontest.ApplySubscription(store, "mails", subscriptiontest.WebhookSpec)
		s, _ := newPlacementServer(t, store, topics)
		s.callPeers = func(context.Context, string, []byte) []peer.Result[peer.Raw] {
			return []peer.Result[peer.Raw]{{Response: coversShard1}, {Err: errs.New(errs.NotFound, "no failing event")}}
		}
		q := &gestav1.SkipEventRequest{Name: "mails", Topic: "orders", Key: "a", Revision: 1}
		if _, err := s.SkipEvent(t.Context(), q); err != nil {
			t.Error(err)
		}
	})
}

// TestSkipFailingIsNotRetried checks that no result invites a retry once an event may have been skipped. The retry
// would skip the next failing event.
func TestSkipFailingIsNotRetried(t *testing.T) {
	skipped := peer.Result[peer.Raw]{Response: coversShard1}
	failed := func(code errs.Code) peer.Result[peer.Raw] {
		return peer.Result[peer.Raw]{Err: errs.New(code, "failed")}
	}
	for name, c := range map[string]struct {
		peers   []peer.Result[peer.Raw]
		unknown bool
	}{
		"nothing fails on the other shard": {[]peer.Result[peer.Raw]{skipped, failed(errs.NotFound)}, false},
		"the other leader is unreachable":  {[]peer.Result[peer.Raw]{skipped, failed(errs.Unavailable)}, false},
		"the other leader is busy":         {[]peer.Result[peer.Raw]{skipped, failed(errs.Busy)}, true},
		"the skip is unconfirmed":          {[]peer.Result[peer.Raw]{failed(errs.Unavailable), failed(errs.UnknownOutcome)}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			store, topics := subscriptiontest.NewMemStore(), &subscriptiontest.FakeTopics{}
			topics.Set(map[string][]uint32{"orders": {1, 2}})
			subscriptiontest.ApplySubscription(store, "mails", subscriptiontest.WebhookSpec)
			s, _ := newPlacementServer(t, store, topics)
			s.callPeers = func(context.Context, string, []byte) []peer.Result[peer.Raw] { return c.peers }
			_, err := s.SkipEvent(t.Context(), &gestav1.SkipEventRequest{Name: "mails", Lane: new(uint32)})
			if c.unknown && errs.CodeOf(err) != errs.UnknownOutcome || !c.unknown && err != nil {
				t.Errorf("%s: got %v, want an unknown outcome: %v", name, err, c.unknown)
			}
		})
	}
}
