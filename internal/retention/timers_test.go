package retention

import (
	"fmt"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/action/timers"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/shard"
)

func TestTrimSparesRecentCopiesOfTimers(t *testing.T) {
	p := &logState{}
	for last := uint64(100); last <= 500; last += 100 {
		p.segments = append(p.segments, segmentInfo{SegmentStats: shard.SegmentStats{FirstOffset: last - 99, LastOffset: last}})
	}
	for _, c := range []struct {
		copies timerCopies
		want   int
	}{
		{timerCopies{}, 4},
		{timerCopies{from: 201, count: 150}, 4},
		{timerCopies{from: 201, count: 151}, 2},
		{timerCopies{from: 200, count: 300}, 1},
		{timerCopies{from: 1, count: 500}, 0},
	} {
		plan := trimPlan{segments: 4}
		if c.copies.limit(p, &plan); plan.segments != c.want {
			t.Errorf("%+v: trims %d segments, want %d", c.copies, plan.segments, c.want)
		}
	}
}

func TestReleaseOfTombstonesResumes(t *testing.T) {
	const kind = "order"
	x := newFixture(t)
	expectTimers := func(sender action.Entity, want int) {
		t.Helper()
		got := 0
		err := timers.OfSender(t.Context(), x.s, x.s, sender, func(page []*timers.Timer) error {
			got += len(page)
			return nil
		})
		if err != nil || got != want {
			t.Errorf("%s has %d pending timers, %v; want %d", sender.Key, got, err, want)
		}
	}
	rules := map[string]Policy{kind: {Newest: true}}
	x.w.Rules = rules
	for _, key := range []string{"first", "second"} {
		sender := action.Entity{Kind: kind, Key: key}
		x.put(kind, key, "placed", 1, nil)
		a := action.Action{ID: key, From: sender, To: sender, Revision: 1, Due: 1, Command: "Expire"}
		x.append(event.NewSystem(event.Timers, a.TimerKey(), event.Expect{}, a.SetEvent(), nil))
		for i := range 260 { // a sender with so many streams is listed from its set events
			x.put(event.Timers, fmt.Sprint(action.Prefix(sender), i), "ended", 0, nil)
		}
		x.append(event.NewSystem(kind, key, event.Expect{}, &event.Event{ID: "deleted", Type: event.Tombstone}, nil))
		for i := range 50 {
			x.put(kind, "other", fmt.Sprint(key, i), 2000, nil)
		}
		expectTimers(sender, 1)
		x.round(time.Hour)
		x.round(smallCompactDelay)
		expectTimers(sender, 0)
		want := x.w.releasedUpTo[kind]

		x.restartShard()
		x.w.Rules = rules
		x.round(0)
		if got := x.w.releasedUpTo[kind]; got != want || got == 0 {
			t.Errorf("resumed after offset %d, want %d", got, want)
		}
	}
}
