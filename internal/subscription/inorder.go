package subscription

import (
	"fmt"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

// With a strict order the first event that is left is the only one that can fail, so no other says whose fault that is: the
// policy counts what its receiver has refused.

// refusedInOrder takes a failure where nothing may overtake: it waits, unless the policy says otherwise.
func (c *Core) refusedInOrder(d *Delivery, f *Failure) {
	if d.isLate() {
		c.refusedLate(d, f)
		return
	}
	h := &c.health
	h.tries++
	if h.tries == 1 {
		h.since = c.now
	}
	if h.tries >= c.set.Attempts && c.now.Sub(h.since) >= c.set.AtLeast && c.passOver(d.items[0], f) {
		return
	}
	wait := c.set.pause(h.tries)
	if c.set.Every == 0 {
		wait = min(wait, maxWait)
	}
	h.until = c.now.Add(max(wait, f.RetryAfter))
}

// passOver applies the policy to an event that is given up. It reports whether the lane goes on behind it.
func (c *Core) passOver(it *item, f *Failure) bool {
	switch c.set.OnError {
	case SkipEvent:
		c.finish(it)
		return true
	case ParkEvent:
		return c.leaveBehind(it, f)
	case StopAll:
		c.stop(fmt.Sprintf("revision %d of %s failed (attempts: %d): %s%s", it.event.View.Revision, it.stream.place, c.health.tries, f, thenResume))
	}
	return false
}

// leaveBehind parks an event alone, where it can be seen and replayed.
func (c *Core) leaveBehind(it *item, f *Failure) bool {
	at := Place{Topic: it.stream.place.Topic, Key: it.stream.place.Key, Alone: it.event.View.Revision}
	if !c.room(at) {
		c.full(f)
		return false
	}
	tries := max(c.health.tries, 1)
	since := c.now
	if tries > 1 {
		since = c.health.since
	}
	c.cursor.Holds[at] = Hold{
		Revision: it.event.View.Revision, Offset: it.offset(), Recorded: it.event.View.Recorded, Tries: tries, Since: since.UnixMilli(), Reason: short(f.Kept()),
	}
	c.counts.Parked++
	c.writes.must = true // it is in the log before what follows it goes out
	c.pass(it)
	return true
}

// isLate reports whether a delivery is the replay of an event that was left behind alone.
func (d *Delivery) isLate() bool { return d.replay != nil && d.replay.place.Alone != 0 }

// refusedLate parks an event again that was replayed. The others do not wait for it.
func (c *Core) refusedLate(d *Delivery, f *Failure) {
	p := d.replay.place
	h := c.cursor.Holds[p]
	h.Tries, h.Next, h.Reason = h.Tries+1, 0, short(f.Kept())
	if h.Since == 0 {
		h.Since = c.now.UnixMilli()
	}
	c.endReplay(p)
	c.cursor.Holds[p] = h
	c.writes.changed(c.now)
}

// parkInOrder takes that no other try will help where nothing may overtake: a person has to decide, unless the
// declaration did.
func (c *Core) parkInOrder(d *Delivery, f *Failure) {
	it := d.items[0]
	switch {
	case d.isLate():
		c.refusedLate(d, f)
	case c.set.OnError == SkipEvent || c.set.OnError == ParkEvent:
		c.passOver(it, f)
	default:
		c.stop(fmt.Sprintf("revision %d of %s failed permanently (%s) and blocks later events because the order is strict; "+
			"skip it with %s", it.event.View.Revision, it.stream.place, f.Kept(), c.skips(it.stream.place, it.event.View.Revision)))
	}
}

// finish skips an event of the window.
func (c *Core) finish(it *item) {
	c.counts.Skipped++
	c.pass(it)
}

// pass goes on behind an event of the window that has not had its effect.
func (c *Core) pass(it *item) {
	it.state = done
	if !c.set.Exact { // there it had no effect
		c.cursor.Reached = max(c.cursor.Reached, it.offset())
	}
	c.health.tries = 0
	c.writes.changed(c.now)
	c.lift()
}

// SkipFailing passes over the event that fails. Where that is tried again just now, it is given up first.
func (c *Core) SkipFailing(now time.Time) error {
	if c.now = now; c.undecided() {
		return errUndecided
	}
	it := c.failing()
	switch {
	case it != nil && it.state == out:
		c.skipOut(it)
	case it != nil:
		c.finish(it)
	case len(c.cursor.Holds) == 1 && !c.set.Strict:
		for p := range c.cursor.Holds {
			c.counts.Skipped++
			c.behind(p)
		}
	case len(c.cursor.Holds) > 1 && !c.set.Strict:
		return errs.New(errs.Invalid, "%d events or streams are failing; specify which one to skip (see `gesta subscriptions describe`)", len(c.cursor.Holds))
	default:
		return errs.New(errs.NotFound, "no failing event to skip")
	}
	c.resume()
	c.writes.must = true
	return nil
}

// slowAnswer is how long a receiver may have an event before that counts as a failure for who wants to skip what fails.
const slowAnswer = 10 * time.Second

// failing is the event that the lane waits at, if it has failed, or has no answer for long; nil: none.
func (c *Core) failing() *item {
	for _, it := range c.window {
		if it.state == done || it.stream.held {
			continue
		}
		if c.health.isAt(it) || it.state == out && c.set.Strict && c.outSince(it) >= slowAnswer {
			return it
		}
		if c.set.Strict {
			break
		}
	}
	return nil
}

// isAt reports whether an event is the one that failed last.
func (h *health) isAt(it *item) bool {
	return h.revision != 0 && it.event.View.Revision == h.revision && it.stream.place == h.at
}

// outSince is for how long an event has been out.
func (c *Core) outSince(it *item) time.Duration {
	for _, d := range c.out {
		if slices.Contains(d.items, it) {
			return c.now.Sub(d.at)
		}
	}
	return 0
}

// skipOut has the receiver let go of an event, which then counts as finished whatever becomes of it.
func (c *Core) skipOut(it *item) {
	for _, d := range c.out {
		if len(d.items) == 1 && d.items[0] == it && !d.skipped {
			d.skipped = true
			c.skipping = append(c.skipping, d)
		}
	}
}

// endSkipped takes what became of a delivery that was to be skipped meanwhile.
func (c *Core) endSkipped(d *Delivery) {
	c.skipping = slices.DeleteFunc(c.skipping, func(one *Delivery) bool { return one == d })
	c.writes.must = true
}
