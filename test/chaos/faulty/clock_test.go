package main

import (
	"testing"
	"time"
)

// TestShiftWallKeepsMonotonicTime verifies the assumptions about the layout of time.Time.
func TestShiftWallKeepsMonotonicTime(t *testing.T) {
	for _, by := range []time.Duration{0, 1, -1, time.Hour, -10 * time.Minute, 999_999_999, -999_999_999, 1500 * time.Millisecond, -365 * 24 * time.Hour} {
		now := time.Now()
		got := shiftWall(now, by)
		if d := got.Sub(now); d != 0 {
			t.Errorf("by %v: %v passed", by, d)
		}
		if d := got.Round(0).Sub(now.Round(0)); d != by {
			t.Errorf("by %v: the date is moved by %v", by, d)
		}
	}
}

func TestClockOffsetAndDrift(t *testing.T) {
	w := &skewedClock{}
	ahead := func() time.Duration { return time.Duration(w.Now().UnixNano() - time.Now().UnixNano()) }
	near := func(want time.Duration) {
		t.Helper()
		if got := ahead(); (got - want).Abs() > time.Second {
			t.Errorf("ahead by %v, not %v", got, want)
		}
	}
	near(0)
	w.set(time.Hour)
	near(time.Hour)
	w.set(-10 * time.Minute)
	near(-10 * time.Minute)
	w.drift(1e9) // one second per nanosecond
	if first := ahead(); ahead() <= first {
		t.Error("the clock does not drift")
	}
	w.set(0)
	near(0)
}
