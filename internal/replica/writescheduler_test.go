package replica

import (
	"testing"
	"testing/synctest"
	"time"
)

// All groups of a node tick at the same times, regardless of when they start.
func TestTicksAreAligned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		scheduler, period := NewWriteScheduler(), 50*time.Millisecond
		if d := (*WriteScheduler)(nil).UntilNextTick(period); d != period {
			t.Errorf("a group alone ticks after %v", d)
		}
		<-time.After(120 * time.Millisecond)
		if d := scheduler.UntilNextTick(period); d != 30*time.Millisecond {
			t.Errorf("the next tick is in %v, want 30ms", d)
		}
		<-time.After(30 * time.Millisecond)
		if d := scheduler.UntilNextTick(period); d != period {
			t.Errorf("at a tick the next is in %v, want %v", d, period)
		}
		other := NewWriteScheduler()
		if other.SetPhase(period / 3); other.UntilNextTick(period) != period-period/3 {
			t.Errorf("the next tick of another node is in %v", other.UntilNextTick(period))
		}
	})
}

// Concurrent writes are limited to the number of turns, unless a group has waited too long. Shared reports concurrent
// writes for a while.
func TestWriteSchedulerLimitsConcurrency(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		scheduler := NewWriteScheduler()
		n := cap(scheduler.slots)
		scheduler.release(scheduler.acquire())
		if scheduler.Shared() {
			t.Error("one group alone shares the disk")
		}
		for range n {
			if !scheduler.acquire() {
				t.Fatal("a free turn was not granted")
			}
		}
		if !scheduler.Shared() {
			t.Error("concurrent writes were not reported as shared")
		}
		startedAt := time.Now()
		late := scheduler.acquire()
		if elapsed := time.Since(startedAt); late || elapsed != maxSlotWait {
			t.Errorf("turn %v after %v, want none after %v", late, elapsed, maxSlotWait)
		}
		scheduler.release(late)
		time.AfterFunc(maxSlotWait/2, func() { scheduler.release(true) })
		if !scheduler.acquire() {
			t.Error("a released turn was not granted")
		}
		for range n {
			scheduler.release(true)
		}
		<-time.After(sharedDiskWindow)
		if scheduler.Shared() {
			t.Error("the disk still counts as shared after all writes ended")
		}
	})
}
