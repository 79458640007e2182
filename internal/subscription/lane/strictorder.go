package lane

import (
	"fmt"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/errs/wiretext"
	"github.com/gesta-db/gesta/internal/subscription"
)

// In strict order, the first remaining event is part of every delivery, so other streams cannot attribute its failure.
// The error policy counts the sink's rejections instead, and never drops an event for a failure that may be an outage.

// oldestReplay returns the replay with the next event in strict order. behind is set if the position has passed events
// of a stream that is not parked, as after a change to strict order. The window then waits for the replays, and oldest
// is nil until all of them have been read.
func (q *retries) oldestReplay() (oldest *replay, behind bool) {
	if !q.mode.IsStrict() {
		return nil, false
	}
	unread := 0
	for p, h := range q.progress.Holds {
		if p.EventRevision == 0 && !h.Parked() && h.Offset <= q.progress.Position.Offset {
			unread++
		}
	}
	for _, r := range q.replays {
		if r.key.EventRevision != 0 || len(r.queue) == 0 {
			continue
		}
		if unread--; oldest == nil || r.queue[0].offset() < oldest.queue[0].offset() {
			oldest = r
		}
	}
	if unread > 0 {
		return nil, true
	}
	return oldest, oldest != nil
}

// pickFirst selects the first incomplete events of the window, up to one that is left to a replay. It omits parked
// streams. A transaction or a commit consists of one unit.
func (sch *scheduler) pickFirst() (picked []*item) {
	byUnit, bytes := sch.mode.IsTransactional() || sch.mode.whole, 0
	for _, it := range sch.window.items {
		if it.state == itemDone || it.stream.held && sch.progress.Holds[it.stream.key].Parked() {
			continue
		}
		bytes += len(it.event.Recorded)
		full := len(picked) >= sch.health.batchSize || bytes > sch.settings.BatchBytes
		if it.stream.held || len(picked) > 0 && (byUnit && it.unit != picked[0].unit || !byUnit && full) {
			break
		}
		picked = append(picked, it)
	}
	return picked
}

// handleStrictFailure handles a rejected event in strict order. The lane retries it until the error policy applies.
func (fh *failureHandler) handleStrictFailure(d *Delivery, f *subscription.Failure) {
	if d.isLate() {
		fh.deadLetters.parkFailedReplay(d, f)
		return
	}
	h := fh.health
	h.attempts++
	if h.attempts == 1 {
		h.failingSince = fh.now
	}
	if h.attempts >= fh.settings.Attempts && fh.now.Sub(h.failingSince) >= fh.settings.MinRetryDuration && !fh.waitsForSink(f) &&
		fh.applyErrorPolicyStrict(d.items[0], f) {
		return
	}
	wait := fh.settings.retryDelay(h.attempts)
	if fh.settings.RetryInterval == 0 {
		wait = min(wait, MaxBackoff)
	}
	h.backoffUntil = fh.now.Add(max(wait, f.RetryAfter))
	if it := d.items[0]; h.delay.offset != it.offset() {
		h.delay = strictDelay{event: it.key(), offset: it.offset()}
	}
	h.delay.until = h.backoffUntil
}

// strictDelay is the newest retry delay in strict order, where a failing event has no hold.
type strictDelay struct {
	event  subscription.HoldKey
	offset uint64
	until  time.Time
	// erased is set once the event's removal has ended a delay. Further failures are those of the rest of its commit.
	erased bool
}

// awaitsRetry reports whether the lane's backoff is the retry delay of h.delay.event.
func (h *health) awaitsRetry(now time.Time) bool {
	return !h.delay.erased && h.delay.until.After(now) && h.delay.until.Equal(h.backoffUntil)
}

// waitsForSink reports whether a failure in strict order is exempt from an error policy that would drop the event.
func (fh *failureHandler) waitsForSink(f *subscription.Failure) bool {
	drops := fh.settings.OnError == SkipEvent || fh.settings.OnError == ParkEvent
	return fh.mode.IsStrict() && drops && (f.MayBeOutage || f.TimedOut || f.Lost || f.Code == subscription.CodeNoResponse)
}

// applyErrorPolicyStrict applies the error policy to an event whose attempts are exhausted. It reports whether the lane
// continues past the event.
func (fh *failureHandler) applyErrorPolicyStrict(it *item, f *subscription.Failure) bool {
	switch fh.settings.OnError {
	case SkipEvent:
		fh.counts.PolicySkips++
		fh.deadLetters.skipFirst(it)
		return true
	case ParkEvent:
		return fh.parkSingle(it, f)
	case StopAll:
		fh.health.stop(fmt.Sprintf("revision %d of %s failed (attempts: %d): %s%s", it.event.View.Revision, it.stream.key, fh.health.attempts, f, ResumeHint))
	}
	return false
}

// parkSingle parks one event, so that an operator can inspect and replay it, and continues past it. If
// the mode keeps units whole, it parks the whole commit, with one hold on its last event.
func (fh *failureHandler) parkSingle(first *item, f *subscription.Failure) bool {
	parked := fh.progress.withRestOfCommit(first)
	it := parked[len(parked)-1]
	at := it.key()
	if !canHold(&fh.progress.Checkpoint, at) {
		fh.backOffAtHoldLimit(f)
		return false
	}
	hold := subscription.Hold{
		Revision: at.EventRevision, Offset: it.offset(), Recorded: it.event.View.Recorded,
		Attempts: max(fh.health.attempts-1, 0), Since: fh.health.failingSince.UnixMilli(), // before the last attempt
	}
	if fh.mode.whole {
		hold.FirstOffset = first.offset()
	}
	hold.Deletion = slices.ContainsFunc(parked, func(it *item) bool { return it.event.Removes() })
	fh.retries.recordHoldFailure(at, hold, it.event, f)
	fh.deadLetters.unparkIfDeleted(at)
	fh.counts.Parked++
	fh.writes.required = true // store the hold before delivering later events
	for _, it := range parked {
		fh.deadLetters.passItem(it)
	}
	return true
}

// withRestOfCommit returns an event and, if the mode keeps units whole, the later events of its commit.
func (pr *progress) withRestOfCommit(it *item) []*item {
	if i := slices.Index(pr.window.items, it); pr.mode.whole && i >= 0 {
		return pr.window.pickUnit(i)
	}
	return []*item{it}
}

// isLate reports whether d replays an individually parked event.
func (d *Delivery) isLate() bool { return d.replay != nil && d.replay.key.EventRevision != 0 }

// ParkFailing moves the failing event or commit of a lane with strict order to the dead-letter queue, regardless of its
// remaining attempts.
func (c *Core) ParkFailing(now time.Time) error {
	if c.now = now; c.stored.needsResume() {
		return errNeedsResume
	}
	failing := c.failures.failingItems()
	switch {
	case !c.mode.IsStrict() || c.settings.OnError != ParkEvent:
		return errs.New(errs.Invalid, "parking a failing event requires `order: strict` and `on_error: park_event`").With("field", "park")
	case len(failing) == 0:
		return errs.New(errs.NotFound, "no failing event to park; see `gesta subscriptions describe`")
	case failing[0].state == itemInFlight:
		return errs.New(errs.Busy, "the failing event is being retried; repeat the request when that attempt has ended")
	case !c.failures.parkSingle(failing[0], &subscription.Failure{Reason: wiretext.ParkedByOperator}):
		return errs.New(errs.Rejected, "the dead-letter queue is full; replay or skip some of its events")
	}
	c.health.resume()
	return nil
}
