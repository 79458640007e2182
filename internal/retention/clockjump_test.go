package retention

import (
	"encoding/json"
	"fmt"
	"math"
	"testing"
	"time"
)

const day = 24 * time.Hour

// watch is a timekeeper with a clock, and with the machine's own count.
type watch struct {
	clockTracker
	shown, counted time.Time
}

func newWatch() *watch {
	w := &watch{shown: noon, counted: noon}
	w.observe(w.shown, w.counted)
	return w
}

// run lets time pass, with a look every five minutes.
func (w *watch) run(d time.Duration) {
	for ; d > 0; d -= 5 * time.Minute {
		step := min(d, 5*time.Minute)
		w.shown, w.counted = w.shown.Add(step), w.counted.Add(step)
		w.observe(w.shown, w.counted)
	}
}

// jump sets the clock otherwise.
func (w *watch) jump(d time.Duration) {
	w.shown = w.shown.Add(d)
	w.observe(w.shown, w.counted)
}

// off has the node off for a time: another leader knows the last note.
func (w *watch) off(t *testing.T, d time.Duration) {
	t.Helper()
	data, err := json.Marshal(w.checkpoint)
	if err != nil {
		t.Fatal(err)
	}
	if w.clockTracker = (clockTracker{}); w.decode(data) != nil {
		t.Fatalf("%s is no note", data)
	}
	w.shown = w.shown.Add(d)
	w.observe(w.shown, w.counted)
}

// TestClocks distrusts a clock by as much as it has jumped, for as long, and for a day at most.
func TestClocks(t *testing.T) {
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
		w := newWatch()
		w.jump(c.jump)
		w.run(c.after)
		if got := w.maxAhead(); got != c.ahead || w.Doubt.IsZero() != (got == 0) {
			t.Errorf("%s after a jump of %s the clock may be ahead by %s, want %s", c.after, c.jump, got, c.ahead)
		}
	}
	w := newWatch()
	w.jump(365 * day)
	w.run(time.Hour)
	w.jump(10 * time.Minute)
	if w.run(time.Hour); w.maxAhead() != 365*day || !w.trustedAt().Equal(w.shown.Add(22*time.Hour)) {
		t.Errorf("behind a small jump a wrong year is trusted at %s, ahead by %s", w.trustedAt(), w.maxAhead())
	}
}

// TestOffAtNight has a node run for nine hours a day: ages go on counting, less than two nights late.
func TestOffAtNight(t *testing.T) {
	w := newWatch()
	for range 30 {
		w.run(9 * time.Hour)
		if w.maxAhead() > 15*time.Hour {
			t.Fatalf("in the evening events go %s late", w.maxAhead())
		}
		if w.off(t, 15*time.Hour); w.maxAhead() > 30*time.Hour {
			t.Fatalf("in the morning events go %s late", w.maxAhead())
		}
	}
	if w.run(day); w.maxAhead() != 0 {
		t.Errorf("after a day events go %s late", w.maxAhead())
	}
}

// TestManyJumps keeps a note small, and forgets no jump before its time.
func TestManyJumps(t *testing.T) {
	w := newWatch()
	for range 1000 {
		w.jump(100 * day)
		w.jump(-time.Hour)
	}
	if len(w.Doubts) > maxJumps || w.maxAhead() < 270*365*day {
		t.Errorf("%d jumps are noted, of %s", len(w.Doubts), w.maxAhead())
	}
	if w.run(day); w.maxAhead() != 0 {
		t.Errorf("after a day the clock may still be ahead by %s", w.maxAhead())
	}
}

// TestNotesOfOlderVersions has those read that say when the clock has jumped, and not by how much: a day must pass.
func TestNotesOfOlderVersions(t *testing.T) {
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
