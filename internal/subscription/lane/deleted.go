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
			h.Attempts, h.Since, h.RetryAt = 0, 0, dl.now.Add(removalDelay).UnixMilli()
			dl.progress.Holds[p] = h
			dl.retries.scheduleRetry(dl.now.Add(removalDelay))
			dl.writes.changed(dl.now)
			dl.health.redactLast()
		}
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
