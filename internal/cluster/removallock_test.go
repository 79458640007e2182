package cluster

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/peer"
)

// A removal lock freezes only its own group, and expires if the removal never happens.
func TestRemovalLockExpires(t *testing.T) {
	now := clock.NewManual(time.Unix(1000, 0))
	o := &Options{Clock: now}
	mm := memberManager{o: o, roster: newRoster(t, o), removalLocks: map[removalLockKey]removalLock{{group: 1}: {id: 2, at: now.Now()}}}
	now.Advance(removalLockTimeout)
	if own, other := isFrozen(&mm, 1), isFrozen(&mm, 2); !own || other {
		t.Errorf("at the timeout, groups 1 and 2 are locked: %t, %t; want true, false", own, other)
	}
	now.Advance(time.Nanosecond)
	if isFrozen(&mm, 1) {
		t.Error("group 1 is still locked after the timeout")
	}
}

// A rejected removal must not release the lock of an earlier removal that this node has not applied yet.
func TestReleaseKeepsOtherRemovalLocks(t *testing.T) {
	lock := removalLock{id: 2, at: time.Unix(1000, 0)}
	o := &Options{Clock: clock.NewManual(lock.at)}
	mm := memberManager{o: o, roster: newRoster(t, o), removalLocks: map[removalLockKey]removalLock{{1, 0}: lock, {1, 7}: lock, {2, 7}: lock}}
	var mux peer.Mux
	methodRemovalLock.Handle(&mux, mm.handleRemovalLock)
	for _, step := range []struct {
		request string
		locked  [2]bool // groups 1 and 2
	}{
		{`{"group":1,"replica":0,"attempt":7}`, [2]bool{true, true}},
		{`{"group":1,"replica":0}`, [2]bool{false, true}}, // as earlier versions send it
		{`{"group":2,"replica":0,"attempt":7}`, [2]bool{false, false}},
	} {
		if _, err := mux.Serve(t.Context(), "cluster.spare", []byte(step.request)); err != nil {
			t.Fatal(err)
		}
		if got := [2]bool{isFrozen(&mm, 1), isFrozen(&mm, 2)}; got != step.locked {
			t.Errorf("after %s, locked = %v, want %v", step.request, got, step.locked)
		}
	}
}

// The release of a lock goes to the current leader, so a former leader still has the lock when it is elected again.
func TestPendingHandovers(t *testing.T) {
	now := time.Unix(1000, 0)
	handover := func(id, term uint64) removalLock { return removalLock{id: id, at: now, handOver: true, term: term} }
	for name, c := range map[string]struct {
		locks     []removalLock
		frozen    bool
		departing uint64
	}{
		"current term":        {[]removalLock{handover(2, 5)}, false, 2},
		"earlier term":        {[]removalLock{handover(2, 3)}, false, 0},
		"repeated":            {[]removalLock{handover(2, 5), handover(2, 5)}, false, 2},
		"two replicas":        {[]removalLock{handover(2, 5), handover(3, 5)}, true, 0},
		"an approved removal": {[]removalLock{handover(2, 5), {id: 3, at: now, term: 3}}, true, 0},
	} {
		o := &Options{Clock: clock.NewManual(now)}
		mm := memberManager{o: o, roster: newRoster(t, o), removalLocks: map[removalLockKey]removalLock{}}
		for attempt, lock := range c.locks {
			mm.removalLocks[removalLockKey{1, uint64(attempt)}] = lock
		}
		frozen, departing := mm.pendingRemoval(1, 5)
		if frozen != c.frozen || (!frozen && departing != c.departing) {
			t.Errorf("%s: got %t and replica %d, want %t and %d", name, frozen, departing, c.frozen, c.departing)
		}
	}
}

func isFrozen(mm *memberManager, group uint32) bool {
	frozen, _ := mm.pendingRemoval(group, 1)
	return frozen
}
