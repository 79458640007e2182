package runner

import (
	"context"
	"errors"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/consumer"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// testGroup is a consumer group whose consumers are driven by the test.
type testGroup struct {
	*consumer.Groups
	t *testing.T
}

const testGroupID = "group_1"

func newTestGroup(t *testing.T) testGroup {
	g := testGroup{consumer.NewGroups(nil), t}
	g.SetExisting(map[string]bool{testGroupID: true})
	return g
}

// source returns the Pipeline of a lane that delivers the orders in log to the group.
func (g testGroup) source(log Log) Pipeline {
	return ordersPipeline(Pipeline{Sink: g.NewSink(testGroupID, existsIn(log))})
}

// take leases up to limit events without waiting.
func (g testGroup) take(limit int, lease time.Duration) []*gestav1.Delivery {
	ctx, cancel := context.WithCancel(g.t.Context())
	defer cancel()
	return g.NewConsumer(ctx, testGroupID, lease).Take(limit)
}

// respond acknowledges a delivery, or fails it if f is not nil. It reports whether the attempt was still in flight.
func (g testGroup) respond(d *gestav1.Delivery, f *subscription.Failure) bool {
	delay, err := g.Settle(g.t.Context(), testGroupID, []consumer.Verdict{{Attempt: d.GetAttempt(), Failure: f}})
	if err != nil {
		g.t.Fatal(err)
	}
	return len(delay) == 0
}

func TestOfferToGroupLeavesDeliveriesThatMayBlock(t *testing.T) {
	now := time.Now()
	for name, c := range map[string]struct {
		event   subscription.Event
		busy    bool
		offered int
	}{
		"fresh":            {subscription.Event{ReadAt: now.Add(time.Hour)}, false, 1},
		"throttled":        {subscription.Event{ReadAt: now.Add(time.Hour)}, true, 0},
		"failed migration": {subscription.Event{ReadAt: now.Add(time.Hour), MigrateErr: errors.New("test")}, false, 0},
		"possibly deleted": {subscription.Event{ReadAt: now.Add(-time.Hour)}, false, 0},
	} {
		group := newTestGroup(t)
		w := &worker{pipeline: Pipeline{Sink: group.NewSink(testGroupID, nil), busy: func() bool { return c.busy }}}
		left := w.offerToGroup(t.Context(), []*lane.Delivery{{Events: []subscription.Event{c.event}}})
		if offered := len(group.take(9, time.Minute)); offered != c.offered || len(left) != 1-c.offered {
			t.Errorf("%s: %d deliveries were offered and %d left, want %d offered", name, offered, len(left), c.offered)
		}
	}
}
