package subscription

import (
	"errors"
	"fmt"
	"time"
)

// When a delivery fails, another stream decides whose fault it is. What failed in company is tried alone. What failed
// alone is held and tried again, and the others go on. If the next event of another stream passes, the first one is
// to blame: after enough tries the policy applies to it. If that fails too, it is the receiver: nothing is counted,
// and one event is tried now and then.

// health is what is known of the receiver.
type health struct {
	size, width int // events of a delivery, and deliveries at once: fewer after a failure
	wider       time.Time
	larger      time.Time // when more events may go at once again, though so many were too large
	failures    int
	suspect     *suspect
	passed      uint64 // when the last delivery began that has passed, and when that was
	passedAt    time.Time
	trouble     bool // it is the receiver
	unproven    bool // an event fails, and no other stream has spoken
	rounds      int  // of waiting, in a row
	passing     int  // failures in a row that were to pass by themselves, since passingAt
	passingAt   time.Time
	until       time.Time
	stopped     string    // why nothing goes out until somebody resumes it
	tries       int       // in strict order: of the first event,
	since       time.Time // since then
	last        *Failure
	at          Place // where it failed last
	revision    uint64
}

// suspect is an event that failed alone, and is not judged yet.
type suspect struct {
	place  Place
	at     uint64    // when it failed
	proven bool      // another stream had passed since it failed before, or just now
	until  time.Time // how long another stream may have a say
}

const (
	firstWait = time.Second
	maxWait   = 30 * time.Second
	// shortWait follows a failure that will pass by itself.
	shortWait = 20 * time.Millisecond
	// soon is when an event is tried again that has failed for long, while the receiver is there.
	soon = 200 * time.Millisecond
	// witnessWait is how long another stream's event is waited for that could say whose fault a failure was.
	witnessWait = time.Second
	// stillThere is how long after a success the receiver is believed to be there.
	stillThere = 10 * time.Second
	// largerAfter is how many times as long as a delivery took that was too large none goes out that is larger than the next.
	largerAfter = 10
	// widenAfter without a failure, twice as many deliveries go out at once.
	widenAfter = 2 * time.Second
)

var farFuture = time.Unix(1<<40, 0)

func failure(err error) *Failure {
	var f *Failure
	if errors.As(err, &f) {
		return f
	}
	return &Failure{Words: err.Error()}
}

// stuck reports whether what was to pass by itself has not: somebody holds a lock, for instance.
func (h *health) stuck(now time.Time) bool { return h.passing > 1 && now.Sub(h.passingAt) >= maxWait }

// doubts reports whether the next events are to show whose fault a failure was.
func (h *health) doubts() bool { return h.suspect != nil || h.trouble }

// failed takes a failure. Nothing of the delivery counts as finished.
func (c *Core) failed(d *Delivery, f *Failure) {
	h := &c.health
	alone := h.failures == d.failures // no other failed meanwhile
	h.failures++
	c.counts.Failures++
	if h.last = f; len(d.items) > 0 {
		v := &d.items[0].event.View
		h.at, h.revision = d.items[0].stream.place, v.Revision
	}
	switch {
	case f.Fault == FaultStop:
		c.stop(f.Error())
	case f.Fault == FaultPassing && f.Lost: // consumers come and go
	case f.Fault == FaultPassing:
		if h.passing == 0 {
			h.passingAt = c.now
		}
		h.until = c.now.Add(min(shortWait<<min(h.passing, 10), firstWait))
		h.passing++
	case f.Fault == FaultReceiver || len(d.items) == 0:
		c.failedAtAll(f)
		c.postponeReplay(d)
	case f.Fault == FaultPark && len(d.items) == 1:
		c.parkAt(d, f)
	case f.Fault == FaultSize && len(d.items) > 1:
		h.size = len(d.items) / 2
		h.larger = c.now.Add(largerAfter * c.now.Sub(d.at))
	case len(d.items) > 1 || !alone && f.Fault == FaultUnclear:
		h.size, h.width, h.wider = 1, 1, c.now.Add(widenAfter)
	default:
		c.refused(d, f)
	}
}

// failedAtAll waits for the receiver, a little longer each time.
func (c *Core) failedAtAll(f *Failure) {
	h := &c.health
	c.acquit()
	h.last, h.trouble = f, true
	h.size, h.width = 1, 1
	wait := min(firstWait<<min(h.rounds, 10), maxWait)
	h.rounds++
	h.until = c.now.Add(max(wait, f.RetryAfter))
}

