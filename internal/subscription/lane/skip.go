package lane

import (
	"fmt"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/subscription"
)

// slowResponse is how long the sink may take to respond before SkipFailing treats the event as failing and the status
// reports the delay.
const slowResponse = 10 * time.Second

// Skip skips one failing event. The revision must match, so that only the event that the operator saw is skipped.
func (c *Core) Skip(now time.Time, p subscription.HoldKey, revision uint64) error {
	if c.now = now; c.needsResume() {
		return errNeedsResume
	}
	h, held := c.checkpoint.Holds[p]
	if alone := p.Event(revision); p.EventRevision == 0 && (!held || c.checkpoint.Holds[alone].Refused) {
		p = alone
		h, held = c.checkpoint.Holds[p]
	}
	if h.Deferred() { // its next event can be skipped only between two failed attempts
		held = c.health.lastFailed == p.Event(revision) && c.window.stream(p).inFlight == 0
	}
	failing := c.failingItems()
	i := slices.IndexFunc(failing, func(it *item) bool { return it.key() == p.Event(revision) })
	switch {
	case held && h.Revision == revision:
		c.skipHeld(p)
	case held:
		return errs.New(errs.Conflict, "cannot skip the event: stream %s is blocked at revision %d, not %d; see `gesta subscriptions describe`",
			p.Stream(), h.Revision, revision)
	case i >= 0:
		c.skipBuffered(failing[i])
	default:
		return errs.New(errs.NotFound, "no failing event at revision %d of %s; see `gesta subscriptions describe`", revision, p.Stream())
	}
	c.health.resume()
	c.writes.required = true
	return nil
}

// SkipFailing skips the failing event, or a mirror's failing unit. If that has both changes and definitions, only the
// changes are skipped, because later rows need the definitions.
func (c *Core) SkipFailing(now time.Time) error {
	if c.now = now; c.needsResume() {
		return errNeedsResume
	}
	failing, holds := c.failingItems(), failingHolds(&c.checkpoint)
	if changes := slices.DeleteFunc(slices.Clone(failing), func(it *item) bool { return it.event.IsDefinition() }); len(changes) > 0 {
		failing = changes
	}
	switch _, behind := c.oldestReplay(); {
	case behind && c.health.lastFailed.EventRevision != 0:
		return c.Skip(now, c.health.lastFailed.Stream(), c.health.lastFailed.EventRevision)
	case len(failing) > 0:
		for _, it := range failing {
			c.skipBuffered(it)
		}
	case len(holds) == 0 || c.mode.IsStrict():
		return errs.New(errs.NotFound, "no failing event to skip; see `gesta subscriptions describe`")
	case len(holds) > 1:
		return errs.New(errs.Invalid, "%d events or streams are failing; specify which one to skip (see `gesta subscriptions describe`)", len(holds))
	default:
		c.skipHeld(holds[0])
	}
	c.health.resume()
	c.writes.required = true
	return nil
}

// failingItems returns the event that blocks the window, because it has failed or has had no response for too long. For
// a mirror, it returns the remaining events of its unit.
func (c *Core) failingItems() []*item {
	for i, it := range c.window.items {
		if it.state == itemDone && !c.mode.Is(Mirror) || it.stream.held {
			continue
		}
		failed, d := it.key() == c.health.lastFailed, c.deliveries.sendingAlone(it)
		switch {
		case failed && c.mode.Is(Mirror):
			return slices.DeleteFunc(slices.Clone(leadingUnit(c.window.items[i:])), func(it *item) bool { return it.state == itemDone })
		case failed && (d != nil || it.state == itemWaiting), d != nil && c.mode.IsStrict() && c.now.Sub(d.sentAt) >= slowResponse:
			return []*item{it}
		}
	}
	return nil
}

// skipBuffered skips an event of the window. If it is in flight, that attempt is ended first.
func (c *Core) skipBuffered(it *item) {
	if d := c.deliveries.sendingAlone(it); d != nil {
		c.deliveries.cancel(d)
	} else {
		c.skipFirst(it)
	}
}

// skipFirst skips the first event of a failed delivery. If the mode keeps units whole, it skips the whole unit.
func (c *Core) skipFirst(it *item) {
	for _, it := range c.withRestOfCommit(it) {
		c.recordSkip(it.key(), it.event.Removes())
		c.passItem(it)
	}
}

// skipHeld skips the event that a hold blocks, and cancels its retry.
func (c *Core) skipHeld(p subscription.HoldKey) {
	for _, d := range c.deliveries.inFlight {
		if d.replay != nil && d.replay.key == p {
			c.deliveries.cancel(d)
		}
	}
	h := c.checkpoint.Holds[p]
	c.recordSkip(p.Event(h.Revision), h.Deletion)
	c.passHeldEvent(p)
}

// recordSkip counts a skipped event. It records a tombstone for erasure receipts, and keeps the replay of an earlier
// dead letter from applying the event after all; see collectNewer.
func (c *Core) recordSkip(event subscription.HoldKey, deletion bool) {
	c.makeFinal()
	if c.counts.Skipped++; deletion {
		c.checkpoint.SkippedDeletion = c.now.UnixMilli()
	}
	for p, h := range c.checkpoint.Holds {
		if c.reappliesNewer(p) && p.Stream() == event.Stream() && p.EventRevision < event.EventRevision && len(h.Skipped) < maxReasonBytes {
			h.Skipped += fmt.Sprint(event.EventRevision, ",")
			c.checkpoint.Holds[p] = h
		}
	}
}

// passItem completes an event without delivering it.
func (c *Core) passItem(it *item) {
	if it.state = itemDone; it.unit == 0 { // it comes from a replay
		c.passHeldEvent(it.stream.key)
	}
	if !c.mode.IsTransactional() { // for a TxSink, Reached counts only committed events
		c.checkpoint.Reached = max(c.checkpoint.Reached, it.offset())
	}
	c.health.attempts = 0
	c.writes.changed(c.now)
	c.advancePosition()
}

// passHeldEvent lets a held stream continue after the event that blocks it.
func (c *Core) passHeldEvent(p subscription.HoldKey) {
	if p.EventRevision != 0 {
		c.releaseHold(p)
		return
	}
	h := c.checkpoint.Holds[p]
	c.checkpoint.Holds[p] = subscription.Hold{Revision: h.Revision + 1, Offset: h.Offset, Recorded: h.Recorded, Newest: h.Newest, WasParked: h.WasParked}
	c.retries.postpone(c.now, p, 0)
	c.writes.changed(c.now)
}
