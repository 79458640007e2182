package source

import (
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/resource"
)

// nearLimitConnector cannot open a feed, and its upstream system retains almost too much.
type nearLimitConnector struct{ Connector }

func (nearLimitConnector) Open(context.Context, Checkpoint) (Feed, error) {
	return nil, &StopError{Message: "no table"}
}
func (nearLimitConnector) MeasureRetention(context.Context, Checkpoint) error { return nil }
func (nearLimitConnector) RetainedBytes() uint64                              { return 7 }
func (nearLimitConnector) RetentionWarnings() []string                        { return []string{"near the limit"} }

func TestRetentionWarningWithoutFeed(t *testing.T) {
	for name, c := range map[string]struct {
		source resource.Resource
		want   []health.Code
		bytes  uint64
	}{
		"stopped":  {resource.Resource{}, []health.Code{health.SourceStopped, health.SourceWarning}, 7},
		"paused":   {resource.Resource{Paused: true}, []health.Code{health.SourcePaused, health.SourceWarning}, 7},
		"restored": {resource.Resource{Paused: true, AutoPaused: true}, []health.Code{health.SourcePaused}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				spec := `{"topic":"orders","postgres":{"url":"postgres://db/shop","outbox":"outbox","wal_limit":"1GiB"}}`
				all := []resource.Resource{{
					Kind: resource.KindSource, Name: "shop", ID: "shop_1", Shard: 1,
					Paused: c.source.Paused, AutoPaused: c.source.AutoPaused,
					Versions: []resource.Version{{Change: 1, Spec: json.RawMessage(spec)}},
				}}
				open := func(Environment, *resource.Source) (Connector, error) { return nearLimitConnector{}, nil }
				lim := limits.Default()
				m := NewSources(Options{
					Resources: func(string) ([]resource.Resource, uint64, <-chan struct{}) { return all, 1, nil },
					Factories: map[string]Factory{"postgres": open}, Limits: &lim, Logger: slog.New(slog.DiscardHandler),
					Health: health.NewRegistry(clock.System(), time.Minute),
				})
				go m.Lead(t.Context(), 1, &panicInjector{})
				<-time.After(2 * pausedPollInterval)
				var got []health.Code
				for _, p := range m.HealthCheck()() {
					got = append(got, p.Code)
				}
				if status := m.Status("shop")[0]; !slices.Equal(got, c.want) || status.GetHeldBytes() != c.bytes {
					t.Errorf("problems %v, want %v; status: %v", got, c.want, status)
				}
			})
		})
	}
}
