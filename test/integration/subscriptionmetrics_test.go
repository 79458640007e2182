package integration

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestPausedSubscriptionReportsLag checks that a paused subscription reports its lag, also after a restart.
func TestPausedSubscriptionReportsLag(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		c, table := testcluster.DefaultConfig(t), &fakeTable{rows: map[string]int{}}
		n := start(t, c, table.sinks())
		applySubscription(t, n, "order-table", `{"topic":"orders","to":{"postgres":{"url":"postgres://x/y","table":"orders"}}}`)
		put(t, dial(t, n), "orders", "a")
		testkit.Eventually(t, "the table has the event", func() bool { return table.has(1) })
		state := func() lane.Status {
			lanes, err := n.Internals().Subscriptions.Lanes(t.Context(), "")
			if err != nil || len(lanes) != 1 {
				t.Fatalf("%+v %v", lanes, err)
			}
			return lanes[0]
		}
		testkit.Eventually(t, "the worker has counted the delivery", func() bool { return state().Counts.Delivered == 1 })
		if err := n.Host().Meta().Pause(testcluster.Context(t), "subscription", "", true); err != nil {
			t.Fatal(err)
		}
		testkit.Eventually(t, "the subscription is paused", func() bool { return state().State == subscription.Paused })
		began := time.Now()
		put(t, dial(t, n), "others", "a")
		if s := state(); !s.Oldest.IsZero() {
			t.Errorf("nothing waits: %+v", s)
		}
		put(t, dial(t, n), "orders", "a")
		for range 2 {
			if s := state(); s.Lag() == 0 || s.Oldest.Before(began) {
				t.Errorf("an event is pending since %v: lag %d, %+v", began, s.Lag(), s)
			}
			n.Stop()
			n.Start()
			testkit.Eventually(t, "the lag is reported", func() bool {
				s, err := n.Internals().Subscriptions.Lanes(t.Context(), "")
				return err == nil && len(s) == 1
			})
		}
	})
}
