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
func (c *Core) deferralTime() time.Time {
	w := &c.window
	if c.mode.IsTransactional() || c.mode.IsStrict() || c.settings.Concurrency == 1 || len(w.items) == 0 || len(c.deliveries.skipping) > 0 {
		return time.Time{}
	}
	first, full := w.items[0], w.outOfMemory || !c.HasRoom()
	var delays bool
	switch {
	case c.health.sinkDown:
		// The cause may be a run of bad events, and the streams that could show this cannot be read.
		delays = full && !c.health.retryFailingAt.IsZero() && first.stream.failing
	case len(c.deliveries.inFlight) < c.health.concurrency:
		// The sink has spare capacity, but further events cannot be read, or a retry waits for the position.
		delays = full || c.retries.awaited > c.checkpoint.Position.Offset
	default:
		// The sink is saturated, and the stream takes more than its share.
		size := c.settings.WindowEvents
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
func (c *Core) deferStreams() (some bool) {
	for {
		if at := c.deferralTime(); at.IsZero() || at.After(c.now) {
			return some
		}
		it := c.window.items[0]
		if countHolds(&c.checkpoint, subscription.Hold.Deferred) >= maxDeferred || !canHold(&c.checkpoint, it.stream.key) {
			return some
		}
		v := &it.event.View
		c.checkpoint.Holds[it.stream.key] = subscription.Hold{Revision: v.Revision, Offset: v.Offset, Recorded: v.Recorded, RetryAt: c.now.UnixMilli(), Newest: v.Revision}
		it.stream.held, c.window.outOfMemory, some = true, false, true
		c.retries.scheduleRetry(c.now)
		c.writes.changed(c.now)
		c.advancePosition()
	}
}

// passHeld records that the position has passed an event of a held stream, which leaves it to the replay.
func (c *Core) passHeld(it *item) {
	s := it.stream
	s.passed = it.offset()
	if h := c.checkpoint.Holds[s.key]; h.Deferred() {
		h.Newest = it.event.View.Revision
		c.checkpoint.Holds[s.key] = h
	}
}

// addDeferred includes a deferred stream in the status. The reported position stays before its pending events.
func (s *Status) addDeferred(h subscription.Hold) {
	s.Position.Offset = min(s.Position.Offset, h.Offset-1)
	s.Pending += max(h.Newest+1, h.Revision) - h.Revision
	s.Oldest = subscription.Earliest(s.Oldest, time.Unix(0, h.Recorded))
}
