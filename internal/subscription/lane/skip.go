package lane

import (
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
	if c.now = now; c.stored.needsResume() {
		return errNeedsResume
	}
	h, held := c.progress.Holds[p]
	if alone := p.Event(revision); p.EventRevision == 0 && (!held || c.progress.Holds[alone].Refused) {
		p = alone
		h, held = c.progress.Holds[p]
	}
	if h.Deferred() { // its next event can be skipped only between two failed attempts
		held = c.health.lastFailed == p.Event(revision) && c.window.stream(p).inFlight == 0
	}
	failing := c.failures.failingItems()
	i := slices.IndexFunc(failing, func(it *item) bool { return it.key() == p.Event(revision) })
	switch {
	case held && h.Revision == revision:
		c.deadLetters.skipHeld(p)
	case held:
		return errs.New(errs.Conflict, "cannot skip the event: stream %s is blocked at revision %d, not %d; see `gesta subscriptions describe`",
			p.Stream(), h.Revision, revision)
	case i >= 0:
		c.deadLetters.skipBuffered(failing[i])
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
	if c.now = now; c.stored.needsResume() {
		return errNeedsResume
	}
	failing, holds := c.failures.failingItems(), failingHolds(&c.progress.Checkpoint)
	if changes := slices.DeleteFunc(slices.Clone(failing), func(it *item) bool { return it.event.IsDefinition() }); len(changes) > 0 {
		failing = changes
	}
	switch _, behind := c.retries.oldestReplay(); {
	case behind && c.health.lastFailed.EventRevision != 0:
		return c.Skip(now, c.health.lastFailed.Stream(), c.health.lastFailed.EventRevision)
	case len(failing) > 0:
		for _, it := range failing {
			c.deadLetters.skipBuffered(it)
		}
	case len(holds) == 0 || c.mode.IsStrict():
		return errs.New(errs.NotFound, "no failing event to skip; see `gesta subscriptions describe`")
	case len(holds) > 1:
		return errs.New(errs.Invalid, "%d events or streams are failing; specify which one to skip (see `gesta subscriptions describe`)", len(holds))
	default:
		c.deadLetters.skipHeld(holds[0])
	}
	c.health.resume()
	c.writes.required = true
	return nil
}

// failingItems returns the event that blocks the window, because it has failed or has had no response for too long. For
// a mirror, it returns the remaining events of its unit.
func (fh *failureHandler) failingItems() []*item {
	for i, it := range fh.window.items {
		if it.state == itemDone && !fh.mode.Is(Mirror) || it.stream.held {
			continue
		}
		failed, d := it.key() == fh.health.lastFailed, fh.deliveries.sendingAlone(it)
		switch {
		case failed && fh.mode.Is(Mirror):
			return slices.DeleteFunc(slices.Clone(leadingUnit(fh.window.items[i:])), func(it *item) bool { return it.state == itemDone })
		case failed && (d != nil || it.state == itemWaiting), d != nil && fh.mode.IsStrict() && fh.now.Sub(d.sentAt) >= slowResponse:
			return []*item{it}
		}
	}
	return nil
}

// passHeldEvent lets a held stream continue after the event that blocks it.
func (q *retries) passHeldEvent(p subscription.HoldKey) {
	if p.EventRevision != 0 {
		q.releaseHold(p)
		return
	}
	h := q.progress.Holds[p]
	q.progress.Holds[p] = subscription.Hold{Revision: h.Revision + 1, Offset: h.Offset, Recorded: h.Recorded, Newest: h.Newest, WasParked: h.WasParked}
	q.postpone(p, 0)
	q.writes.changed(q.now)
}
