package runner

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/base/supervisor"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

func TestRotatedSecretReopensSink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var secret atomic.Value
		var opened atomic.Int32
		secret.Store("first")
		store := subscriptiontest.NewMemStore()
		subscriptiontest.ApplySubscription(store, "mails", `{"topic":"orders","to":{"http":{"url":"http://mail.example","headers":{"A":{"secret":"token"}}}}}`)
		m := NewSubscriptions(Options{
			Resources: store.Resources, Logger: slog.New(slog.DiscardHandler), ShardState: func(uint32) (uint64, bool) { return 0, false },
			Secrets: supervisor.NewSecrets(func(string) (string, error) { return secret.Load().(string), nil }),
			Factories: map[string]subscription.Factory{"http": func(*resource.Subscription) (subscription.OpenedSink, error) {
				opened.Add(1)
				return subscription.OpenedSink{Sink: &subscriptiontest.MemSink{}}, nil
			}},
		})
		done := make(chan struct{})
		go func() { defer close(done); m.Lead(t.Context(), 1, subscriptiontest.NewMemLog()) }()
		t.Cleanup(func() { <-done })
		for want := range int32(2) {
			<-time.After(time.Minute)
			if got := opened.Load(); got != want+1 {
				t.Fatalf("the sink was opened %d times, want %d", got, want+1)
			}
			secret.Store("second")
		}
	})
}
