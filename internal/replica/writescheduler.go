package replica

import (
	"runtime"
	"sync/atomic"
	"time"
)

const (
	// maxSlotWait is the longest that a group waits for its turn. A disk with slower fsyncs performs better with many
	// in parallel.
	maxSlotWait = time.Millisecond
	// sharedDiskWindow is how long the disk counts as shared after two groups wrote concurrently.
	sharedDiskWindow = 100 * time.Millisecond
)

// WriteScheduler limits the groups of a node that write concurrently to the number of processors. More would only
// compete for CPU, and a waiting group accumulates a larger batch. A nil *WriteScheduler imposes no limit.
type WriteScheduler struct {
	slots   chan struct{} // semaphore with one slot per concurrent writer
	epoch   time.Time     // start of the hour in which the node started; ticks are aligned to it
	phase   atomic.Int64  // see SetPhase
	storing atomic.Int32  // groups that are writing or waiting to
	shared  atomic.Int64  // time since epoch of the last concurrent write; 0 if none
}

// NewWriteScheduler returns the write scheduler for a node.
func NewWriteScheduler() *WriteScheduler {
	now := time.Now()
	return &WriteScheduler{slots: make(chan struct{}, max(2, runtime.GOMAXPROCS(0))), epoch: now.Add(-time.Duration(now.UnixNano() % int64(time.Hour)))}
}

// SetPhase makes this node tick earlier than the clock's period boundaries by the given duration. Nodes with different
// shifts and synchronized clocks never tick together. Otherwise two replicas could time out on the same tick and split
// the vote.
func (t *WriteScheduler) SetPhase(by time.Duration) { t.phase.Store(int64(by)) }

// Shared reports whether several groups have recently written concurrently.
func (t *WriteScheduler) Shared() bool {
	if t == nil {
		return false
	}
	at := t.shared.Load()
	return at != 0 && time.Since(t.epoch)-time.Duration(at) < sharedDiskWindow
}

// UntilNextTick returns the time until the next tick of the given period. All groups of a node tick together, so that
// their heartbeats share frames and the process wakes once. For a nil *WriteScheduler it returns period.
func (t *WriteScheduler) UntilNextTick(period time.Duration) time.Duration {
	if t == nil {
		return period
	}
	return period - (time.Since(t.epoch)+time.Duration(t.phase.Load()))%period
}

// acquire waits for a turn and reports whether it got a slot. The result must be passed to release.
func (t *WriteScheduler) acquire() (taken bool) {
	if t == nil {
		return false
	}
	if t.storing.Add(1) > 1 {
		t.shared.Store(int64(time.Since(t.epoch)) + 1)
	}
	select {
	case t.slots <- struct{}{}:
		return true
	default:
	}
	late := time.NewTimer(maxSlotWait)
	defer late.Stop()
	select {
	case t.slots <- struct{}{}:
		return true
	case <-late.C:
		return false
	}
}

// release ends a turn.
func (t *WriteScheduler) release(taken bool) {
	if t == nil {
		return
	}
	t.storing.Add(-1)
	if taken {
		<-t.slots
	}
}
