package lane

import (
	"maps"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

// removalDelay is the time after a tombstone within which the stream's events are deleted.
const removalDelay = 5 * time.Second

// unparkDeleted schedules a retry of the parked holds of a deleted stream. The failing events will be gone by then, and
// the sink must receive the tombstone.
func (dl *deadLetters) unparkDeleted(stream subscription.HoldKey) {
	maps.DeleteFunc(dl.retries.notes, func(p subscription.HoldKey, _ failureNote) bool { return p.Stream() == stream })
	for p, h := range dl.progress.Holds {
		if p.Stream() == stream && h.Parked() && !h.Refused {
			dl.unpark(p, dl.now.Add(removalDelay))
		}
	}
}

// unpark schedules a retry of a hold whose event is deleted.
func (dl *deadLetters) unpark(p subscription.HoldKey, at time.Time) {
	h := dl.progress.Holds[p]
	h.Attempts, h.Since = 0, 0
	h.Attributed = 0
	h.Requested = false
	h.RetryAt = at.UnixMilli()
	dl.progress.Holds[p] = h
	dl.retries.scheduleRetry(at)
	dl.writes.changed(dl.now)
	dl.health.redactLast()
}

// MayBeBlocked reports whether Blockers can have a result. It is cheap.
func (c *Core) MayBeBlocked(now time.Time) bool {
	return c.stored.load == ioDone && (len(c.progress.Holds) > 0 || c.health.awaitsRetry(now))
}

// Blockers returns the failed events that are parked, or whose retry is due after the given time.
func (c *Core) Blockers(at time.Time) map[subscription.HoldKey]subscription.Hold {
	all := map[subscription.HoldKey]subscription.Hold{}
	for p, h := range c.progress.Holds {
		if blocksAt(h, at) {
			all[p] = h
		}
	}
	if d := c.health.delay; c.health.awaitsRetry(at) {
		all[d.event] = subscription.Hold{Revision: d.event.EventRevision, Offset: d.offset, RetryAt: d.until.UnixMilli()}
	}
	return all
}

// blocksAt reports whether a hold is parked, or in the retry delay of a failed event.
func blocksAt(h subscription.Hold, at time.Time) bool {
	return h.Parked() || h.Since != 0 && h.RetryAt > at.UnixMilli()
}

// Erased records that the event of one of the Blockers has been removed. If it still blocks others, they continue.
func (c *Core) Erased(now time.Time, p subscription.HoldKey, blocker subscription.Hold) {
	c.now = now
	h, held := c.progress.Holds[p]
	unchanged := held && h.Revision == blocker.Revision && h.Parked() == blocker.Parked()
	if unchanged && blocksAt(h, now) {
		delete(c.retries.notes, p.Event(h.Revision))
		c.deadLetters.unpark(p, now)
	}
	if c.health.awaitsRetry(now) && c.health.delay.event == p {
		c.health.delay.erased = true
		c.health.backoffUntil = now
		c.health.redactLast()
	}
}

// unparkIfDeleted calls unparkDeleted for a hold that has just been parked, if its stream's tombstone was read first.
// It does so once per tombstone, so that an event that still exists is not retried indefinitely.
func (dl *deadLetters) unparkIfDeleted(p subscription.HoldKey) {
	if s := dl.window.streams[p.Stream()]; s != nil && s.deleted > dl.progress.Holds[p].Offset {
		s.deleted = 0
		dl.unparkDeleted(s.key)
	}
}

// redactLast discards the sink's message for the last failure, because it may quote deleted data.
func (h *health) redactLast() {
	if h.lastFailure != nil {
		kept := *h.lastFailure
		kept.Message, h.lastFailure = "", &kept
	}
}
