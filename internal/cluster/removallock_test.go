package cluster

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/clock"
)

// A removal lock freezes only its own group, and expires if the removal never happens.
func TestRemovalLockExpires(t *testing.T) {
	now := clock.NewManual(time.Unix(1000, 0))
	o := &Options{Clock: now}
	mm := memberManager{o: o, roster: newRoster(t, o), removalLocks: map[uint32]removalLock{1: {id: 2, at: now.Now()}}}
	now.Advance(removalLockTimeout)
	if own, other := mm.isRemovalLocked(1), mm.isRemovalLocked(2); !own || other {
		t.Errorf("at the timeout, groups 1 and 2 are locked: %t, %t; want true, false", own, other)
	}
	now.Advance(time.Nanosecond)
	if mm.isRemovalLocked(1) {
		t.Error("group 1 is still locked after the timeout")
	}
}
