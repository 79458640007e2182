package source

import (
	"encoding/json"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/supervisor"
	"github.com/gesta-db/gesta/internal/resource"
)

func TestRotatedSecretRecreatesConnector(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var secret atomic.Value
		var created atomic.Int32
		secret.Store("first")
		b, lim := &panicInjector{}, limits.Default()
		m := NewSources(Options{
			Resources: func(string) ([]resource.Resource, uint64, <-chan struct{}) {
				spec := json.RawMessage(`{"topic":"shop","postgres":{"url":{"secret":"db"},"outbox":"outbox"}}`)
				return []resource.Resource{{Kind: resource.KindSource, Name: "shop", ID: "shop_1", Shard: 1,
					Versions: []resource.Version{{Change: 1, Spec: spec}}}}, 1, nil
			},
			Secrets: supervisor.NewSecrets(func(string) (string, error) { return secret.Load().(string), nil }),
			Factories: map[string]Factory{"postgres": func(Environment, *resource.Source) (Connector, error) {
				created.Add(1)
				return b, nil
			}},
			Topics: b, Limits: &lim, Logger: slog.New(slog.DiscardHandler),
		})
		done := make(chan struct{})
		go func() { defer close(done); m.Lead(t.Context(), 1, b) }()
		t.Cleanup(func() { <-done })
		for want := range int32(2) {
			<-time.After(time.Minute)
			if got := created.Load(); got != want+1 {
				t.Fatalf("the connector was created %d times, want %d", got, want+1)
			}
			secret.Store("second")
		}
	})
}
