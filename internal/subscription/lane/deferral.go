package lane

import (
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

// The window cannot move past its first incomplete event, so one busy or slow stream could keep a lane from reading the
// events of all others. The lane therefore defers such a stream: it gives it a hold that is due immediately, and a
// replay delivers its backlog. This is not a failure. The status does not list the hold, and counts its events as lag.

const (
	// deferAfter is how long the first event of the window waits before its stream may be deferred. A lane that turns
	// over its window faster defers nothing.
	deferAfter = time.Second
	// maxDeferred limits the deferred streams of a lane, which leaves the other replays for retries.
	maxDeferred = maxReplays / 2
)

// deferralTime returns when to defer the stream of the window's first event, or zero if it delays no other stream. It
// assumes that all possible deliveries have started.
func (sch *scheduler) deferralTime() time.Time {
	w := sch.window
	if sch.mode.IsTransactional() || sch.mode.IsStrict() || sch.settings.Concurrency == 1 || len(w.items) == 0 || len(sch.deliveries.skipping) > 0 {
		return time.Time{}
	}
	first, full := w.items[0], w.outOfMemory || !sch.hasRoom()
	var delays bool
	switch {
	case sch.health.sinkDown:
		// The cause may be a run of bad events, and the streams that could show this cannot be read.
		delays = full && !sch.health.retryFailingAt.IsZero() && first.stream.failing
	case len(sch.deliveries.inFlight) < sch.health.concurrency:
		// The sink has spare capacity, but further events cannot be read, or a retry waits for the position.
		delays = full || sch.retries.awaited > sch.progress.Position.Offset
	default:
		// The sink is saturated, and the stream takes more than its share.
		size := sch.settings.WindowEvents
		if full {
			size = len(w.items)
		}
		delays = first.stream.items > max(size/maxDeferred, 1)
	}
	if !delays {
		return time.Time{}
	}
	return time.UnixMilli(first.read).Add(deferAfter)
}

// deferStreams defers the streams at the start of the window that delay others, and reports whether there were any.
func (sch *scheduler) deferStreams() (some bool) {
	for {
		if at := sch.deferralTime(); at.IsZero() || at.After(sch.now) {
			return some
		}
		it := sch.window.items[0]
		if countHolds(&sch.progress.Checkpoint, subscription.Hold.Deferred) >= maxDeferred || !canHold(&sch.progress.Checkpoint, it.stream.key) {
			return some
		}
		v := &it.event.View
		sch.progress.Holds[it.stream.key] = subscription.Hold{Revision: v.Revision, Offset: v.Offset, Recorded: v.Recorded, RetryAt: sch.now.UnixMilli(), Newest: v.Revision}
		it.stream.held, sch.window.outOfMemory, some = true, false, true
		sch.retries.scheduleRetry(sch.now)
		sch.writes.changed(sch.now)
		sch.progress.advancePosition()
	}
}

// passHeld records that the position has passed an event of a held stream, which leaves it to the replay.
func (pr *progress) passHeld(it *item) {
	s := it.stream
	s.passed = it.offset()
	if h := pr.Holds[s.key]; h.Deferred() {
		h.Newest = it.event.View.Revision
		pr.Holds[s.key] = h
	}
}

// addDeferred includes a deferred stream in the status. The reported position stays before its pending events.
func (s *Status) addDeferred(h subscription.Hold) {
	s.Position.Offset = min(s.Position.Offset, h.Offset-1)
	s.Pending += max(h.Newest+1, h.Revision) - h.Revision
	s.Oldest = subscription.Earliest(s.Oldest, time.Unix(0, h.Recorded))
}
