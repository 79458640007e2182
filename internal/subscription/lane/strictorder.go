package lane

import (
	"fmt"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/subscription"
)

// In strict order, the first remaining event is part of every delivery, so other streams cannot attribute its failure.
// The error policy counts the sink's rejections instead.

// handleStrictFailure handles a rejected event in strict order. The lane retries it until the error policy applies.
func (c *Core) handleStrictFailure(d *Delivery, f *subscription.Failure) {
	if d.isLate() {
		c.parkFailedReplay(d, f)
		return
	}
	h := &c.health
	h.attempts++
	if h.attempts == 1 {
		h.failingSince = c.now
	}
	if h.attempts >= c.settings.Attempts && c.now.Sub(h.failingSince) >= c.settings.MinRetryDuration && c.applyErrorPolicyStrict(d.items[0], f) {
		return
	}
	wait := c.settings.retryDelay(h.attempts)
	if c.settings.RetryInterval == 0 {
		wait = min(wait, MaxBackoff)
	}
	h.backoffUntil = c.now.Add(max(wait, f.RetryAfter))
}

// applyErrorPolicyStrict applies the error policy to an event whose attempts are exhausted. It reports whether the lane
// continues past the event.
func (c *Core) applyErrorPolicyStrict(it *item, f *subscription.Failure) bool {
	switch c.settings.OnError {
	case SkipEvent:
		c.skipFirst(it)
		return true
	case ParkEvent:
		return c.parkSingle(it, f)
	case StopAll:
		c.health.stop(fmt.Sprintf("revision %d of %s failed (attempts: %d): %s%s", it.event.View.Revision, it.stream.key, c.health.attempts, f, ResumeHint))
	}
	return false
}

// parkSingle parks one event, so that an operator can inspect and replay it, and continues past it. In
// a mode with whole units, it parks the event's whole commit.
func (c *Core) parkSingle(first *item, f *subscription.Failure) bool {
	parked := c.withRestOfCommit(first)
	it := parked[len(parked)-1]
	at := subscription.HoldKey{Topic: it.stream.key.Topic, Key: it.stream.key.Key, EventRevision: it.event.View.Revision}
	if !canHold(&c.checkpoint, at) {
		c.backOffAtHoldLimit(f)
		return false
	}
	attempts := max(c.health.attempts, 1)
	since := c.now
	if attempts > 1 {
		since = c.health.failingSince
	}
	hold := subscription.Hold{Revision: it.event.View.Revision, Offset: it.offset(), Recorded: it.event.View.Recorded, Attempts: attempts, Since: since.UnixMilli()}
	if c.mode.whole {
		hold.FirstOffset = first.offset()
	}
	c.checkpoint.Holds[at] = hold
	c.recordHoldFailure(at, it.event, f)
	c.unparkIfDeleted(at)
	c.counts.Parked++
	c.writes.required = true // store the hold before delivering later events
	for _, it := range parked {
		c.passItem(it)
	}
	return true
}

// withRestOfCommit returns an event and, in a mode with whole units, the later events of its commit.
func (c *Core) withRestOfCommit(it *item) []*item {
	if i := slices.Index(c.window.items, it); c.mode.whole && i >= 0 {
		return c.window.pickUnit(i)
	}
	return []*item{it}
}

// isLate reports whether d replays an individually parked event.
func (d *Delivery) isLate() bool { return d.replay != nil && d.replay.key.EventRevision != 0 }

// parkFailedReplay parks an event whose replay failed. Other events do not wait for it.
func (c *Core) parkFailedReplay(d *Delivery, f *subscription.Failure) {
	c.makeFinal()
	p := d.replay.key
	h := c.checkpoint.Holds[p]
	h.Attempts, h.RetryAt = h.Attempts+1, 0
	if h.Since == 0 {
		h.Since = c.now.UnixMilli()
	}
	c.retries.endReplay(p)
	c.checkpoint.Holds[p] = h
	c.recordHoldFailure(p, d.items[0].event, f)
	c.unparkIfDeleted(p)
	c.writes.changed(c.now)
}

