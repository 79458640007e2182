package retention

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestParkedStreamHoldsLaterEvents parks a stream at an event whose hold has expired. The stream's later events are
// held until their own holds expire.
func TestParkedStreamHoldsLaterEvents(t *testing.T) {
	for _, alone := range []bool{false, true} {
		r := newTrimFixture(t)
		r.append("beats", 1000)
		r.clock.Advance(50 * time.Minute)
		r.append("beats", 1000)
		r.settle()
		r.clock.Advance(20 * time.Minute)
		r.policies["beats"] = Policy{Events: 100, ForcedAt: noon.Add(365 * day)}
		r.readers = []LaggingReader{{
			Kind: "subscription", Name: "slow", Hold: time.Hour, Reads: func(string) bool { return true }, Position: 2000,
			Parked: []ParkedEvent{{Offset: 1, Recorded: noon.UnixNano(), Topic: "beats", Key: "0", EventOnly: alone}},
		}}
		r.round()
		if n := r.events("beats"); n == 2000 || alone != (n < 950) {
			t.Errorf("%d events are left; single parked event = %v", n, alone)
		}
	}
}

// TestNewSubscriptionBlocksSelectedEvents creates a subscription after superseded events were selected but before they
// are removed.
func TestNewSubscriptionBlocksSelectedEvents(t *testing.T) {
	x := supersededBeats(t)
	x.readers = []LaggingReader{{Kind: "subscription", Name: "new", Hold: 7 * day, Since: x.clock.Now(), Reads: func(string) bool { return true }}}
	for range 3 {
		x.round(30 * time.Hour)
	}
	if got := x.revisions("beats", "a"); len(got) != 100 {
		t.Fatalf("%d events are left for a new subscription", len(got))
	}
	x.readers = nil
	for range 3 {
		x.round(48 * time.Hour)
	}
	if got := x.revisions("beats", "a"); len(got) > 50 {
		t.Errorf("%d events are left without a lagging reader", len(got))
	}
}

// TestLaggingReaderBlocksCompaction checks that a reader blocks compaction and appears in the status. After its hold
// expires, the loss is logged once, however many removals follow, and again only if the reader has caught up in
// between.
func TestLaggingReaderBlocksCompaction(t *testing.T) {
	testkit.Slow(t, "writes and rewrites many segments")
	x, log := newFixture(t), &bytes.Buffer{}
	x.w.Logger = slog.New(slog.NewTextHandler(log, nil))
	x.w.Rules["beats"] = Policy{Newest: true, After: time.Hour, ForcedAt: x.clock.Now().Add(365 * day)}
	x.readers = []LaggingReader{{Kind: "subscription", Name: "slow", Hold: day, Reads: func(topic string) bool { return topic == "beats" }}}
	startedAt := x.clock.Now()
	write := func(from int) {
		for i := range 100 {
			x.put("beats", "a", fmt.Sprint(from+i), 800, nil)
		}
	}
	write(0)
	x.round(2 * time.Hour)
	s := x.w.parent.Status()[0]
	if len(s.Blockers) != 1 || s.Topics["beats"] != "held back by subscription slow" {
		t.Fatalf("status = %+v", s)
	}
	h := s.Blockers[0]
	if h.Name != "slow" || h.CompactedTopic != "beats" || h.Since.Before(startedAt) || !h.Until.Equal(h.Since.Add(day)) {
		t.Errorf("holder = %+v", h)
	}
	late := x.readers[0]
	ahead := late // another lane of the same subscription
	ahead.Position = 1 << 40
	for i, c := range []struct {
		readers []LaggingReader
		want    int
	}{{[]LaggingReader{late, ahead}, 1}, {[]LaggingReader{late, ahead}, 1}, {[]LaggingReader{late}, 1}, {nil, 1}, {[]LaggingReader{late}, 2}} {
		x.readers = c.readers
		for range 3 {
			x.round(day)
		}
		if got := x.revisions("beats", "a"); len(got) > 50 {
			t.Fatalf("%d events are left after the hold expired", len(got))
		}
		if n := strings.Count(log.String(), `reader="subscription slow"`); n != c.want {
			t.Fatalf("got %d warnings about the reader, want %d:\n%s", n, c.want, log)
		}
		write(1000 * (i + 1))
	}
}

// TestPolicyRemovedDuringTrim withdraws a policy while cursors are being carried forward for a trim. The events must
// stay.
func TestPolicyRemovedDuringTrim(t *testing.T) {
	x := newFixture(t)
	x.put(event.Cursors, "x/1", "1", 10, &event.State{Version: 1, Payload: event.Payload{Type: "cursor", Data: []byte("{}")}})
	for i := range 200 {
		x.put("beats", "a", fmt.Sprint(i), 800, nil)
	}
	changed, carried := make(chan struct{}), 0
	x.w.changed = changed
	x.w.Refresh = func(context.Context) error { return nil }
	x.w.IsOrphanedCursor = func(string) bool { return false }
	x.w.CarryCursor = func(context.Context, Log, string) error {
		if carried++; carried == 1 {
			close(changed)
		}
		return nil
	}
	x.w.Rules["beats"] = Policy{Events: 10, ForcedAt: x.clock.Now().Add(365 * day)}
	x.round(2 * time.Minute)
	if got := x.revisions("beats", "a"); len(got) != 200 || carried == 0 {
		t.Errorf("%d events are left, after %d cursors", len(got), carried)
	}
}
