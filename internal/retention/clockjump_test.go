package retention

import (
	"encoding/json"
	"fmt"
	"math"
	"testing"
	"time"
)

const day = 24 * time.Hour

// fakeClock drives a clockTracker with a wall clock and a monotonic clock.
type fakeClock struct {
	clockTracker
	wall, monotonic time.Time
}

func newFakeClock() *fakeClock {
	w := &fakeClock{wall: noon, monotonic: noon}
	w.observe(w.wall, w.monotonic)
	return w
}

// run advances time, observing the clock every five minutes.
func (w *fakeClock) run(d time.Duration) {
	for ; d > 0; d -= 5 * time.Minute {
		step := min(d, 5*time.Minute)
		w.wall, w.monotonic = w.wall.Add(step), w.monotonic.Add(step)
		w.observe(w.wall, w.monotonic)
	}
}

// jump changes only the wall clock.
func (w *fakeClock) jump(d time.Duration) {
	w.wall = w.wall.Add(d)
	w.observe(w.wall, w.monotonic)
}

// downtime simulates downtime. The next leader knows only the last checkpoint.
func (w *fakeClock) downtime(t *testing.T, d time.Duration) {
	t.Helper()
	data, err := json.Marshal(w.checkpoint)
	if err != nil {
		t.Fatal(err)
	}
	if w.clockTracker = (clockTracker{}); w.decode(data) != nil {
		t.Fatalf("cannot decode checkpoint %s", data)
	}
	w.wall = w.wall.Add(d)
	w.observe(w.wall, w.monotonic)
}

// TestClockJumps checks that a jump delays deletion by its size, and is distrusted for that long, up to a day.
func TestClockJumps(t *testing.T) {
	for _, c := range []struct {
		jump, after, ahead time.Duration
	}{
		{30 * time.Second, 0, 0},
		{2 * time.Hour, 0, 2 * time.Hour},
		{2 * time.Hour, time.Hour, 2 * time.Hour},
		{2 * time.Hour, 2 * time.Hour, 0},
		{-2 * time.Hour, time.Hour, 2 * time.Hour},
		{-2 * time.Hour, 2 * time.Hour, 0},
		{365 * day, 23 * time.Hour, 365 * day},
		{365 * day, day, 0},
	} {
		w := newFakeClock()
		w.jump(c.jump)
		w.run(c.after)
		if got := w.maxAhead(); got != c.ahead || w.JumpedAt.IsZero() != (got == 0) {
			t.Errorf("%s after a jump of %s the clock may be ahead by %s, want %s", c.after, c.jump, got, c.ahead)
		}
	}
	w := newFakeClock()
	w.jump(365 * day)
	w.run(time.Hour)
	w.jump(10 * time.Minute)
	if w.run(time.Hour); w.maxAhead() != 365*day || !w.trustedAt().Equal(w.wall.Add(22*time.Hour)) {
		t.Errorf("after a small jump, the one-year jump is trusted at %s, ahead by %s", w.trustedAt(), w.maxAhead())
	}
}

// TestExpiryWithDailyDowntime runs a node for nine hours a day. Events must still expire, less than two nights late.
func TestExpiryWithDailyDowntime(t *testing.T) {
	w := newFakeClock()
	for range 30 {
		w.run(9 * time.Hour)
		if w.maxAhead() > 15*time.Hour {
			t.Fatalf("in the evening, deletion is delayed by %s", w.maxAhead())
		}
		if w.downtime(t, 15*time.Hour); w.maxAhead() > 30*time.Hour {
			t.Fatalf("in the morning, deletion is delayed by %s", w.maxAhead())
		}
	}
	if w.run(day); w.maxAhead() != 0 {
		t.Errorf("after a day, deletion is delayed by %s", w.maxAhead())
	}
}

// TestManyJumps checks that the checkpoint stays small and that no jump is trusted early.
func TestManyJumps(t *testing.T) {
	w := newFakeClock()
	for range 1000 {
		w.jump(100 * day)
		w.jump(-time.Hour)
	}
	if len(w.Jumps) > maxJumps || w.maxAhead() < 270*365*day {
		t.Errorf("%d jumps are recorded, totaling %s", len(w.Jumps), w.maxAhead())
	}
	if w.run(day); w.maxAhead() != 0 {
		t.Errorf("after a day the clock may still be ahead by %s", w.maxAhead())
	}
}

// TestOldCheckpointFormat reads checkpoints that record the time of a jump but not its size. A day must pass before the
// clock is trusted.
func TestOldCheckpointFormat(t *testing.T) {
	for hours, ahead := range map[int]time.Duration{1: math.MaxInt64, 23: math.MaxInt64, 24: 0, 2400: 0} {
		at := noon.Add(time.Duration(hours) * time.Hour)
		k := clockTracker{}
		if err := k.decode(fmt.Appendf(nil, `{"time":%q,"doubt":%q}`, at.Format(time.RFC3339), noon.Format(time.RFC3339))); err != nil {
			t.Fatal(err)
		}
		if k.observe(at.Add(time.Minute), at); k.maxAhead() != ahead {
			t.Errorf("%d hours later the clock may be ahead by %s", hours, k.maxAhead())
		}
	}
}
