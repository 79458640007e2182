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
func (c *Core) unparkDeleted(stream subscription.HoldKey) {
	maps.DeleteFunc(c.retries.notes, func(p subscription.HoldKey, _ failureNote) bool { return p.Stream() == stream })
	for p, h := range c.checkpoint.Holds {
		if p.Stream() == stream && h.Parked() && !h.Refused {
			h.Attempts, h.Since, h.RetryAt = 0, 0, c.now.Add(removalDelay).UnixMilli()
			c.checkpoint.Holds[p] = h
			c.retries.scheduleRetry(c.now.Add(removalDelay))
			c.writes.changed(c.now)
			c.health.redactLast()
		}
	}
}

// unparkIfDeleted calls unparkDeleted for a hold that has just been parked, if its stream's tombstone was read first.
// It does so once per tombstone, so that an event that still exists is not retried indefinitely.
func (c *Core) unparkIfDeleted(p subscription.HoldKey) {
	if s := c.window.streams[p.Stream()]; s != nil && s.deleted > c.checkpoint.Holds[p].Offset {
		s.deleted = 0
		c.unparkDeleted(s.key)
	}
}

// redactLast discards the sink's message for the last failure, because it may quote deleted data.
func (h *health) redactLast() {
	if h.lastFailure != nil {
		kept := *h.lastFailure
		kept.Message, h.lastFailure = "", &kept
	}
}
