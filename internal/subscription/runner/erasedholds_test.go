package runner

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// TestRemovalEndsRetryDelay checks that a retry delay ends with the removal of its event, but not of another one.
func TestRemovalEndsRetryDelay(t *testing.T) {
	for name, c := range map[string]struct {
		mode    lane.Mode
		expires bool
	}{
		"erased":       {mode: testSettings.Mode},
		"expired":      {mode: testSettings.Mode, expires: true},
		"strict order": {mode: testSettings.Mode.InStrictOrder()},
	} {
		for _, requested := range []time.Duration{0, 2 * time.Hour} {
			t.Run(fmt.Sprint(name, " ", requested), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					log, set := subscriptiontest.NewMemLog(), testSettings
					set.Mode, set.BatchEvents, set.RetryInterval = c.mode, 1, time.Hour
					var attempts, delivered atomic.Int32
					sink := funcSink(func(e *subscription.Event) error {
						if string(e.View.Type) == "Bad" {
							attempts.Add(1)
							return &subscription.Failure{Fault: subscription.FaultEvent, RetryAfter: requested}
						}
						delivered.Add(1)
						return nil
					})
					expect := func(want int32) {
						t.Helper()
						<-time.After(time.Minute)
						if attempts.Load() != 1 || delivered.Load() != want {
							t.Fatalf("got %d attempts and %d deliveries, want 1 and %d", attempts.Load(), delivered.Load(), want)
						}
					}
					log.Add("orders", "a", "Bad", 1)
					log.Add("orders", "a", "Paid", 1)
					log.Add("other", "b", "Paid", 1)
					_, stop := startWithSettings(t, ordersPipeline(Pipeline{Sink: sink}), set, log)
					defer stop()
					expect(0)
					log.Remove(3)
					expect(0)
					if c.expires {
						log.Trim(2)
					} else {
						log.Remove(1)
					}
					expect(1)
				})
			})
		}
	}
}
