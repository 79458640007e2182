package maintain

import (
	"sync"
	"time"
)

const (
	// busyStateLatency is how long a state should take for busyPeriod after an append, and idleStateLatency at other times.
	busyStateLatency = 3 * time.Millisecond
	idleStateLatency = 25 * time.Millisecond
	busyPeriod       = time.Second
)

// stateLatency implements statebatch.Window.Latency. Appends indicate that commands are running. A node without a replica
// is not notified of them, so it assumes that they are.
func (r *runner) stateLatency() time.Duration {
	r.appends.Lock()
	defer r.appends.Unlock()
	now := time.Now()
	grown := r.o.Feed.Grown(r.shard) // each append replaces it
	if grown == nil || (r.appends.grown != nil && grown != r.appends.grown) {
		r.appends.busyUntil = now.Add(busyPeriod)
	}
	r.appends.grown = grown
	if now.Before(r.appends.busyUntil) {
		return busyStateLatency
	}
	return idleStateLatency
}

// appendWatch is the state of stateLatency.
type appendWatch struct {
	sync.Mutex
	grown     <-chan struct{} // the last result of Feed.Grown
	busyUntil time.Time
}
