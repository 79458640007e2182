package runner

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// timingOutSink fails every delivery after half a minute.
type timingOutSink struct{ subscriptiontest.RejectingSink }

func (*timingOutSink) Deliver(ctx context.Context, _ []subscription.Event) error {
	select {
	case <-ctx.Done():
	case <-time.After(30 * time.Second):
	}
	return &subscription.Failure{Code: subscription.CodeNoResponse, Category: "timed out", Message: "private"}
}

// TestStallCountsFromFirstAttempt checks that the duration of a failed attempt does not delay the problem.
func TestStallCountsFromFirstAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log := &fakeResources{}, subscriptiontest.NewMemLog()
		d.set(subscriptionResource("mails", 1, false, subscriptiontest.WebhookSpec))
		open := func(*resource.Subscription) (subscription.OpenedSink, error) {
			return subscription.OpenedSink{Sink: &timingOutSink{}}, nil
		}
		m := NewSubscriptions(Options{
			Resources: d.list, Logger: slog.New(slog.DiscardHandler), Factories: map[string]subscription.Factory{"http": open},
			Health: health.NewRegistry(clock.System(), time.Minute), ShardState: func(uint32) (uint64, bool) { return 1, false },
		})
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() { defer close(done); m.Lead(ctx, 1, log) }()
		defer func() { cancel(); <-done }()

		log.Add("orders", "a", "Paid", 1)
		check := m.HealthCheck()
		for second := range 150 {
			<-time.After(time.Second)
			problems := check()
			if second < 55 && len(problems) > 0 ||
				second > 65 && (len(problems) != 1 || !strings.Contains(problems[0].Cause, "timed out") || strings.Contains(problems[0].Cause, "private")) {
				t.Fatalf("after %d s, the problems are %+v", second, problems)
			}
		}
	})
}
