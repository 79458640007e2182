package runner

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// TestSharedMemoryBudget checks that lanes with unavailable sinks stay within the node's memory budget and do not block
// a healthy lane.
func TestSharedMemoryBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lanes, total = 50, 2 << 20
		d, log, well := &fakeResources{}, subscriptiontest.NewMemLog(), &subscriptiontest.RejectingSink{}
		all := []resource.Resource{subscriptionResource("well", 1, false, subscriptiontest.WebhookSpec)}
		for i := range lanes {
			all = append(all, subscriptionResource(fmt.Sprint("away-", i), 1, false, strings.Replace(subscriptiontest.WebhookSpec, "mail.", "away.", 1)))
		}
		d.set(all...)
		m := NewSubscriptions(Options{
			Resources: d.list, Logger: slog.New(slog.DiscardHandler), Memory: total,
			Factories: map[string]subscription.Factory{"http": func(s *resource.Subscription) (subscription.OpenedSink, error) {
				if strings.Contains(s.To.HTTP.URL.Value, "away") {
					return subscription.OpenedSink{Sink: &subscriptiontest.RejectingSink{RejectKey: "*", Failure: &subscription.Failure{Fault: subscription.FaultSink}}}, nil
				}
				return subscription.OpenedSink{Sink: well}, nil
			}},
			ShardState: func(uint32) (uint64, bool) { return 0, false },
		})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go m.Lead(ctx, 1, log)
		for range 10 {
			log.Add("orders", strings.Repeat("k", 1000), "Paid", 200)
			<-time.After(time.Minute)
			// each lane may exceed it by an event, and some by a batch
			if held := m.memory.used.Load(); held > total+total/4 {
				t.Fatalf("%d lanes hold %d bytes; the budget is %d", lanes, held, total)
			}
		}
		if well.Total() != 2000 {
			t.Errorf("the healthy sink got %d events", well.Total())
		}
		cancel()
		synctest.Wait()
		if held, lanes := m.memory.used.Load(), m.memory.lanes.Load(); held != 0 || lanes != 0 {
			t.Errorf("after shutdown, %d lanes hold %d bytes", lanes, held)
		}
	})
}
