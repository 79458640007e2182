package lane

import (
	"fmt"

	"github.com/gesta-db/gesta/internal/subscription"
)

// deadLetters parks and skips events, for the error policy or an operator. It maintains the checkpoint's parked holds.
type deadLetters struct {
	*shared
	window     *window
	deliveries *deliveries
	writes     *writeScheduler
	health     *health
	progress   *progress
	retries    *retries
}

// park stores a hold without a retry time, so that it waits for an operator.
func (dl *deadLetters) park(p subscription.HoldKey, h subscription.Hold) {
	dl.progress.makeFinal()
	dl.retries.endReplay(p)
	h.RetryAt, h.WasParked = 0, dl.mode.guarded
	dl.progress.Holds[p] = h
	dl.counts.Parked++
	dl.writes.changed(dl.now)
	dl.unparkIfDeleted(p)
}

// parkFailedReplay parks an event whose replay failed. Other events do not wait for it.
func (dl *deadLetters) parkFailedReplay(d *Delivery, f *subscription.Failure) {
	dl.progress.makeFinal()
	p := d.replay.key
	h := dl.progress.Holds[p]
	h.RetryAt = 0
	dl.retries.endReplay(p)
	dl.retries.recordHoldFailure(p, h, d.items[0].event, f)
	dl.unparkIfDeleted(p)
}

// skipBuffered skips an event of the window. If it is in flight, that attempt is ended first.
func (dl *deadLetters) skipBuffered(it *item) {
	if d := dl.deliveries.sendingAlone(it); d != nil {
		dl.deliveries.cancel(d)
	} else {
		dl.skipFirst(it)
	}
}

// skipFirst skips the first event of a failed delivery. If the mode keeps units whole, it skips the whole unit.
func (dl *deadLetters) skipFirst(it *item) {
	for _, it := range dl.progress.withRestOfCommit(it) {
		dl.recordSkip(it.key(), it.event.Removes())
		dl.passItem(it)
	}
}

// skipHeld skips the event that a hold blocks, and cancels its retry.
func (dl *deadLetters) skipHeld(p subscription.HoldKey) {
	for _, d := range dl.deliveries.inFlight {
		if d.replay != nil && d.replay.key == p {
			dl.deliveries.cancel(d)
		}
	}
	h := dl.progress.Holds[p]
	dl.recordSkip(p.Event(h.Revision), h.Deletion)
	dl.retries.passHeldEvent(p)
}

// recordSkip counts a skipped event. It records a tombstone for erasure receipts, and keeps the replay of an earlier
// dead letter from applying the event after all; see collectNewer.
func (dl *deadLetters) recordSkip(event subscription.HoldKey, deletion bool) {
	dl.progress.makeFinal()
	dl.counts.Skipped++
	if deletion {
		dl.progress.SkippedDeletion = dl.now.UnixMilli()
	}
	for p, h := range dl.progress.Holds {
		if dl.retries.reappliesNewer(p) && p.Stream() == event.Stream() && p.EventRevision < event.EventRevision && len(h.Skipped) < maxReasonBytes {
			h.Skipped += fmt.Sprint(event.EventRevision, ",")
			dl.progress.Holds[p] = h
		}
	}
}

// passItem completes an event without delivering it.
func (dl *deadLetters) passItem(it *item) {
	if it.state = itemDone; it.unit == 0 { // it comes from a replay
		dl.retries.passHeldEvent(it.stream.key)
	}
	if !dl.mode.IsTransactional() { // for a TxSink, Reached counts only committed events
		dl.progress.Reached = max(dl.progress.Reached, it.offset())
	}
	dl.health.attempts = 0
	dl.writes.changed(dl.now)
	dl.progress.advancePosition()
}
