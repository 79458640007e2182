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

// mergingTable is a KeyMerger whose keys always conflict.
type mergingTable struct{ *subscriptiontest.MemTable }

const mergeCause = "column id merges keys"

func (mergingTable) MergedKeys() string { return mergeCause }

func TestMergedKeysAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log := &fakeResources{}, subscriptiontest.NewMemLog()
		const spec = `{"topic": "orders", "to": {"postgres": {"url": "postgres://db", "table": "t"}}}`
		d.set(subscriptionResource("copy", 1, false, spec))
		open := func(*resource.Subscription) (subscription.OpenedSink, error) {
			return subscription.OpenedSink{TxSink: mergingTable{subscriptiontest.NewMemTable()}}, nil
		}
		var output strings.Builder
		m := NewSubscriptions(Options{
			Resources: d.list, Logger: slog.New(slog.NewTextHandler(&output, nil)),
			Factories:  map[string]subscription.Factory{"postgres": open},
			Health:     health.NewRegistry(clock.System(), time.Minute),
			ShardState: func(uint32) (uint64, bool) { return 1, false },
		})
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() { defer close(done); m.Lead(ctx, 1, log) }()
		for range 2 {
			log.Add("orders", "a", "Paid", 1)
			synctest.Wait()
		}
		if all := m.HealthCheck()(); len(all) != 1 || all[0].Code != health.SubscriptionKeysMerged {
			t.Errorf("got the problems %+v, want subscription_keys_merged", all)
		}
		cancel()
		<-done
		if n := strings.Count(output.String(), mergeCause); n != 1 {
			t.Errorf("the log has the cause %d times, want once:\n%s", n, &output)
		}
	})
}
