package view

import "time"

const (
	// minStateWindow is the number of states that any runner may request at once, and maxStateWindow is the limit for a build.
	minStateWindow = 4
	maxStateWindow = 256
	// maxWindowEvents limits the events of the states that are requested at once, beyond minStateWindow of them. The
	// latency of short streams does not predict that of long ones.
	maxWindowEvents = 4096
	// busyStateLatency is how long a state should take for busyPeriod after an append, and idleStateLatency at other times.
	busyStateLatency = 3 * time.Millisecond
	idleStateLatency = 25 * time.Millisecond
	busyPeriod       = time.Second
)

// stateWindow limits the states that a runner requests at once. Concurrent requests reach a handler in one message, which
// costs more than several folds. But a command cannot overtake the folds that a handler has already received, so the window
// grows only while states arrive quickly. It is not safe for concurrent use.
type stateWindow struct {
	extra     int    // the size in addition to minStateWindow
	streams   int    // in flight
	events    uint64 // the most that those may fold
	busyUntil time.Time
}

// acquire reports whether there is room for a stream's states up to a revision, and if so takes it until release.
func (w *stateWindow) acquire(revision uint64) bool {
	events := w.events + min(revision, maxWindowEvents)
	hasRoom := w.streams < minStateWindow+w.extra && events <= maxWindowEvents
	if !hasRoom && w.streams >= minStateWindow {
		return false
	}
	w.streams++
	w.events = events
	return true
}

func (w *stateWindow) release(revision uint64) {
	w.streams--
	w.events -= min(revision, maxWindowEvents)
}

// observe adjusts the size to the latency of a state.
func (w *stateWindow) observe(took time.Duration, now time.Time) {
	target := idleStateLatency
	if now.Before(w.busyUntil) {
		target = busyStateLatency
	}
	if took > target {
		w.extra = max(w.extra-1, 0)
	} else {
		w.extra = min(w.extra+1, maxStateWindow-minStateWindow)
	}
}

// adjustWindow adapts the window of a build to the latency of a state. Appends indicate that commands are running. A node
// without a replica is not notified of them, so it assumes that they are.
func (r *runner) adjustWindow(took time.Duration) {
	now := time.Now()
	grown := r.o.Feed.Grown(r.shard) // each append replaces it
	if grown == nil || (r.grown != nil && grown != r.grown) {
		r.window.busyUntil = now.Add(busyPeriod)
	}
	r.grown = grown
	r.window.observe(took, now)
}