// acquit takes back the last try of a suspect: the receiver fails others too.
func (c *Core) acquit() {
	if s := c.health.suspect; s != nil {
		c.health.suspect = nil
		if h, ok := c.cursor.Holds[s.place]; ok {
			h.Tries = max(h.Tries-1, 0)
			c.cursor.Holds[s.place] = h
		}
	}
}

func (c *Core) postponeReplay(d *Delivery) {
	if d.replay != nil {
		c.postpone(d.replay.place, c.health.until.Sub(c.now))
	}
}

// refused takes the failure of one event alone.
func (c *Core) refused(d *Delivery, f *Failure) {
	it, certain := d.items[0], f.Fault != FaultUnclear
	before := it.stream.failed
	c.seq++
	it.stream.failed = c.seq
	if c.set.Strict {
		c.refusedInOrder(d, f)
		return
	}
	if !certain && (c.health.trouble || before == 0 && c.other(d)) {
		c.failedAtAll(f)
		c.postponeReplay(d)
		return
	}
	p := d.place()
	if !c.holdAt(p, it, f) {
		return
	}
	if certain {
		c.blame(p)
		c.leaveAlone(p, f.RetryAfter)
		return
	}
	if before == 0 {
		before = d.ID
	}
	if c.health.suspect != nil { // two at once say nothing about either
		c.health.unproven = true
		c.postpone(p, 2*witnessWait)
		return
	}
	proven := c.health.passed > before || c.now.Sub(c.health.passedAt) < stillThere
	c.health.suspect = &suspect{place: p, at: c.seq, proven: proven, until: c.now.Add(witnessWait)}
}

// other reports whether a delivery began after another stream's event had failed, and so says whose fault that was.
func (c *Core) other(d *Delivery) bool {
	s := c.health.suspect
	return s != nil && d.ID > s.at && d.items[0].stream.place != s.place.Stream()
}

// holdAt keeps a stream, or an event of it, back at an event that failed once more. It reports whether there was room.
func (c *Core) holdAt(p Place, it *item, f *Failure) bool {
	h, known := c.cursor.Holds[p]
	if !known && !c.room(p) {
		c.full(f)
		return false
	}
	h.Revision, h.Offset, h.Recorded = it.event.View.Revision, it.offset(), it.event.View.Recorded
	if h.Tries++; h.Tries == 1 {
		h.Since = c.now.UnixMilli()
	}
	h.Reason = short(f.Kept())
	c.cursor.Holds[p] = h
	if c.writes.changed(c.now); p.Alone == 0 {
		it.stream.held = true
	}
	if f.Lost && h.Tries == 1 {
		c.postpone(p, 0)
	} else {
		c.postpone(p, c.set.pause(h.Tries))
	}
	return true
}

// full waits as for a receiver that is away: so much fails that it is no longer a matter of events.
func (c *Core) full(f *Failure) {
	c.failedAtAll(&Failure{Fault: FaultReceiver, Code: f.Code, Table: f.Table, Column: f.Column,
		Words: fmt.Sprintf("%d streams or events are parked or failing, which is the maximum; fix the cause and replay them, or skip them", len(c.cursor.Holds))})
}

// room reports whether one more place can be held.
func (c *Core) room(p Place) bool {
	bytes := p.size(Hold{}) + maxReason
	for q, h := range c.cursor.Holds {
		bytes += q.size(h)
	}
	return len(c.cursor.Holds) < maxHolds && bytes <= maxHoldBytes
}

// pause is how long to wait after a number of tries: each time twice as long, so that all of them together take
// AtLeast.
func (s *Settings) pause(tries int) time.Duration {
	if s.Every > 0 {
		return s.Every
	}
	n := min(max(s.Attempts-1, 1), 20)
	first := max(s.AtLeast/time.Duration(1<<n-1), 10*time.Millisecond)
	return min(first<<min(tries-1, 20), max(maxWait, s.AtLeast))
}

// healthy takes that a delivery has passed: the receiver is there.
func (c *Core) healthy(d *Delivery) {
	h := &c.health
	if h.trouble {
		h.trouble, h.rounds, h.wider = false, 0, c.now.Add(widenAfter)
	}
	if c.set.Shared && !h.doubts() {
		h.width = c.set.Concurrency
	}
	h.tries, h.passing = 0, 0
	if !h.larger.After(c.now) {
		h.size = min(max(h.size*2, 1), c.set.Batch)
	}
	h.passed, h.passedAt = max(h.passed, d.ID), c.now
	if c.other(d) {
		s := h.suspect
		h.suspect = nil
		c.resolve(s)
	}
	if h.unproven {
		h.unproven = false
		c.tryOld()
	}
}

