package lane

import (
	"cmp"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

// This file attributes failures to the event or the sink by comparing streams. The events of a failed batch are retried
// one unit at a time, and those of a failed unit one at a time. An event that fails on its own gets a hold and is
// retried, while other streams continue. If another stream's next event fails too, the sink is considered down:
// failures are not counted, and the lane periodically probes with a single unit. Otherwise, the failure is attributed to
// the event. The error policy applies after enough attempts, provided that one of them has directly followed the
// success of another delivery; see isTested.

// health is the core's assessment of the sink.
type health struct {
	batchSize, concurrency int // current batch size and concurrency, reduced after a failure
	widenAt                time.Time
	growAt                 time.Time // when the batch size may grow again after FaultSize
	timeoutsUntil          time.Time // until when further streams are expected to hang; see pickUntried
	failures               int
	suspect                *suspect
	lastSuccess            uint64 // ID of the newest successful delivery, and the time of the last success
	lastSuccessAt          time.Time
	sinkDown               bool // the sink is considered down
	unattributed           bool // an event is failing, and no other stream has provided evidence
	backoffs               int  // number of consecutive backoffs
	transient              int  // number of consecutive transient failures since transientSince
	transientSince         time.Time
	backoffUntil           time.Time
	downSince              time.Time
	retryFailingAt         time.Time // set while the sink is down for some streams at least: when to retry those
	stopReason             string    // if not empty, why the lane is stopped until an operator resumes it
	attempts               int       // in strict order, the failure count of the first event
	failingSince           time.Time // time of the first of those failures
	lastFailure            *subscription.Failure
	lastFailed             subscription.HoldKey // the event of the last failure; its revision is 0 if that no longer blocks anything
}

// suspect is an event that failed on its own and whose failure has not been attributed yet.
type suspect struct {
	key       subscription.HoldKey
	seq       uint64    // sequence number of the failure
	confirmed bool      // another stream succeeded recently or since the previous failure
	exempt    bool      // the failure does not count, because it is a partial outage
	final     bool      // the error policy applies if the failure is attributed, so the event is not retried meanwhile
	deadline  time.Time // deadline for evidence from another stream
}

const (
	// InitialBackoff and MaxBackoff bound the backoff while a sink is unavailable.
	InitialBackoff = time.Second
	MaxBackoff     = 30 * time.Second
	// TransientBackoff is the initial delay after a transient failure.
	TransientBackoff = 20 * time.Millisecond
	// overdueRetryDelay is the retry delay for an event that has been failing for MinRetryDuration while the sink is
	// up.
	overdueRetryDelay = 200 * time.Millisecond
	// AttributionTimeout is how long to wait for another stream's event that could attribute a failure.
	AttributionTimeout = time.Second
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
	return h.transient > 1 && now.Sub(h.transientSince) >= MaxBackoff
}

// probing reports whether the next deliveries serve to attribute a failure.
func (h *health) probing() bool { return h.suspect != nil || h.sinkDown }

// handleFailure handles a failed delivery. None of its events is complete.
func (c *Core) handleFailure(d *Delivery, f *subscription.Failure) {
	h := &c.health
	alone := h.failures == d.failures // no other delivery failed in the meantime
	h.failures++
	c.counts.Failures++
	if took := c.now.Sub(d.sentAt); took >= WidenAfter && !d.retry && !c.mode.Is(Consumers) {
		h.timeoutsUntil = c.now.Add(2 * took)
	}
	if d.isLate() && c.checkpoint.Holds[d.replay.key].FirstOffset != 0 { // a parked commit is neither split nor retried
		c.parkFailedReplay(d, f)
		return
	}
	if h.lastFailure = f; len(d.items) > 0 {
		h.lastFailed = d.items[0].key()
		c.retries.pointAtFailure(d)
	}
	if f.Event.EventRevision != 0 {
		h.lastFailed = f.Event
	}
	if c.mode.HasUnits() && f.Fault == subscription.FaultUnknown && f.Lost && len(d.items) > 0 && !d.items[0].lost {
		d.items[0].lost = true // more likely a database restart than a bad event, and isolating one would split units
		return
	}
	if c.mode.Is(Mirror) && len(d.items) > 0 && c.handleMirrorFailure(d, f) {
		return
	}
	timedOutAlone := f.Fault == subscription.FaultSize && f.MayBeOutage && d.indivisible()
	if (f.Partial && !c.mode.IsStrict() || timedOutAlone) && !c.mode.Is(Mirror) {
		unclear := *f
		unclear.Fault, f = subscription.FaultUnknown, &unclear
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
		h.backoffUntil = c.now.Add(backoff(TransientBackoff, h.transient, InitialBackoff))
		h.transient++
	case f.Fault == subscription.FaultSink || len(d.items) == 0:
		c.sinkFailed(f)
		c.postponeReplay(d)
	case f.Fault == subscription.FaultPark && d.indivisible():
		c.parkAt(d, f)
	case f.Fault == subscription.FaultSize && !d.indivisible():
		h.batchSize = min(len(d.items)/2, c.window.narrow(d))
		h.growAt = c.now.Add(sizeBackoffFactor * c.now.Sub(d.sentAt))
	case !d.indivisible() || !alone && !d.retry && f.Fault == subscription.FaultUnknown:
		c.window.narrow(d)
		h.batchSize, h.concurrency, h.widenAt = 1, 1, c.now.Add(WidenAfter)
	default:
		c.eventFailed(d, f)
	}
}

// sinkFailed marks the sink as down and backs off exponentially. It discounts the suspect's last failure.
func (c *Core) sinkFailed(f *subscription.Failure) {
	h := &c.health
	if s := h.suspect; s != nil && c.checkpoint.Holds[s.key].Attempts > 0 {
		hold := c.checkpoint.Holds[s.key]
		hold.Attempts--
		c.checkpoint.Holds[s.key] = hold
	}
	if !h.sinkDown {
		h.downSince = c.now
	}
	h.lastFailure, h.sinkDown, h.suspect, h.retryFailingAt = f, true, nil, time.Time{}
	h.batchSize, h.concurrency = 1, 1
	h.backoffUntil = c.now.Add(max(backoff(InitialBackoff, h.backoffs, MaxBackoff), f.RetryAfter))
	h.backoffs++
}

// backoff returns the delay after n earlier backoffs. It doubles from initial up to limit.
func backoff(initial time.Duration, n int, limit time.Duration) time.Duration {
	return min(initial<<min(n, 10), limit)
}

// eventFailed handles the failure of a delivery with a single event.
func (c *Core) eventFailed(d *Delivery, f *subscription.Failure) {
	it, certain := d.items[0], f.Fault != subscription.FaultUnknown
	before := it.stream.failed
	c.seq++
	it.stream.failed = c.seq
	if c.mode.IsStrict() {
		c.handleStrictFailure(d, f)
		return
	}
	if !certain && (c.health.sinkDown || before == 0 && c.health.isWitness(d)) {
		c.streamsFailed(f)
		c.postponeReplay(d)
		return
	}
	p := d.holdKey()
	if !c.holdAt(p, it, f) {
		return
	}
	if certain {
		c.attributeFailure(p, c.isLastAttempt(p))
		if h, held := c.checkpoint.Holds[p]; held && !h.Parked() && f.RetryAfter > 0 {
			c.retries.postpone(c.now, p, f.RetryAfter)
		}
		return
	}
	tested := !f.Partial && c.isTested(p, d)
	if !tested && !f.Partial && c.isLastAttempt(p) {
		c.health.unattributed = true
	}
	if s := c.health.suspect; s != nil { // two concurrent failures provide no evidence about either
		if s.key == p { // the stream's newest failure decides, which may be that of a later event
			s.exempt = f.Partial
		}
		c.health.unattributed = c.health.unattributed || !f.Partial
		c.retries.postpone(c.now, p, max(2*AttributionTimeout, min(c.settings.retryDelay(c.checkpoint.Holds[p].Attempts), MaxBackoff)))
		return
	}
	c.health.suspect = &suspect{
		key: p, seq: c.seq, exempt: f.Partial, deadline: c.now.Add(AttributionTimeout),
		confirmed: c.health.lastSuccess > cmp.Or(before, d.ID) || c.now.Sub(c.health.lastSuccessAt) < recentSuccess,
		final:     tested && c.isLastAttempt(p),
	}
}

// isTested records an ambiguous failure of a held event. It reports whether the event has failed directly after the
// success of a delivery that began after its first failure. Until then, such a success causes an immediate retry, so that
// a valid event is delivered between two outages.
func (c *Core) isTested(p subscription.HoldKey, d *Delivery) bool {
	key := p.Event(d.items[0].event.View.Revision)
	note := c.retries.notes[key]
	direct := !d.successAt.Before(note.last) || d.sentAt.Sub(d.successAt) < AttributionTimeout
	note.tested, note.last = note.tested || direct && d.lastSuccess > note.first, c.now
	c.retries.notes[key] = note
	if c.retries.untested[p] = note.first; note.tested {
		delete(c.retries.untested, p)
	}
	return note.tested
}

// isLastAttempt reports whether the attempts of a hold are exhausted once its newest failure is attributed to it.
func (c *Core) isLastAttempt(p subscription.HoldKey) bool {
	h := c.checkpoint.Holds[p]
	return h.Attributed+1 >= c.settings.Attempts && c.settings.isOverdue(c.now, h)
}

// isWitness reports whether d started after the suspect failed and belongs to another stream. If so, its result
// attributes the suspect's failure.
func (h *health) isWitness(d *Delivery) bool {
	s := h.suspect
	return s != nil && d.ID > s.seq && d.items[0].stream.key != s.key.Stream()
}

// holdAt creates or updates the hold for a failed event. It returns false if the limit on holds has been reached.
func (c *Core) holdAt(p subscription.HoldKey, it *item, f *subscription.Failure) bool {
	h, known := c.checkpoint.Holds[p]
	if !known && !canHold(&c.checkpoint, p) {
		c.backOffAtHoldLimit(f)
		return false
	}
	h.Revision, h.Offset, h.Recorded, h.Newest = it.event.View.Revision, it.offset(), it.event.View.Recorded, 0
	h.Deletion = it.event.Removes()
	c.recordHoldFailure(p, h, it.event, f)
	it.stream.held = it.stream.held || p.EventRevision == 0
	h = c.checkpoint.Holds[p]
	switch {
	case f.Lost && h.Attempts == 1:
		c.retries.postpone(c.now, p, 0)
	case f.Partial:
		c.retries.postpone(c.now, p, backoff(InitialBackoff, h.Attempts-1, MaxBackoff))
	default:
		c.retries.postpone(c.now, p, c.settings.retryDelay(h.Attempts))
	}
	return true
}

// backOffAtHoldLimit backs off as for an unavailable sink, because so many failures are unlikely to be caused by
// individual events.
func (c *Core) backOffAtHoldLimit(f *subscription.Failure) {
	f = &subscription.Failure{Fault: subscription.FaultSink, Code: f.Code, Table: f.Table, Column: f.Column,
		Message: fmt.Sprintf("%d streams or events are parked or failing, which is the maximum; fix the cause and replay them, or skip them", len(c.checkpoint.Holds))}
	if c.mode.IsStrict() { // no other stream can be tried
		c.sinkFailed(f)
	} else {
		c.streamsFailed(f)
	}
}

// retryDelay returns the delay after the given number of failures. Unless RetryInterval is set, it doubles each time,
// so that all attempts together span MinRetryDuration.
func (s *Settings) retryDelay(attempts int) time.Duration {
	if s.RetryInterval > 0 {
		return s.RetryInterval
	}
	n := min(max(s.Attempts-1, 1), 20)
	first := max(s.MinRetryDuration/time.Duration(1<<n-1), 10*time.Millisecond)
	return min(first<<min(attempts-1, 20), max(MaxBackoff, s.MinRetryDuration))
}

// markHealthy records a successful delivery, which proves that the sink is up.
func (c *Core) markHealthy(d *Delivery) {
	h := &c.health
	if h.sinkDown {
		h.sinkDown, h.backoffs, h.widenAt, h.retryFailingAt = false, 0, c.now.Add(WidenAfter), time.Time{}
	}
	if c.mode.Is(Consumers) && !h.probing() {
		h.concurrency = c.settings.Concurrency
	}
	h.attempts, h.transient = 0, 0
	if !h.growAt.After(c.now) {
		h.batchSize = min(max(h.batchSize*2, 1), c.settings.BatchEvents)
	}
	h.lastSuccess, h.lastSuccessAt = max(h.lastSuccess, d.ID), c.now
	if c.health.isWitness(d) {
		c.resolveSuspect()
	}
	if h.unattributed {
		h.unattributed = false
		c.retries.retryOverdue(c.now, &c.settings)
	}
	c.retries.retryUntested(c.now, d.ID)
}

// expireSuspect resolves the suspect if no other stream has provided evidence in time, and reports whether it did.
func (c *Core) expireSuspect() bool {
	s := c.health.suspect
	if s == nil || len(c.deliveries.inFlight) > c.deliveries.retries || s.deadline.After(c.now) {
		return false
	}
	c.resolveSuspect()
	return true
}

// resolveSuspect attributes the failure of a suspect that has not been cleared. If no other stream had succeeded before
// the failure, the sink may have been down until now. That proves nothing, so the event is retried after the next
// success.
func (c *Core) resolveSuspect() {
	s := c.health.suspect
	switch c.health.suspect = nil; {
	case s.exempt:
	case s.confirmed:
		c.attributeFailure(s.key, s.final)
	default:
		c.health.unattributed = true
	}
}

// isOverdue reports whether an event has been failing for at least Settings.MinRetryDuration.
func (s *Settings) isOverdue(now time.Time, h subscription.Hold) bool {
	return now.UnixMilli()-h.Since >= s.MinRetryDuration.Milliseconds()
}

// attributeFailure attributes a failure to the event, and applies the error policy if it is final.
func (c *Core) attributeFailure(p subscription.HoldKey, final bool) {
	h, ok := c.checkpoint.Holds[p]
	if !ok || h.Parked() || h.Attempts == 0 { // the hold may have moved on to an event that has not failed
		return
	}
	h.Attributed++
	c.checkpoint.Holds[p] = h
	if final {
		c.applyErrorPolicy(p, h)
	} else if c.settings.isOverdue(c.now, h) && c.retries.replayOf(p) == nil {
		c.retries.postpone(c.now, p, max(overdueRetryDelay, c.settings.RetryInterval))
	}
}

// applyErrorPolicy applies the error policy to a hold.
func (c *Core) applyErrorPolicy(p subscription.HoldKey, h subscription.Hold) {
	c.retries.endReplay(p)
	switch {
	case c.settings.OnError == StopAll:
		c.health.stop(fmt.Sprintf("%s failed at revision %d (attempts: %d): %s%s", p, h.Revision, h.Attempts, h.Reason, ResumeHint))
	case c.settings.OnError == SkipEvent:
		c.skipHeld(p)
	case c.settings.OnError == ParkEvent && p.EventRevision == 0:
		alone := p.Event(h.Revision)
		if !canHold(&c.checkpoint, alone) {
			c.backOffAtHoldLimit(c.health.lastFailure)
			return
		}
		c.passHeldEvent(p)
		c.park(alone, h)
		c.writes.required = true // store the hold before delivering later events
	case c.settings.OnError == RetryForever:
	default:
		c.park(p, h)
	}
}

// park stores a hold without a retry time, so that it waits for an operator.
func (c *Core) park(p subscription.HoldKey, h subscription.Hold) {
	c.makeFinal()
	c.retries.endReplay(p)
	h.RetryAt, h.WasParked = 0, c.mode.guarded
	c.checkpoint.Holds[p] = h
	c.counts.Parked++
	c.writes.changed(c.now)
	c.unparkIfDeleted(p)
}

// parkAt parks the delivery's event or stream at the sink's request. In strict order, the lane stops for an operator
// unless the error policy skips or parks the event.
func (c *Core) parkAt(d *Delivery, f *subscription.Failure) {
	p, it, policy := d.holdKey(), d.items[0], c.settings.OnError
	switch strict := c.mode.IsStrict(); {
	case strict && d.isLate():
		c.parkFailedReplay(d, f)
	case strict && (policy == SkipEvent || policy == ParkEvent):
		c.applyErrorPolicyStrict(it, f)
	case strict:
		c.health.stop(fmt.Sprintf("revision %d of %s failed permanently (%s) and blocks later events because the order is strict; "+
			"skip it with %s", it.event.View.Revision, it.stream.key, f, SkipCommand(c.settings.Name, it.key())))
	case !c.holdAt(p, it, f):
	case policy == ParkEvent:
		c.applyErrorPolicy(p, c.checkpoint.Holds[p])
	default:
		c.park(p, c.checkpoint.Holds[p])
	}
}

// holdKey returns the key of the hold to use if the delivery's first event fails.
func (d *Delivery) holdKey() subscription.HoldKey {
	if d.replay != nil {
		return d.replay.key
	}
	return d.items[0].stream.key
}

// stop halts delivery until an operator resumes the lane. The reason must state the remedy.
func (h *health) stop(reason string) { h.stopReason = reason }

// ResumeHint is the remedy that ends the reason for a stop.
const ResumeHint = "; fix the cause, then run `gesta subscriptions resume`"

// raiseConcurrency doubles the concurrency, up to limit, after a period without failures.
func (h *health) raiseConcurrency(now time.Time, limit int) {
	if h.sinkDown || h.concurrency >= limit || h.widenAt.After(now) {
		return
	}
	h.concurrency = min(h.concurrency*2, limit)
	h.widenAt = now.Add(WidenAfter)
}

// isBlocked reports whether the whole lane is stopped or backing off.
func (h *health) isBlocked(now time.Time) bool {
	return h.stopReason != "" || h.backoffUntil.After(now)
}

// resume clears a stop and any backoff, so that delivery continues immediately.
func (h *health) resume() {
	h.stopReason, h.backoffUntil, h.retryFailingAt, h.backoffs, h.attempts = "", time.Time{}, time.Time{}, 0, 0
}
