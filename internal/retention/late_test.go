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
)

// TestParkedStreamsHoldBackWhatFollows has a stream parked at an event whose time is over. What has come to the stream since waits for its own time.
func TestParkedStreamsHoldBackWhatFollows(t *testing.T) {
	for _, alone := range []bool{false, true} {
		r := newRig(t)
		r.append("beats", 1000)
		r.clock.Advance(50 * time.Minute)
		r.append("beats", 1000)
		r.settle()
		r.clock.Advance(20 * time.Minute)
		r.rules["beats"] = Rule{Events: 100, Said: noon.Add(365 * day)}
		r.readers = []Waiting{{
			Kind: "subscription", Name: "slow", Hold: time.Hour, Reads: func(string) bool { return true }, Position: 2000,
			Held: []Held{{Offset: 1, Recorded: noon.UnixNano(), Topic: "beats", Key: "0", Alone: alone}},
		}}
		r.round()
		if n := r.events("beats"); n == 2000 || alone != (n < 950) {
			t.Errorf("%d events are left, where only one is parked: %v", n, alone)
		}
	}
}

// TestNewerSubscriptionsKeepWhatWasFound declares a subscription when it is known already what others have replaced, and nothing is removed yet.
func TestNewerSubscriptionsKeepWhatWasFound(t *testing.T) {
	x := replacedBeats(t)
	x.readers = []Waiting{{Kind: "subscription", Name: "new", Hold: 7 * day, Since: x.clock.Now(), Reads: func(string) bool { return true }}}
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
		t.Errorf("%d events are left when nobody waits", len(got))
	}
}

// TestLateReadersOfReplacedEvents has a reader hold back what newer events have replaced, and the status name it. When its time is over, it is said once that events
// go which it has not had, however often more go, and again when it has caught up in between.
func TestLateReadersOfReplacedEvents(t *testing.T) {
	x, log := newLone(t), &bytes.Buffer{}
	x.w.Logger = slog.New(slog.NewTextHandler(log, nil))
	x.w.Rules["beats"] = Rule{Newest: true, After: time.Hour, Said: x.clock.Now().Add(365 * day)}
	x.readers = []Waiting{{Kind: "subscription", Name: "slow", Hold: day, Reads: func(topic string) bool { return topic == "beats" }}}
	began := x.clock.Now()
	write := func(from int) {
		for i := range 100 {
			x.put("beats", "a", fmt.Sprint(from+i), 800, nil)
		}
	}
	write(0)
	x.round(2 * time.Hour)
	s := x.w.parent.Status()[0]
	if len(s.Holders) != 1 || s.Topics["beats"] != "held back by subscription slow" {
		t.Fatalf("the status says %+v", s)
	}
	h := s.Holders[0]
	if h.Name != "slow" || h.Replaced != "beats" || h.Since.Before(began) || !h.Until.Equal(h.Since.Add(day)) {
		t.Errorf("the status names %+v", h)
	}
	late := x.readers[0]
	ahead := late // the same subscription in another lane
	ahead.Position = 1 << 40
	for i, c := range []struct {
		readers []Waiting
		want    int
	}{{[]Waiting{late, ahead}, 1}, {[]Waiting{late, ahead}, 1}, {[]Waiting{late}, 1}, {nil, 1}, {[]Waiting{late}, 2}} {
		x.readers = c.readers
		for range 3 {
			x.round(day)
		}
		if got := x.revisions("beats", "a"); len(got) > 50 {
			t.Fatalf("%d events are left when the time is over", len(got))
		}
		if n := strings.Count(log.String(), `reader="subscription slow"`); n != c.want {
			t.Fatalf("it is said %d times that the reader is late, want %d:\n%s", n, c.want, log)
		}
		write(1000 * (i + 1))
	}
}

// TestRuleWithdrawnMeanwhile withdraws a rule while cursors are written again so that events may go: they stay.
func TestRuleWithdrawnMeanwhile(t *testing.T) {
	x := newLone(t)
	x.put(event.Cursors, "x/1", "1", 10, &event.State{Version: 1, Payload: event.Payload{Type: "cursor", Data: []byte("{}")}})
	for i := range 200 {
		x.put("beats", "a", fmt.Sprint(i), 800, nil)
	}
	changed, carried := make(chan struct{}), 0
	x.w.changed = changed
	x.w.Refresh = func(context.Context) error { return nil }
	x.w.Forgets = func(string) bool { return false }
	x.w.Carry = func(context.Context, Log, string) error {
		if carried++; carried == 1 {
			close(changed)
		}
		return nil
	}
	x.w.Rules["beats"] = Rule{Events: 10, Said: x.clock.Now().Add(365 * day)}
	x.round(2 * time.Minute)
	if got := x.revisions("beats", "a"); len(got) != 200 || carried == 0 {
		t.Errorf("%d events are left, after %d cursors", len(got), carried)
	}
}