// tryOld tries at once what has failed for long: another stream has passed, so its next failure will say enough.
func (c *Core) tryOld() {
	for p, h := range c.cursor.Holds {
		if !h.Parked() && c.old(h) {
			h.Next = c.now.UnixMilli()
			c.cursor.Holds[p] = h
			c.tryAt(c.now)
		}
	}
}

// noneDue judges a suspect when nothing of another stream is there to do it. It reports whether there was one.
func (c *Core) noneDue() bool {
	s := c.health.suspect
	if s == nil || len(c.out) > 0 || s.until.After(c.now) {
		return false
	}
	c.health.suspect = nil
	c.resolve(s)
	return true
}

// resolve judges a suspect that no other stream has cleared. If none had passed before it failed either, the receiver
// may have been away until now: that proves nothing, and the next pass has the event tried once more.
func (c *Core) resolve(s *suspect) {
	if s.proven {
		c.blame(s.place)
		return
	}
	c.health.unproven = true
}

// old reports whether an event has failed for as long as its tries are to take.
func (c *Core) old(h Hold) bool { return c.now.UnixMilli()-h.Since >= c.set.AtLeast.Milliseconds() }

// blame counts a failure that was the event's own, and applies the policy once it has had its tries.
func (c *Core) blame(p Place) {
	h, ok := c.cursor.Holds[p]
	if !ok || h.Parked() {
		return
	}
	h.Proven++
	c.cursor.Holds[p] = h
	switch old := c.old(h); {
	case old && h.Proven >= c.set.Attempts:
		c.giveUp(p, h)
	case old:
		c.postpone(p, max(soon, c.set.Every))
	}
}

// giveUp applies the policy.
func (c *Core) giveUp(p Place, h Hold) {
	c.endReplay(p)
	switch {
	case c.set.OnError == StopAll:
		c.stop(fmt.Sprintf("%s failed at revision %d (attempts: %d): %s%s", p, h.Revision, h.Tries, h.Reason, thenResume))
	case c.set.OnError == SkipEvent:
		c.counts.Skipped++
		c.behind(p)
	case c.set.OnError == ParkEvent && p.Alone == 0:
		alone := Place{Topic: p.Topic, Key: p.Key, Alone: h.Revision}
		if !c.room(alone) {
			c.full(c.health.last)
			return
		}
		h.Next = 0
		c.cursor.Holds[alone] = h
		c.counts.Parked++
		c.behind(p)
		c.writes.must = true // it is in the log before what follows it goes out
	case c.set.OnError == WaitForIt:
	default:
		c.park(p, h)
	}
}

func (c *Core) park(p Place, h Hold) {
	h.Next = 0
	c.cursor.Holds[p] = h
	c.counts.Parked++
	c.writes.changed(c.now)
}

// parkAt parks what a delivery was about, because its receiver says so.
func (c *Core) parkAt(d *Delivery, f *Failure) {
	if c.set.Strict {
		c.parkInOrder(d, f)
		return
	}
	p := d.place()
	if !c.holdAt(p, d.items[0], f) {
		return
	}
	if c.set.OnError == ParkEvent {
		c.giveUp(p, c.cursor.Holds[p])
		return
	}
	c.endReplay(p)
	c.park(p, c.cursor.Holds[p])
}

// leaveAlone tries an event no sooner than its receiver wants.
func (c *Core) leaveAlone(p Place, after time.Duration) {
	if h, held := c.cursor.Holds[p]; held && !h.Parked() && after > 0 {
		c.postpone(p, after)
	}
}

// place is what is held when the first event of a delivery fails.
func (d *Delivery) place() Place {
	if d.replay != nil {
		return d.replay.place
	}
	return d.items[0].stream.place
}

// behind lets a held stream go on behind the event that it waits at.
func (c *Core) behind(p Place) {
	c.endReplay(p)
	h := c.cursor.Holds[p]
	if c.writes.changed(c.now); p.Alone != 0 {
		c.free(p)
		return
	}
	c.cursor.Holds[p] = Hold{Revision: h.Revision + 1, Offset: h.Offset, Recorded: h.Recorded, Next: c.now.UnixMilli()}
	c.tryAt(c.now)
}

// stop lets nothing out until somebody resumes it. The reason says what to do.
func (c *Core) stop(why string) { c.health.stopped = why }

const thenResume = "; fix the cause, then run `gesta subscriptions resume`"

// widen lets more out at once after a while without a failure.
func (c *Core) widen() {
	h := &c.health
	if h.trouble || h.width >= c.set.Concurrency || h.wider.After(c.now) {
		return
	}
	h.width = min(h.width*2, c.set.Concurrency)
	h.wider = c.now.Add(widenAfter)
}
