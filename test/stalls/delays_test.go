package stalls

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// expectNone checks that the cluster reports no problem for some time.
func (s *site) expectNone(duration time.Duration) {
	s.t.Helper()
	for began := time.Now(); time.Since(began) < duration; <-time.After(s.threshold / 4) {
		if problems := s.problems(); len(problems) > 0 {
			s.t.Fatalf("after %s: %+v", time.Since(began), problems)
		}
	}
}

// handle connects a consumer with its own callback.
func (s *site) handle(name string, callback func(context.Context, *client.Delivery) error) {
	s.background(func(ctx context.Context) { _ = s.client.Subscribe(ctx, name, callback, client.SubscribeOptions{}) })
}

func (s *site) awaitLane(name, state string, lag uint64) {
	s.t.Helper()
	s.Await("subscription "+name+" is "+state, func() bool {
		lanes, err := s.client.SubscriptionLanes(s.t.Context(), name)
		return err == nil && lanes[0].State == state && lanes[0].Lag == lag && len(lanes[0].Held) == 0
	})
}

// TestSlowAndNightlyConsumers checks that requested and expected delays are no problem until they are exceeded. The
// night is shortened to just over the 15 minutes after which other subscriptions are behind.
func TestSlowAndNightlyConsumers(t *testing.T) {
	testkit.Slow(t, "waits for minutes of virtual time")
	inVirtualTime(t, func(s *site) {
		for name, fields := range map[string]string{
			"nightly": "expected_delay: 19m", "forgotten": "expected_delay: 19m", "slow": "expected_delay: 10m",
			"steady": "order: stream", "limited": "order: stream", "ordered": "order: strict",
		} {
			s.apply("{kind: subscription, name: %s, topic: orders, %s}", name, fields)
		}
		for name, each := range map[string]time.Duration{"slow": 3 * time.Minute, "steady": 50 * time.Second} {
			s.handle(name, func(ctx context.Context, _ *client.Delivery) error {
				select {
				case <-time.After(each):
				case <-ctx.Done():
				}
				return nil
			})
		}
		for _, name := range []string{"limited", "ordered"} {
			var asked atomic.Bool
			s.handle(name, func(context.Context, *client.Delivery) error {
				if asked.CompareAndSwap(false, true) {
					return client.RetryAfter(17*time.Minute, "rate limit")
				}
				return nil
			})
		}
		for range 3 {
			s.must(s.append(s.t.Context(), "orders", 0, eventData))
		}
		s.expectNone(18 * time.Minute)
		s.awaitLane("forgotten", "running", 3)
		s.consume("nightly")
		for _, name := range []string{"nightly", "slow", "steady", "limited", "ordered"} {
			s.awaitLane(name, "running", 0)
		}
		s.awaitOnly(health.SubscriptionStalled, "no consumer is connected")
		s.awaitLane("forgotten", "retrying", 3)
	})
}

// TestEndlessRequestedDelays checks that a consumer cannot hide that it blocks a whole lane.
func TestEndlessRequestedDelays(t *testing.T) {
	testkit.Slow(t, "waits for minutes of virtual time")
	inVirtualTime(t, func(s *site) {
		s.apply("{kind: subscription, name: x, topic: orders, order: strict}")
		s.requests.refuse(client.RetryAfter(5*time.Second, "rate limit"))
		s.consume("x")
		s.must(s.append(s.t.Context(), "orders", 0, eventData))
		s.awaitOnly(health.SubscriptionBehind, "consumers")
	})
}

// TestErasedEventUnparksItsStream also checks that the other streams stay parked, and that strict order warns of them.
func TestErasedEventUnparksItsStream(t *testing.T) {
	testkit.Slow(t, "starts a node")
	testcluster.Run(t, func(t *testing.T) {
		s := newSite(t, 1, health.StallThreshold)
		s.apply("{kind: subscription, name: x, topic: orders}")
		var rejected, accepted atomic.Int32
		s.handle("x", func(_ context.Context, d *client.Delivery) error {
			if d.Revision == 1 {
				rejected.Add(1)
				return client.Park("invalid")
			}
			accepted.Add(1)
			return nil
		})
		for _, key := range []string{"a", "b"} {
			events := []client.Event{{ID: key + "1", Type: "Noted"}, {ID: key + "2", Type: "Noted"}}
			_, err := s.client.Append(t.Context(), client.Append{Topic: "orders", Key: key, Events: events})
			s.must(err)
		}
		erase := func(key string) {
			_, err := s.client.Erase(t.Context(), "orders", []string{key}, client.EraseOptions{Events: []string{key + "1"}})
			s.must(err)
		}
		strictWarns := func() bool {
			text := []byte("{kind: subscription, name: x, topic: orders, order: strict}")
			effects, _, err := s.client.Apply(t.Context(), []client.Declarations{{Name: "x.yaml", Text: text}}, client.DryRun())
			s.must(err)
			return strings.Contains(strings.Join(effects[0].Notes, " "), "subscriptions replay x")
		}
		s.awaitOnly(health.SubscriptionParked, "deliveries: 2")
		erase("a")
		s.awaitOnly(health.SubscriptionParked, "deliveries: 1")
		if !strictWarns() {
			t.Error("strict order does not warn of a parked stream")
		}
		erase("b")
		s.awaitLane("x", "running", 0)
		if strictWarns() || rejected.Load() != 2 || accepted.Load() != 2 {
			t.Errorf("warning: %t; %d events were rejected and %d accepted", strictWarns(), rejected.Load(), accepted.Load())
		}
	})
}
