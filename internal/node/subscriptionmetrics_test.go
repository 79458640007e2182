package node

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/runner"
)

// TestSubscriptionMetrics checks that /metrics exports every subscription state, and ages instead of timestamps.
func TestSubscriptionMetrics(t *testing.T) {
	m := newMetrics()
	m.subscriptionMetrics(func(context.Context, int) []*runner.Summary {
		return []*runner.Summary{{Subscription: runner.OtherSubscriptions}, {
			Subscription: "mails", States: map[string]int{subscription.Stopped: 1, subscription.Running: 2}, Lag: 7, Parked: 3,
			Undelivered: time.Now().Add(-time.Hour), Delivered: 10, Attempts: 5, Failures: 4, Skipped: 2, FilterErrors: 6,
		}}
	})
	m.sinkUsageMetrics(func() SinkUsage { return SinkUsage{Connections: 3, MySQLConnections: 2, FileBytes: 4096} })
	page := httptest.NewRecorder()
	m.handler().ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
	for _, want := range []string{
		`gesta_subscription_lag_events{subscription="mails"} 7`,
		`gesta_subscription_lag_seconds{subscription="mails"} 0`,
		`gesta_subscription_undelivered_seconds{subscription="mails"} 3600`,
		`gesta_subscription_parked{subscription="mails"} 3`,
		"# TYPE gesta_subscription_delivered_total counter",
		`gesta_subscription_delivered_total{subscription="mails"} 10`,
		`gesta_subscription_attempts_total{subscription="mails"} 5`,
		`gesta_subscription_failures_total{subscription="mails"} 4`,
		`gesta_subscription_skipped_total{subscription="mails"} 2`,
		`gesta_subscription_unanswered_total{subscription="mails"} 6`,
		`gesta_subscription_state{state="stopped",subscription="mails"} 1`,
		`gesta_subscription_state{state="running",subscription="mails"} 2`,
		`gesta_subscription_state{state="paused",subscription="mails"} 0`,
		`gesta_subscription_parked{subscription="(other)"} 0`,
		"gesta_postgres_connections 3",
		"gesta_mysql_connections 2",
		"gesta_sqlite_bytes 4096",
	} {
		if !strings.Contains(page.Body.String(), want) {
			t.Errorf("missing %s", want)
		}
	}
}
