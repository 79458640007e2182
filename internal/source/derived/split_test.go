package derived

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/test/testkit"
)

// splitEvent derives the results of one event with n items. Evaluating data.text.size() takes about 4,000 steps.
func splitEvent(ctx context.Context, t *testing.T, expressions string, n int, has func(_, key string) bool) (results, error) {
	log := newMemLog(1)
	log.topic("orders", 1)
	w := derive(t, log, "topic: made\nevents: {topic: orders, split: data.items, "+expressions+"}\n", 0, 1)
	w.env.OwnsStream = has
	w.mustOpen()
	data := `{"items": [` + strings.Repeat("1,", n-1) + `2], "text": "` + strings.Repeat("x", 1<<20) + `"}`
	e := eventwire.AppendEvent(nil, &eventwire.Event{ID: "e", Type: "OrderPlaced", Data: []byte(data)})
	recorded := eventwire.AppendRecorded(nil, e, 1, 1, []byte("orders"), []byte("a"), 5)
	var v eventwire.View
	if err := eventwire.ViewRecorded(recorded, &v); err != nil {
		t.Fatal(err)
	}
	return w.connector.(*connector).mapping.derive(ctx, recorded, &v, "id")
}

func anyKey(_, _ string) bool { return true }

func TestItemsShareTheStepLimit(t *testing.T) {
	testkit.Slow(t, "processes inputs at the limits")
	for n, wantRefusals := range map[int]bool{100: false, 700: true} {
		r, err := splitEvent(t.Context(), t, `where: "data.text.size() < 0"`, n, anyKey)
		if err != nil || (r.refused.events > 0) != wantRefusals {
			t.Errorf("%d items: %d refusals, error %v", n, r.refused.events, err)
		}
	}
}

// A worker that does not own the event's key must report every item of its own that exceeds the limit.
func TestItemsBeyondTheStepLimitAreNotDropped(t *testing.T) {
	testkit.Slow(t, "processes inputs at the limits")
	const n = 700
	r, err := splitEvent(t.Context(), t, `key: "string(item + 1.0)", data: "data.text.size()"`, n,
		func(_, key string) bool { return key != "a" })
	if err != nil || len(r.events) != n || r.refused.events == 0 {
		t.Errorf("got %d results with %d refusals, error %v", len(r.events), r.refused.events, err)
	}
}

func TestSplitStopsWhenCancelled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	seen := 0
	_, err := splitEvent(ctx, t, "data: item", 10, func(_, _ string) bool {
		seen++
		cancel()
		return true
	})
	if !errors.Is(err, context.Canceled) || seen != 1 {
		t.Errorf("processed %d items, error %v", seen, err)
	}
}
