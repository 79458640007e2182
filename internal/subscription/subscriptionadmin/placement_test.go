package subscriptionadmin

import (
	"context"
	"log/slog"
	"strings"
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

// newPlacementServer returns a Server for the store and topics, and a function that starts leading a shard.
func newPlacementServer(t *testing.T, store *subscriptiontest.MemStore, topics *subscriptiontest.FakeTopics) (*Server, func(shard uint32) (end func())) {
	hook := func(*resource.Subscription) (subscription.OpenedSink, error) {
		return subscription.OpenedSink{Sink: &subscriptiontest.MemSink{}}, nil
	}
	m := runner.NewSubscriptions(runner.Options{
		Resources: store.Resources, Topics: topics.List, Logger: slog.New(slog.DiscardHandler), Factories: map[string]subscription.Factory{"http": hook},
		ShardState: func(uint32) (uint64, bool) { return 0, false },
	})
	none := func(context.Context, string, []byte) []peer.Result[peer.Raw] { return nil }
	return NewServer(m, store, none), func(shard uint32) func() {
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() { defer close(done); m.Lead(ctx, shard, subscriptiontest.NewMemLog()) }()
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
	synctest.Test(t, func(t *testing.T) {
		store, topics := subscriptiontest.NewMemStore(), &subscriptiontest.FakeTopics{}
		topics.Set(map[string][]uint32{"orders": {1}, "paid": {2, 3}})
		s, lead := newPlacementServer(t, store, topics)
		subscriptiontest.ApplySubscription(store, "mails", subscriptiontest.WebhookSpec)
		subscriptiontest.ApplySubscription(store, "eu", `{"topic":"eu-*","to":{"http":{"url":"http://mail.example"}}}`)
		for shard := range uint32(3) {
			lead(shard + 1)
		}
		if got := s.shards(t, "mails"); len(got) != 1 || got[1] != subscription.Running {
			t.Errorf("orders are in shard 1, and its lanes are %v", got)
		}
		if got := s.shards(t, "eu"); len(got) != 1 || got[0] != subscription.Running {
			t.Errorf("there is no topic, and lanes are %v", got)
		}
		wait := &gestav1.WaitForSubscriptionRequest{Name: "eu"}
		if _, err := s.WaitForSubscription(t.Context(), wait); err != nil {
			t.Errorf("there is no topic: %v", err)
		}
		topics.Set(map[string][]uint32{"orders": {1}, "paid": {2, 3}, "eu-orders": {2, 3}})
		synctest.Wait()
		if got := s.shards(t, "eu"); len(got) != 2 || got[2] != subscription.Running || got[3] != subscription.Running {
			t.Errorf("eu-orders was created on shards 2 and 3, but the lanes are %v", got)
		}
	})
}

// TestShardWithoutLeader checks that a leaderless shard is listed and waited for, not skipped.
func TestShardWithoutLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, topics := subscriptiontest.NewMemStore(), &subscriptiontest.FakeTopics{}
		topics.Set(map[string][]uint32{"orders": {1, 2}})
		s, lead := newPlacementServer(t, store, topics)
		subscriptiontest.ApplySubscription(store, "mails", subscriptiontest.WebhookSpec)
		lead(1)
		if got := s.shards(t, ""); len(got) != 2 || got[1] != subscription.Running || got[2] != subscription.Starting {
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
	synctest.Test(t, func(t *testing.T) {
		store, topics := subscriptiontest.NewMemStore(), &subscriptiontest.FakeTopics{}
		topics.Set(map[string][]uint32{"orders": {1, 2}})
		s, lead := newPlacementServer(t, store, topics)
		s.callPeers = func(context.Context, string, []byte) []peer.Result[peer.Raw] {
			return []peer.Result[peer.Raw]{{Err: errs.New(errs.Unavailable, "node 3 cannot be reached")}}
		}
		subscriptiontest.ApplySubscription(store, "mails", subscriptiontest.WebhookSpec)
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
