package subscription

import (
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/errs"
)

// Ready reports whether orders of people can be taken now: the cursor is known, and no transaction is about to move it.
func (c *Core) Ready() bool { return c.load == have && !(c.set.Exact && len(c.out) > 0) }

// Settled reports whether everything that people ordered stands where the cursor is kept.
func (c *Core) Settled() bool { return c.load == have && len(c.skipping) == 0 && c.writes.settled() }

// Loads counts how often the cursor was read: an order that was not settled before the next time may be lost.
func (c *Core) Loads() int { return c.loads }

// Restart goes to another position. What went out before will go out again, marked as repeated, and nothing is held
// any more.
func (c *Core) Restart(now time.Time, at position.Position) {
	c.now = now
	next := Cursor{Position: at, Restart: c.restartNumber(), Repeated: max(c.cursor.Repeated, c.cursor.Position.Offset, c.sent),
		Reached: c.cursor.Reached}
	if !c.set.Exact {
		next.Reached = at.Offset
	}
	c.reset(next)
	c.resume()
	c.health.revision = 0
	c.writes.must = true
}

// Replay tries again at once what is held at a place; with the zero place, everything.
func (c *Core) Replay(now time.Time, p Place) error {
	if c.now = now; c.undecided() {
		return errUndecided
	}
	found := false
	for q, h := range c.cursor.Holds {
		if p != (Place{}) && p != q && p != q.Stream() {
			continue
		}
		h.Tries, h.Since, h.Next = 0, 0, now.UnixMilli()
		c.cursor.Holds[q], found = h, true
	}
	if !found && p != (Place{}) {
		return errs.New(errs.NotFound, "no parked event at %s; see `gesta subscriptions describe`", p)
	}
	c.tryAt(now)
	c.resume()
	c.writes.must = c.writes.must || found
	return nil
}

// Skip goes on behind one event that fails. The revision is the one that the person saw: another one is not skipped.
func (c *Core) Skip(now time.Time, p Place, revision uint64) error {
	if c.now = now; c.undecided() {
		return errUndecided
	}
	h, held := c.cursor.Holds[p]
	if !held && p.Alone == 0 {
		p.Alone = revision
		h, held = c.cursor.Holds[p]
	}
	switch {
	case held && h.Revision == revision:
		c.counts.Skipped++
		c.behind(p)
	case held:
		return errs.New(errs.Conflict, "%s is blocked at revision %d, not %d; see `gesta subscriptions describe`",
			p.Stream(), h.Revision, revision)
	case !c.skipWaiting(p.Stream(), revision):
		return errs.New(errs.NotFound, "no failing event at revision %d of %s; see `gesta subscriptions describe`",
			revision, p.Stream())
	}
	c.resume()
	c.writes.must = true
	return nil
}

// skipWaiting skips an event that the whole lane waits for.
func (c *Core) skipWaiting(p Place, revision uint64) bool {
	if c.health.at != p || c.health.revision != revision {
		return false
	}
	for _, it := range c.window {
		if it.stream.place != p || it.event.View.Revision != revision || it.state == done {
			continue
		}
		if it.state == out {
			c.skipOut(it)
		} else {
			c.finish(it)
		}
		return true
	}
	return false
}

// undecided reports whether the cursor's row wants a decision of its own: nothing else may take it along.
func (c *Core) undecided() bool { return c.known.Lost || c.known.Paused }

var errUndecided = errs.New(errs.Conflict, "the subscription is stopped for another reason; check `gesta subscriptions describe` and resume it first")

// Resume goes on after a stop. That a Ledger's table may be another one is noted beside it before anything else.
func (c *Core) Resume(now time.Time) {
	c.now = now
	c.writes.must = c.writes.must || c.known.Lost
	c.resume()
}

func (c *Core) resume() {
	h := &c.health
	h.stopped, h.until, h.rounds, h.tries = "", time.Time{}, 0, 0
}

// Stop lets nothing out until somebody resumes it.
func (c *Core) Stop(f *Failure) {
	c.health.last = f
	c.stop(f.Error())
}

// Busy reports whether anything is out that may still be answered.
func (c *Core) Busy() bool { return len(c.out) > 0 || c.writes.out != 0 }

// Last gives the cursor for a worker's end, if it has moved since it was written and no write is under way.
func (c *Core) Last(now time.Time) *Write {
	if c.now = now; c.set.Exact || c.load != have || c.writes.out != 0 || !c.writes.dirty && !c.writes.must {
		return nil
	}
	return &Write{Cursor: c.cursor.clone()}
}
