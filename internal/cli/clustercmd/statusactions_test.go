package clustercmd

import (
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
)

func TestDeliveryWarnings(t *testing.T) {
	held, since := []client.HeldStream{{Parked: true}, {}}, time.Unix(1, 0)
	got := deliveryWarnings([]client.SubscriptionLane{
		{Subscription: "mailer", State: "paused", Held: held},
		{Subscription: "@actions.served", Shard: 1, Held: held},
		{Subscription: "@actions.served", Shard: 2, Held: held, WaitingSince: since, State: "retrying", Reason: "the maximum is parked"},
		{Subscription: "@actions.idle", State: "retrying"},
		{Subscription: "@actions.absent", State: "paused", WaitingSince: since},
	}, func(kind string) bool { return kind != "served" })
	want := []string{
		"actions to absent are paused (gesta subscriptions resume @actions.absent)",
		"actions to absent are waiting because no handler is attached",
		"parked actions to served: 2 (gesta actions list)",
		"actions to served from shard 2: the maximum is parked",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
