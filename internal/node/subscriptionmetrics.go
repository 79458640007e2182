package node

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/runner"
)

const (
	// maxLabeledSubscriptions limits how many subscriptions get their own label value. Each adds 14 series.
	maxLabeledSubscriptions = 200
	// summaryTimeout limits how long /metrics waits for subscription summaries. It is shorter than a scrape timeout.
	summaryTimeout = 3 * time.Second
)

// lagMetrics is the number of leading subscriptionDocs that measure lag. An unknown lag is never reported as 0.
const lagMetrics = 3

var bySubscription = []string{"subscription"}

// subscriptionDocs lists the subscription metrics in the order of subscriptionValues, followed by the state gauge.
var subscriptionDocs = []metricDoc{
	{Name: "gesta_subscription_lag_events", Labels: bySubscription,
		Help: "Events awaiting delivery (an upper bound for a long backlog), also reported while paused or failing. Absent if it is unknown."},
	{Name: "gesta_subscription_lag_seconds", Labels: bySubscription,
		Help: "Age of the oldest undelivered event, excluding parked and failing streams."},
	{Name: "gesta_subscription_undelivered_seconds", Labels: bySubscription,
		Help: "Age of the oldest undelivered event, including parked and failing streams; 0 if there is none."},
	{Name: "gesta_subscription_parked", Labels: bySubscription,
		Help: "Parked streams and events (dead letters) waiting to be replayed or skipped."},
	{Name: "gesta_subscription_delivered_total", Kind: "counter", Labels: bySubscription,
		Help: "Events delivered."},
	{Name: "gesta_subscription_attempts_total", Kind: "counter", Labels: bySubscription,
		Help: "Delivery attempts, each with one or more events."},
	{Name: "gesta_subscription_failures_total", Kind: "counter", Labels: bySubscription,
		Help: "Failed delivery attempts."},
	{Name: "gesta_subscription_skipped_total", Kind: "counter", Labels: bySubscription,
		Help: "Events skipped by an operator or by the on_error policy."},
	{Name: "gesta_subscription_unanswered_total", Kind: "counter", Labels: bySubscription,
		Help: "Events for which the filter expression could not be evaluated, for example because of a missing field. These events are not delivered."},
	{Name: "gesta_subscription_state", Labels: []string{"subscription", "state"},
		Help: "Number of the subscription's lanes in each state: running, starting, retrying, stopped, paused or ahead. A subscription has one or more lanes per shard."},
}

var subscriptionStates = []string{subscription.Running, subscription.Starting, subscription.Retrying, subscription.Stopped, subscription.Paused, subscription.Ahead}

// subscriptionValues returns a subscription's metric values in the order of subscriptionDocs.
func subscriptionValues(s *runner.Summary, now time.Time) []float64 {
	values := []float64{float64(s.Lag), age(s.Oldest, now), age(s.Undelivered, now), float64(s.Parked)}
	for _, n := range []uint64{s.Delivered, s.Attempts, s.Failures, s.Skipped, s.FilterErrors} {
		values = append(values, float64(n))
	}
	return values
}

func age(t, now time.Time) float64 {
	if t.IsZero() {
		return 0
	}
	return max(now.Sub(t).Seconds(), 0)
}

func (m *metrics) subscriptionMetrics(summaries func(ctx context.Context, limit int) []*runner.Summary) {
	m.group(subscriptionDocs, func(emit func(int, float64, ...string)) {
		ctx, cancel := context.WithTimeout(context.Background(), summaryTimeout)
		defer cancel()
		all := summaries(ctx, maxLabeledSubscriptions)
		now := time.Now()
		for _, s := range all {
			for i, v := range subscriptionValues(s, now) {
				if i >= lagMetrics || !s.LagUnknown || v > 0 {
					emit(i, v, s.Subscription)
				}
			}
			for _, state := range subscriptionStates {
				emit(len(subscriptionDocs)-1, float64(s.States[state]), s.Subscription, state)
			}
		}
	})
}

// sinkUsageDocs lists the sink resource metrics in the order in which sinkUsageMetrics emits them.
var sinkUsageDocs = []metricDoc{
	{Name: "gesta_postgres_connections",
		Help: "Open connections of PostgreSQL sinks. All shards share one small pool per address."},
	{Name: "gesta_mysql_connections",
		Help: "Open connections of MySQL and MariaDB sinks. All shards share one small pool per address."},
	{Name: "gesta_sqlite_bytes",
		Help: "Size in bytes of the SQLite sinks' database files, including their write-ahead logs."},
}

func (m *metrics) sinkUsageMetrics(usage func() SinkUsage) {
	m.group(sinkUsageDocs, func(emit func(int, float64, ...string)) {
		now := usage()
		emit(0, float64(now.Connections))
		emit(1, float64(now.MySQLConnections))
		emit(2, float64(now.FileBytes))
	})
}
