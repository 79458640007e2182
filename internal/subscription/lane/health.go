package lane

import (
	"fmt"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

// This file attributes failures to the event or the sink by comparing streams. The events of a failed batch are retried
// one unit at a time, and those of a failed unit one at a time. An event that fails on its own gets a hold and is
// retried, while other streams continue. If another stream's next event succeeds, the failure is attributed to the first
// event, and the error policy applies after enough attempts. If that event fails too, the sink is considered down:
// failures are not counted, and the lane periodically probes with a single unit.

// health is the core's assessment of the sink.
type health struct {
	batchSize, concurrency int // current batch size and concurrency, reduced after a failure
	widenAt                time.Time
	growAt                 time.Time // when the batch size may grow again after FaultSize
	failures               int
	suspect                *suspect
	lastSuccess            uint64 // ID of the newest successful delivery, and the time of the last success
	lastSuccessAt          time.Time
	sinkDown               bool // the sink is considered down
	unproven               bool // an event is failing, and no other stream has provided evidence
	backoffs               int  // number of consecutive backoffs
	transient              int  // number of consecutive transient failures since transientSince
	transientSince         time.Time
	until                  time.Time
	downSince              time.Time
	repeatAt               time.Time // set while the sink is down for some streams at least: when to retry those
	stopped                string    // if not empty, why the lane is stopped until an operator resumes it
	tries                  int       // in strict order, the failure count of the first event
	since                  time.Time // time of the first of those failures
	last                   *subscription.Failure
	at                     subscription.HoldKey // the stream of the last failure
	revision               uint64
}

// suspect is an event that failed on its own and whose failure has not been attributed yet.
type suspect struct {
	key    subscription.HoldKey
	at     uint64    // sequence number of the failure
	proven bool      // another stream succeeded recently or since the previous failure
	exempt bool      // the failure does not count: it is a partial outage, or a retry may have taken effect
	until  time.Time // deadline for evidence from another stream
}

const (
	// FirstWait and MaxWait bound the backoff while a sink is unavailable.
	FirstWait = time.Second
	MaxWait   = 30 * time.Second
	// ShortWait is the initial delay after a transient failure.
	ShortWait = 20 * time.Millisecond
	// overdueRetryDelay is the retry delay for an event that has been failing for AtLeast while the sink is up.
	overdueRetryDelay = 200 * time.Millisecond
	// WitnessWait is how long to wait for another stream's event that could attribute a failure.
	WitnessWait = time.Second
	// recentSuccess is how long after a success the sink is assumed to be up.
	recentSuccess = 10 * time.Second
	// After FaultSize, the batch size does not grow for sizeBackoffFactor times the duration of the failed delivery.
	sizeBackoffFactor = 10
	// WidenAfter is the failure-free period after which concurrency doubles.
	WidenAfter = 2 * time.Second
)

// farFuture is a time that is never reached.
var farFuture = time.Unix(1<<40, 0)

// stuck reports whether transient failures have persisted, for example because another session holds a lock.
func (h *health) stuck(now time.Time) bool {
	return h.transient > 1 && now.Sub(h.transientSince) >= MaxWait
}

// probing reports whether the next deliveries serve to attribute a failure.
func (h *health) probing() bool { return h.suspect != nil || h.sinkDown }

// failed handles a failed delivery. None of its events is complete.
func (c *Core) failed(d *Delivery, f *subscription.Failure) {
	h := &c.health
	alone := h.failures == d.failures // no other delivery failed in the meantime
	h.failures++
	c.counts.Failures++
	if d.isLate() && c.cursor.Holds[d.replay.key].First != 0 { // a parked commit is neither split nor retried
		c.parkFailedReplay(d, f)
		return
	}
	if h.last = f; len(d.items) > 0 {
		v := &d.items[0].event.View
		h.at, h.revision = d.items[0].stream.key, v.Revision
	}
	if f.Event.Alone != 0 {
		h.at, h.revision = f.Event.Stream(), f.Event.Alone
	}
	if c.set.Units && f.Fault == subscription.FaultUnclear && f.Lost && len(d.items) > 0 && !d.items[0].lost {
		d.items[0].lost = true // more likely a database restart than a bad event, and isolating one would split units
		return
	}
	if c.set.Mirror && len(d.items) > 0 && c.failedMirror(d, f) {
		return
	}
	if f.Partial && !c.set.Strict && !c.set.Mirror {
		unclear := *f
		unclear.Fault, f = subscription.FaultUnclear, &unclear
	}
	if len(d.items) == 1 && f.Fault != subscription.FaultSink && !(f.Fault == subscription.FaultTransient && f.Lost) {
		d.items[0].stream.failing = true
	}
	switch {
	case f.Fault == subscription.FaultStop:
		c.health.stop(f.Error())
	case f.Fault == subscription.FaultTransient && f.Lost: // a consumer disconnected, which is routine
	case f.Fault == subscription.FaultTransient:
		if h.transient == 0 {
			h.transientSince = c.now
		}
		h.until = c.now.Add(min(ShortWait<<min(h.transient, 10), FirstWait))
		h.transient++
	case f.Fault == subscription.FaultSink || len(d.items) == 0:
		c.health.sinkFailed(c.now, f, c.cursor.Holds)
		c.retries.postponeReplay(c.now, d, c.health.until)
	case f.Fault == subscription.FaultPark && d.indivisible():
		c.parkAt(d, f)
	case f.Fault == subscription.FaultSize && !d.indivisible():
		h.batchSize = min(len(d.items)/2, c.window.narrow(d))
		h.growAt = c.now.Add(sizeBackoffFactor * c.now.Sub(d.at))
	case !d.indivisible() || !alone && !d.retry && f.Fault == subscription.FaultUnclear:
		c.window.narrow(d)
		h.batchSize, h.concurrency, h.widenAt = 1, 1, c.now.Add(WidenAfter)
	default:
		c.eventFailed(d, f)
	}
}

// sinkFailed marks the sink as down and backs off exponentially. It corrects the failure count of the suspect in
// holds.
func (h *health) sinkFailed(now time.Time, f *subscription.Failure, holds map[subscription.HoldKey]subscription.Hold) {
	h.clearSuspect(holds)
	if !h.sinkDown {
		h.downSince = now
	}
	h.last, h.sinkDown, h.repeatAt = f, true, time.Time{}
	h.batchSize, h.concurrency = 1, 1
	wait := min(FirstWait<<min(h.backoffs, 10), MaxWait)
	h.backoffs++
	h.until = now.Add(max(wait, f.RetryAfter))
}

// clearSuspect discounts the suspect's last failure, because the sink is failing other events too.
func (h *health) clearSuspect(holds map[subscription.HoldKey]subscription.Hold) {
	if s := h.suspect; s != nil {
		h.suspect = nil
		if hold, ok := holds[s.key]; ok {
			hold.Tries = max(hold.Tries-1, 0)
			holds[s.key] = hold
		}
	}
}

// eventFailed handles the failure of a delivery with a single event.
func (c *Core) eventFailed(d *Delivery, f *subscription.Failure) {
	it, certain := d.items[0], f.Fault != subscription.FaultUnclear
	before := it.stream.failed
	c.seq++
	it.stream.failed = c.seq
	if c.set.Strict {
		c.failedStrict(d, f)
		return
	}
	if !certain && (c.health.sinkDown || before == 0 && c.health.isWitness(d)) {
		c.health.streamsFailed(c.now, f, c.cursor.Holds)
		c.retries.postponeReplay(c.now, d, c.health.until)
		return
	}
	p := d.holdKey()
	if !c.holdAt(p, it, f) {
		return
	}
	if certain {
		c.blame(p)
		c.retries.honorRetryAfter(c.now, p, f.RetryAfter)
		return
	}
	if before == 0 {
		before = d.ID
	}
	if s := c.health.suspect; s != nil { // two concurrent failures provide no evidence about either
		if s.key == p { // the stream's newest failure decides, which may be that of a later event
			s.exempt = f.Partial
		}
		c.health.unproven = c.health.unproven || !f.Partial
		c.retries.postpone(c.now, p, max(2*WitnessWait, min(c.set.retryDelay(c.cursor.Holds[p].Tries), MaxWait)))
		return
	}
	proven := c.health.lastSuccess > before || c.now.Sub(c.health.lastSuccessAt) < recentSuccess
	c.health.suspect = &suspect{key: p, at: c.seq, proven: proven, exempt: f.Partial, until: c.now.Add(WitnessWait)}
}

// isWitness reports whether d started after the suspect failed and belongs to another stream. If so, its result
// attributes the suspect's failure.
func (h *health) isWitness(d *Delivery) bool {
	s := h.suspect
	return s != nil && d.ID > s.at && d.items[0].stream.key != s.key.Stream()
}

// holdAt creates or updates the hold for a failed event. It returns false if the limit on holds has been reached.
func (c *Core) holdAt(p subscription.HoldKey, it *item, f *subscription.Failure) bool {
	h, known := c.cursor.Holds[p]
	if !known && !canHold(&c.cursor, p) {
		c.tooManyHolds(f)
		return false
	}
	h.Revision, h.Offset, h.Recorded = it.event.View.Revision, it.offset(), it.event.View.Recorded
	if h.Tries++; h.Tries == 1 {
		h.Since = c.now.UnixMilli()
	}
	h.Newest = 0
	c.cursor.Holds[p] = h
	c.explainHold(p, it.event, f)
	if c.writes.changed(c.now); p.Alone == 0 {
		it.stream.held = true
	}
	switch {
	case f.Lost && h.Tries == 1:
		c.retries.postpone(c.now, p, 0)
	case f.Partial:
		c.retries.postpone(c.now, p, min(FirstWait<<min(h.Tries-1, 10), MaxWait))
	default:
		c.retries.postpone(c.now, p, c.set.retryDelay(h.Tries))
	}
	return true
}

// tooManyHolds backs off as for an unavailable sink, because so many failures are unlikely to be caused by individual
// events.
func (c *Core) tooManyHolds(f *subscription.Failure) {
	backOff, holds := c.health.streamsFailed, c.cursor.Holds
	if c.set.Strict { // no other stream can be tried
		backOff = c.health.sinkFailed
	}
	backOff(c.now, &subscription.Failure{Fault: subscription.FaultSink, Code: f.Code, Table: f.Table, Column: f.Column,
		Message: fmt.Sprintf("%d streams or events are parked or failing, which is the maximum; fix the cause and replay them, or skip them", len(holds))}, holds)
}

// retryDelay returns the delay after the given number of failures. Unless Every is set, it doubles each time, so that
// all attempts together span AtLeast.
func (s *Settings) retryDelay(tries int) time.Duration {
	if s.Every > 0 {
		return s.Every
	}
	n := min(max(s.Attempts-1, 1), 20)
	first := max(s.AtLeast/time.Duration(1<<n-1), 10*time.Millisecond)
	return min(first<<min(tries-1, 20), max(MaxWait, s.AtLeast))
}

// markHealthy records a successful delivery, which proves that the sink is up.
func (c *Core) markHealthy(d *Delivery) {
	h := &c.health
	if h.sinkDown {
		h.sinkDown, h.backoffs, h.widenAt, h.repeatAt = false, 0, c.now.Add(WidenAfter), time.Time{}
	}
	if c.set.Shared && !h.probing() {
		h.concurrency = c.set.Concurrency
	}
	h.tries, h.transient = 0, 0
	if !h.growAt.After(c.now) {
		h.batchSize = min(max(h.batchSize*2, 1), c.set.Batch)
	}
	h.lastSuccess, h.lastSuccessAt = max(h.lastSuccess, d.ID), c.now
	if c.health.isWitness(d) {
		s := h.suspect
		h.suspect = nil
		c.resolve(s)
	}
	if h.unproven {
		h.unproven = false
		c.retries.retryOverdue(c.now, &c.set)
	}
}

// expireSuspect resolves the suspect if no other stream has provided evidence in time, and reports whether it did.
func (c *Core) expireSuspect() bool {
	s := c.health.suspect
	if s == nil || len(c.deliveries.inFlight) > 0 || s.until.After(c.now) {
		return false
	}
	c.health.suspect = nil
	c.resolve(s)
	return true
}

// resolve attributes the failure of a suspect that has not been cleared. If no other stream had succeeded before the
// failure, the sink may have been down until now. That proves nothing, so the event is retried after the next success.
func (c *Core) resolve(s *suspect) {
	switch {
	case s.exempt:
	case s.proven:
		c.blame(s.key)
	default:
		c.health.unproven = true
	}
}

// isOverdue reports whether an event has been failing for at least Settings.AtLeast.
func (s *Settings) isOverdue(now time.Time, h subscription.Hold) bool {
	return now.UnixMilli()-h.Since >= s.AtLeast.Milliseconds()
}

// blame attributes a failure to the event, and applies the error policy once its attempts are exhausted.
func (c *Core) blame(p subscription.HoldKey) {
	h, ok := c.cursor.Holds[p]
	if !ok || h.Parked() || h.Tries == 0 { // the hold may have moved on to an event that has not failed
		return
	}
	h.Proven++
	c.cursor.Holds[p] = h
	switch old := c.set.isOverdue(c.now, h); {
	case old && h.Proven >= c.set.Attempts:
		c.giveUp(p, h)
	case old:
		c.retries.postpone(c.now, p, max(overdueRetryDelay, c.set.Every))
	}
}

// giveUp applies the error policy to a hold.
func (c *Core) giveUp(p subscription.HoldKey, h subscription.Hold) {
	c.retries.endReplay(p)
	switch {
	case c.set.OnError == StopAll:
		c.health.stop(fmt.Sprintf("%s failed at revision %d (attempts: %d): %s%s", p, h.Revision, h.Tries, h.Reason, ThenResume))
	case c.set.OnError == SkipEvent:
		c.counts.Skipped++
		c.skipHeld(p)
	case c.set.OnError == ParkEvent && p.Alone == 0:
		alone := subscription.HoldKey{Topic: p.Topic, Key: p.Key, Alone: h.Revision}
		if !canHold(&c.cursor, alone) {
			c.tooManyHolds(c.health.last)
			return
		}
		h.Next = 0
		c.cursor.Holds[alone] = h
		c.counts.Parked++
		c.skipHeld(p)
		c.unparkIfDeleted(alone)
		c.writes.must = true // store the hold before delivering later events
	case c.set.OnError == WaitForIt:
	default:
		c.park(p, h)
	}
}

// park stores a hold without a retry time, so that it waits for an operator.
func (c *Core) park(p subscription.HoldKey, h subscription.Hold) {
	c.makeFinal()
	c.deliveries.cancelReplay(p)
	h.Next = 0
	c.cursor.Holds[p] = h
	c.counts.Parked++
	c.writes.changed(c.now)
	c.unparkIfDeleted(p)
}

// parkAt parks the delivery's event or stream at the sink's request.
func (c *Core) parkAt(d *Delivery, f *subscription.Failure) {
	if c.set.Strict {
		c.parkStrict(d, f)
		return
	}
	p := d.holdKey()
	if !c.holdAt(p, d.items[0], f) {
		return
	}
	if c.set.OnError == ParkEvent {
		c.giveUp(p, c.cursor.Holds[p])
		return
	}
	c.retries.endReplay(p)
	c.park(p, c.cursor.Holds[p])
}

// holdKey returns the key of the hold to use if the delivery's first event fails.
func (d *Delivery) holdKey() subscription.HoldKey {
	if d.replay != nil {
		return d.replay.key
	}
	return d.items[0].stream.key
}

// skipHeld lets a held stream continue after the event that blocks it.
func (c *Core) skipHeld(p subscription.HoldKey) {
	c.makeFinal()
	c.retries.endReplay(p)
	c.deliveries.cancelReplay(p)
	h := c.cursor.Holds[p]
	if c.writes.changed(c.now); p.Alone != 0 {
		c.releaseHold(p)
		return
	}
	c.cursor.Holds[p] = subscription.Hold{Revision: h.Revision + 1, Offset: h.Offset, Recorded: h.Recorded, Next: c.now.UnixMilli(), Newest: h.Newest}
	c.retries.scheduleRetry(c.now)
}

// stop halts delivery until an operator resumes the lane. The reason must state the remedy.
func (h *health) stop(why string) { h.stopped = why }

// ThenResume is the remedy that ends the reason for a stop.
const ThenResume = "; fix the cause, then run `gesta subscriptions resume`"

// raiseConcurrency doubles the concurrency, up to limit, after a period without failures.
func (h *health) raiseConcurrency(now time.Time, limit int) {
	if h.sinkDown || h.concurrency >= limit || h.widenAt.After(now) {
		return
	}
	h.concurrency = min(h.concurrency*2, limit)
	h.widenAt = now.Add(WidenAfter)
}

// isBlocked reports whether the whole lane is stopped or backing off.
func (h *health) isBlocked(now time.Time) bool { return h.stopped != "" || h.until.After(now) }

// resume clears a stop and any backoff, so that delivery continues immediately.
func (h *health) resume() {
	h.stopped, h.until, h.repeatAt, h.backoffs, h.tries = "", time.Time{}, time.Time{}, 0, 0
}
