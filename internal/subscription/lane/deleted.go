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
	h.RetryAt = at.UnixMilli()
	dl.progress.Holds[p] = h
	dl.retries.scheduleRetry(at)
	dl.writes.changed(dl.now)
	dl.health.redactLast()
}

// HasHolds reports whether the checkpoint is loaded and has a hold.
func (c *Core) HasHolds() bool { return c.stored.load == ioDone && len(c.progress.Holds) > 0 }

// Erased records that an event has been erased. If a hold is still parked at it, the stream continues.
func (c *Core) Erased(now time.Time, p subscription.HoldKey, revision uint64) {
	c.now = now
	if h, ok := c.progress.Holds[p]; ok && h.Parked() && h.Revision == revision {
		delete(c.retries.notes, p.Event(revision))
		c.deadLetters.unpark(p, now)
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