// parkStrict handles a permanent failure in strict order. Unless the error policy skips or parks the event, the lane
// stops for an operator.
func (c *Core) parkStrict(d *Delivery, f *subscription.Failure) {
	it := d.items[0]
	switch {
	case d.isLate():
		c.parkFailedReplay(d, f)
	case c.settings.OnError == SkipEvent || c.settings.OnError == ParkEvent:
		c.applyErrorPolicyStrict(it, f)
	default:
		c.health.stop(fmt.Sprintf("revision %d of %s failed permanently (%s) and blocks later events because the order is strict; "+
			"skip it with %s", it.event.View.Revision, it.stream.key, f, SkipCommand(c.settings.Name, it.stream.key, it.event.View.Revision)))
	}
}

// skipFirst skips the first event of a failed delivery. With whole units, it also skips the rest of its commit.
func (c *Core) skipFirst(it *item) {
	for _, it := range c.withRestOfCommit(it) {
		c.skipItem(it)
	}
}

// skipItem completes a buffered event without delivering it, and counts it as skipped.
func (c *Core) skipItem(it *item) {
	c.makeFinal()
	c.counts.Skipped++
	c.passItem(it)
}

// passItem marks an event in the window as complete without delivering it.
func (c *Core) passItem(it *item) {
	it.state = itemDone
	if !c.mode.IsTransactional() { // for a TxSink, Reached counts only committed events
		c.checkpoint.Reached = max(c.checkpoint.Reached, it.offset())
	}
	c.health.attempts = 0
	c.writes.changed(c.now)
	c.advancePosition()
}

// SkipFailing skips the failing event, or a mirror's failing unit. If a retry is in flight, it is canceled first.
func (c *Core) SkipFailing(now time.Time) error {
	if c.now = now; c.needsResume() {
		return errNeedsResume
	}
	it, failing := c.blockingItem(), failingHolds(&c.checkpoint)
	switch {
	case c.mode.Is(Mirror) && c.skipFailingUnit():
	case it != nil && it.state == itemInFlight:
		c.deliveries.skipInFlight(it)
	case it != nil:
		c.skipFirst(it)
	case len(failing) == 1 && !c.mode.IsStrict():
		c.counts.Skipped++
		c.skipHeld(failing[0])
	case len(failing) > 1 && !c.mode.IsStrict():
		return errs.New(errs.Invalid, "%d events or streams are failing; specify which one to skip (see `gesta subscriptions describe`)", len(failing))
	default:
		return errs.New(errs.NotFound, "no failing event to skip; see `gesta subscriptions describe`")
	}
	c.health.resume()
	c.writes.required = true
	return nil
}

// slowResponse is how long the sink may take to respond before SkipFailing treats the event as failing and the status
// reports the delay.
const slowResponse = 10 * time.Second

// blockingItem returns the event that blocks the lane because it failed or has had no response for too long, or nil.
func (c *Core) blockingItem() *item {
	for _, it := range c.window.items {
		if it.state == itemDone || it.stream.held {
			continue
		}
		elapsed, alone := c.deliveries.inFlightFor(c.now, it)
		if c.health.isLastFailure(it) && (alone || it.state == itemWaiting) || alone && c.mode.IsStrict() && elapsed >= slowResponse {
			return it
		}
		if c.mode.IsStrict() {
			break
		}
	}
	return nil
}

// isLastFailure reports whether it is the event that failed most recently.
func (h *health) isLastFailure(it *item) bool {
	return h.lastFailedRevision != 0 && it.event.View.Revision == h.lastFailedRevision && it.stream.key == h.lastFailedStream
}

// endSkipped records the end of a delivery that was skipped while in flight.
func (c *Core) endSkipped(d *Delivery) {
	c.deliveries.skipping = slices.DeleteFunc(c.deliveries.skipping, func(one *Delivery) bool { return one == d })
	c.writes.required = true
}
