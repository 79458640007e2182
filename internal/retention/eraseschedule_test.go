package retention

import (
	"fmt"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/test/testkit"
)

const erasePeriod = 7 * 24 * time.Hour

// scheduledFixture returns a shard whose streams have left the deduplication window, on a Friday.
func scheduledFixture(t *testing.T, streams int) *fixture {
	x := newFixture(t)
	x.w.EraseEvery = erasePeriod
	for i := range streams {
		x.put("a", fmt.Sprint(i), "x", 10, nil)
	}
	x.round(48 * time.Hour)
	return x
}

func (x *fixture) scheduleErasure(stream int) event.Erasure {
	return x.mustErase(eraseRequest{Topic: "a", Key: fmt.Sprint(stream), Erase: true})
}

// erasingRemoval returns the removal that has the files rewritten for a hidden stream, or 0.
func (x *fixture) erasingRemoval(stream int) uint64 {
	x.t.Helper()
	e, _, err := x.w.erasure(x.t.Context(), fmt.Sprint("a/", stream))
	if err != nil || !e.Removed {
		x.t.Fatalf("got %+v, %v; want hidden events", e, err)
	}
	return e.Removal
}

func (x *fixture) restartShard() {
	if err := x.s.Close(); err != nil {
		x.t.Fatal(err)
	}
	x.open()
}

func TestScheduledErasuresShareOneRewrite(t *testing.T) {
	monday := time.Date(2026, 5, 11, 0, 0, 0, 0, time.UTC)
	for _, size := range []int{3, 30} {
		x := scheduledFixture(t, size)
		for i := range size {
			due := x.scheduleErasure(i).Due
			x.round(time.Hour)
			if removal := x.erasingRemoval(i); !due.Equal(monday) || removal != 0 {
				t.Fatalf("due at %s with removal %d, want %s and none", due, removal, monday)
			}
		}
		x.w.EraseEvery = 4 * erasePeriod // a promised deadline does not move
		x.scheduleErasure(0)
		x.round(monday.Sub(x.clock.Now()))
		for i := range size {
			if got := x.erasingRemoval(i); got == 0 || got != x.erasingRemoval(0) {
				t.Fatalf("stream %d has removal %d, want that of all others", i, got)
			}
		}
	}
}

func TestScheduledErasureSurvivesARestart(t *testing.T) {
	x := scheduledFixture(t, 30)
	x.scheduleErasure(0)
	x.mustErase(eraseRequest{Topic: "a", Key: "0", Erase: true, Now: true})
	x.round(time.Second)
	testkit.Eventually(t, "the immediate rewrite", func() bool { return x.s.Segments()[0].Generation > 0 })
	x.scheduleErasure(1)
	x.round(time.Second)
	x.restartShard()
	if _, erases := x.s.PendingRemovals(); erases {
		t.Error("the restart has made a rewrite due, want it to wait for the schedule")
	}
	x.round(erasePeriod)
	if x.erasingRemoval(1) == 0 {
		t.Error("the erasure is pending, want it complete")
	}
}

func TestScheduledErasuresDoNotStopTheCheckpoint(t *testing.T) {
	x := scheduledFixture(t, 2)
	complete := x.scheduleErasure(0)
	x.clock.Advance(erasePeriod)
	pending := x.scheduleErasure(1)
	x.round(time.Second)
	x.restartShard()
	x.round(time.Second)
	if e := x.w.eraseJob; e.checkpoint <= complete.Offset || len(e.pending) != 1 || e.pending[pending.Name()] == nil {
		t.Errorf("resumed at %d with %v, want only the pending erasure", e.checkpoint, e.pending)
	}
}

func TestScheduledErasuresLeaveRoom(t *testing.T) {
	x := scheduledFixture(t, 1)
	one := x.scheduleErasure(0)
	for _, c := range []struct{ pending, due int }{{maxScheduled - 1, 0}, {maxScheduled, maxScheduled}} {
		for i := range c.pending {
			x.w.eraseJob.pending[fmt.Sprint(i)] = &one
		}
		if _, erase := x.w.eraseJob.due(); len(erase) != c.due {
			t.Errorf("%d of %d erasures are due, want %d", len(erase), c.pending, c.due)
		}
	}
	x.w.EraseEvery = 0
	if _, erase := x.w.eraseJob.due(); len(erase) > 0 {
		t.Errorf("without a schedule, %d erasures are due early", len(erase))
	}
}
