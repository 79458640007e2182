package retention

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/test/testkit"
)

// actionReader returns the reader of a kind's actions, which has delivered those up to an offset except the held ones.
func actionReader(position uint64, held ...ParkedEvent) []LaggingReader {
	return []LaggingReader{{
		Kind: "subscription", Name: "@actions.payment", Actions: true, Hold: time.Hour, Position: position, Parked: held,
		Reads: func(topic string) bool { return topic == event.Outbox },
	}}
}

// outboxEvent returns the commit of an action of one pair.
func outboxEvent(id int) *event.Commit {
	return event.NewSystem(event.Outbox, "pair", event.Expect{}, &event.Event{ID: fmt.Sprint(id), Type: "payment"}, nil)
}

func TestTrimKeepsPendingActions(t *testing.T) {
	testkit.Slow(t, "writes and rewrites many segments")
	for _, parked := range []bool{false, true} {
		r := newTrimFixture(t)
		r.append("beats", 1000)
		o, err := r.f.Log.Append(t.Context(), outboxEvent(1))
		if err != nil {
			t.Fatal(err)
		}
		r.append("beats", 1000)
		if r.readers = actionReader(o.Position.Offset - 1); parked {
			r.readers = actionReader(5000, ParkedEvent{Offset: o.Position.Offset, Topic: event.Outbox, Key: "pair"})
		}
		r.policies["beats"] = Policy{Events: 100, ForcedAt: noon.Add(1000 * day)}
		var s Status
		for range 4 {
			r.settle()
			r.clock.Advance(100 * day)
			s = r.round()
		}
		if cut := r.s.TrimPoint().Offset; cut < 2 || cut > o.Position.Offset || r.events("beats") > 700 {
			t.Fatalf("parked = %v: the log starts at offset %d and has %d events; the action is at offset %d", parked, cut, r.events("beats"), o.Position.Offset)
		}
		if len(s.Blockers) != 1 || s.Blockers[0].Name != "@actions.payment" || !s.Blockers[0].Until.IsZero() || s.Blockers[0].Bytes == 0 {
			t.Errorf("parked = %v: the status is %+v", parked, s)
		}
	}
}

// makeRemovalWorthwhile appends enough superseded events for the compactor to remove its selection.
func (x *fixture) makeRemovalWorthwhile() {
	for i := range 250 {
		x.put("beats", "a", fmt.Sprint(x.clock.Now().Unix(), i), 800, nil)
	}
	x.w.Rules["beats"] = Policy{Newest: true, ForcedAt: x.clock.Now().Add(time.Second)}
}

func TestCompactionKeepsPendingAndRecentActions(t *testing.T) {
	testkit.Slow(t, "writes and rewrites many segments")
	x := newFixture(t)
	for i := range 3 {
		x.append(outboxEvent(i))
	}
	for _, c := range []struct {
		name    string
		readers []LaggingReader
		step    time.Duration
		want    []uint64
	}{
		{"recent", nil, time.Hour, []uint64{1, 2, 3}},
		{"undelivered", actionReader(0), 30 * day, []uint64{1, 2, 3}},
		{"parked", actionReader(1<<40, ParkedEvent{Offset: 1, Topic: event.Outbox, Key: "pair"}), 30 * day, []uint64{1, 2, 3}},
		{"delivered", nil, time.Hour, []uint64{3}},
	} {
		x.readers = c.readers
		x.makeRemovalWorthwhile()
		for range 4 {
			x.round(c.step)
		}
		if got := x.revisions(event.Outbox, "pair"); !slices.Equal(got, c.want) {
			t.Fatalf("%s: the actions %v remain, want %v", c.name, got, c.want)
		}
	}
}

// The retry of a command is recognized after compaction has deleted its timer, and even if it is decided differently.
func TestCommandIDOutlivesItsActions(t *testing.T) {
	testkit.Slow(t, "writes and rewrites many segments")
	x := newFixture(t)
	timer := func(id string) *event.Commit {
		return event.NewSystem(event.Timers, "t", event.Expect{}, &event.Event{ID: id, Type: "set", Data: make([]byte, 3000)}, nil)
	}
	decision := func(actions ...*event.Commit) *event.Commit {
		c := event.NewSystem("order", "o", event.Expect{}, &event.Event{ID: "e", Type: "Placed"}, nil)
		c.CommandID, c.Request, c.Reply = []byte("c"), &[32]byte{1}, &event.Payload{Data: []byte("reply")}
		for _, a := range actions {
			c.With(a)
		}
		return c
	}
	x.append(decision(timer("1")))
	x.append(timer("2"))
	x.makeRemovalWorthwhile()
	for range 4 {
		x.round(time.Hour)
	}
	testkit.Eventually(t, "the first segment is rewritten", func() bool {
		x.round(time.Second)
		stats, err := x.s.SegmentStats()
		return err == nil && stats[0].Generation > 0
	})
	if got := x.revisions(event.Timers, "t"); !slices.Equal(got, []uint64{2}) {
		t.Fatalf("the timer events %v remain", got)
	}
	for _, retry := range []*event.Commit{decision(), decision(timer("1")), decision(timer("3"), outboxEvent(1))} {
		o, err := x.w.Log.Append(t.Context(), retry)
		if err != nil || !o.Duplicate || o.Reply == nil || len(o.Streams) != len(retry.Streams) || o.Position.Offset != o.Streams[0].LastOffset {
			t.Errorf("a retry with %d streams has the outcome %+v, %v", len(retry.Streams), o, err)
		}
	}
}
