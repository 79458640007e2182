package node

import (
	"net/http/httptest"
	"strings"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

func TestSourceMetrics(t *testing.T) {
	m := newMetrics()
	m.sourceMetrics(func(string) []*gestav1.SourceStatus {
		return []*gestav1.SourceStatus{
			{Source: "all-orders", Shard: 1, State: "running", LagSeconds: 2, Events: 3},
			{Source: "all-orders", Shard: 2, State: "running", LagSeconds: 1, Events: 4},
			{Source: "shop", Shard: 1, State: "stopped", LagBytes: 5, HeldBytes: 6, Refused: 7},
		}
	})
	page := httptest.NewRecorder()
	m.handler().ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
	for _, want := range []string{
		`gesta_source_lag_seconds{source="all-orders"} 2`,
		`gesta_source_events_total{source="all-orders"} 7`,
		`gesta_source_state{source="all-orders",state="running"} 2`,
		`gesta_source_lag_bytes{source="shop"} 5`,
		`gesta_source_held_bytes{source="shop"} 6`,
		`gesta_source_refused_total{source="shop"} 7`,
		`gesta_source_state{source="shop",state="stopped"} 1`,
		`gesta_source_events_total{source="(other)"} 0`,
	} {
		if !strings.Contains(page.Body.String(), want) {
			t.Errorf("missing %s in\n%s", want, page.Body)
		}
	}
}
