package replica

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/test/testkit"
)

// All groups of a node tick at the same times, regardless of when they start.
func TestTicksAreAligned(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		turns, period := NewWriteScheduler(), 50*time.Millisecond
		if d := (*WriteScheduler)(nil).Until(period); d != period {
			t.Errorf("a group alone ticks after %v", d)
		}
		<-time.After(120 * time.Millisecond)
		if d := turns.Until(period); d != 30*time.Millisecond {
			t.Errorf("the next tick is in %v, want 30ms", d)
		}
		<-time.After(30 * time.Millisecond)
		if d := turns.Until(period); d != period {
			t.Errorf("at a tick the next is in %v, want %v", d, period)
		}
		other := NewWriteScheduler()
		if other.Shift(period / 3); other.Until(period) != period-period/3 {
			t.Errorf("the next tick of another node is in %v", other.Until(period))
		}
	})
}

// Concurrent writes are limited to the number of turns, unless a group has waited too long. Shared reports concurrent
// writes for a while.
func TestTurns(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		turns := NewWriteScheduler()
		n := cap(turns.slots)
		turns.release(turns.acquire())
		if turns.Shared() {
			t.Error("one group alone shares the disk")
		}
		for range n {
			if !turns.acquire() {
				t.Fatal("a free turn was not granted")
			}
		}
		if !turns.Shared() {
			t.Error("concurrent writes were not reported as shared")
		}
		began := time.Now()
		late := turns.acquire()
		if took := time.Since(began); late || took != turnWait {
			t.Errorf("turn %v after %v, want none after %v", late, took, turnWait)
		}
		turns.release(late)
		time.AfterFunc(turnWait/2, func() { turns.release(true) })
		if !turns.acquire() {
			t.Error("a released turn was not granted")
		}
		for range n {
			turns.release(true)
		}
		<-time.After(sharedFor)
		if turns.Shared() {
			t.Error("the disk still counts as shared after all writes ended")
		}
	})
}
