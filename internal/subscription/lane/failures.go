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

// failureHandler attributes failures to an event or the sink, maintains the sink's health, and applies the error policy.
type failureHandler struct {
	*shared
	window      *window
	deliveries  *deliveries
	writes      *writeScheduler
	health      *health
	progress    *progress
	retries     *retries
	deadLetters *deadLetters
}

// handleFailure handles a failed delivery. None of its events is complete.
func (fh *failureHandler) handleFailure(d *Delivery, f *subscription.Failure) {
	h := fh.health
	alone := h.failures == d.failures // no other delivery failed in the meantime
	h.failures++
	fh.counts.Failures++
	if took := fh.now.Sub(d.sentAt); took >= WidenAfter && !d.retry && !fh.mode.Is(Consumers) {
		h.timeoutsUntil = fh.now.Add(2 * took)
	}
	if d.isLate() && fh.progress.Holds[d.replay.key].FirstOffset != 0 { // a parked commit is neither split nor retried
		fh.deadLetters.parkFailedReplay(d, f)
		return
	}
	if h.lastFailure = f; len(d.items) > 0 {
		h.lastFailed = d.items[0].key()
		fh.retries.pointAtFailure(d)
	}
	if f.Event.EventRevision != 0 {
		h.lastFailed = f.Event
	}
	if fh.mode.HasUnits() && f.Fault == subscription.FaultUnknown && f.Lost && len(d.items) > 0 && !d.items[0].lost {
		d.items[0].lost = true // more likely a database restart than a bad event, and isolating one would split units
		return
	}
	if fh.mode.Is(Mirror) && len(d.items) > 0 && fh.handleMirrorFailure(d, f) {
		return
	}
	timedOutAlone := f.Fault == subscription.FaultSize && f.MayBeOutage && d.indivisible()
	if (f.Partial && !fh.mode.IsStrict() || timedOutAlone) && !fh.mode.Is(Mirror) {
		unclear := *f
		unclear.Fault, f = subscription.FaultUnknown, &unclear
	}
	if len(d.items) == 1 && f.Fault != subscription.FaultSink && !(f.Fault == subscription.FaultTransient && f.Lost) {
		d.items[0].stream.failing = true
	}
	switch {
	case f.Fault == subscription.FaultStop:
		fh.health.stopAfter(f)
	case f.Fault == subscription.FaultTransient && f.Lost: // a consumer disconnected, which is routine
	case f.Fault == subscription.FaultTransient:
		if h.transient == 0 {
			h.transientSince = fh.now
		}
		h.backoffUntil = fh.now.Add(backoff(TransientBackoff, h.transient, InitialBackoff))
		h.transient++
	case f.Fault == subscription.FaultSink || len(d.items) == 0:
		fh.sinkFailed(f)
		fh.postponeReplay(d)
	case f.Fault == subscription.FaultPark && d.indivisible():
		fh.parkAt(d, f)
	case f.Fault == subscription.FaultSize && !d.indivisible():
		h.batchSize = min(len(d.items)/2, fh.window.narrow(d))
		h.growAt = fh.now.Add(sizeBackoffFactor * fh.now.Sub(d.sentAt))
	case !d.indivisible() || !alone && !d.retry && f.Fault == subscription.FaultUnknown:
		fh.window.narrow(d)
		h.batchSize, h.concurrency, h.widenAt = 1, 1, fh.now.Add(WidenAfter)
	default:
		fh.eventFailed(d, f)
	}
}

// sinkFailed marks the sink as down and backs off exponentially. It discounts the suspect's last failure.
func (fh *failureHandler) sinkFailed(f *subscription.Failure) {
	h := fh.health
	if s := h.suspect; s != nil && fh.progress.Holds[s.key].Attempts > 0 {
		hold := fh.progress.Holds[s.key]
		hold.Attempts--
		fh.progress.Holds[s.key] = hold
	}
	if !h.sinkDown {
		h.downSince = fh.now
	}
	h.lastFailure, h.sinkDown, h.suspect, h.retryFailingAt = f, true, nil, time.Time{}
	h.batchSize, h.concurrency = 1, 1
	h.backoffUntil = fh.now.Add(max(backoff(InitialBackoff, h.backoffs, MaxBackoff), f.RetryAfter))
	if f.LoginRejected {
		h.backoffUntil = fh.now.Add(InitialBackoff)
	}
	h.backoffs++
}

// eventFailed handles the failure of a delivery with a single event.
func (fh *failureHandler) eventFailed(d *Delivery, f *subscription.Failure) {
	it, certain := d.items[0], f.Fault != subscription.FaultUnknown
	before := it.stream.failed
	fh.seq++
	it.stream.failed = fh.seq
	if fh.mode.IsStrict() {
		fh.handleStrictFailure(d, f)
		return
	}
	if !certain && (fh.health.sinkDown || before == 0 && fh.health.isWitness(d)) {
		fh.streamsFailed(f)
		fh.postponeReplay(d)
		return
	}
	p := d.holdKey()
	if !fh.holdAt(p, it, f) {
		return
	}
	if certain {
		fh.attributeFailure(p, fh.progress.isLastAttempt(p))
		if h, held := fh.progress.Holds[p]; held && !h.Parked() && f.RetryAfter > 0 {
			fh.retries.postpone(p, f.RetryAfter)
		}
		return
	}
	tested := !f.Partial && fh.retries.isTested(p, d)
	if !tested && !f.Partial && fh.progress.isLastAttempt(p) {
		fh.health.unattributed = true
	}
	if s := fh.health.suspect; s != nil { // two concurrent failures provide no evidence about either
		if s.key == p { // the stream's newest failure decides, which may be that of a later event
			s.exempt = f.Partial
		}
		fh.health.unattributed = fh.health.unattributed || !f.Partial
		fh.retries.postpone(p, max(2*AttributionTimeout, min(fh.settings.retryDelay(fh.progress.Holds[p].Attempts), MaxBackoff)))
		return
	}
	fh.health.suspect = &suspect{
		key: p, seq: fh.seq, exempt: f.Partial, deadline: fh.now.Add(AttributionTimeout),
		confirmed: fh.health.lastSuccess > cmp.Or(before, d.ID) || fh.now.Sub(fh.health.lastSuccessAt) < recentSuccess,
		final:     tested && fh.progress.isLastAttempt(p),
	}
}

// isTested records an ambiguous failure of a held event. It reports whether the event has failed directly after the
// success of a delivery that began after its first failure. Until then, such a success causes an immediate retry, so that
// a valid event is delivered between two outages.
func (q *retries) isTested(p subscription.HoldKey, d *Delivery) bool {
	key := p.Event(d.items[0].event.View.Revision)
	note := q.notes[key]
	direct := !d.successAt.Before(note.last) || d.sentAt.Sub(d.successAt) < AttributionTimeout
	note.tested, note.last = note.tested || direct && d.lastSuccess > note.first, q.now
	q.notes[key] = note
	if q.untested[p] = note.first; note.tested {
		delete(q.untested, p)
	}
	return note.tested
}

// isLastAttempt reports whether the attempts of a hold are exhausted once its newest failure is attributed to it.
func (pr *progress) isLastAttempt(p subscription.HoldKey) bool {
	h := pr.Holds[p]
	return h.Attributed+1 >= pr.settings.Attempts && pr.settings.isOverdue(pr.now, h)
}

// holdAt creates or updates the hold for a failed event. It returns false if the limit on holds has been reached.
func (fh *failureHandler) holdAt(p subscription.HoldKey, it *item, f *subscription.Failure) bool {
	h, known := fh.progress.Holds[p]
	if !known && !canHold(&fh.progress.Checkpoint, p) {
		fh.backOffAtHoldLimit(f)
		return false
	}
	h.Revision, h.Offset, h.Recorded, h.Newest = it.event.View.Revision, it.offset(), it.event.View.Recorded, 0
	h.Deletion = it.event.Removes()
	fh.retries.recordHoldFailure(p, h, it.event, f)
	it.stream.held = it.stream.held || p.EventRevision == 0
	h = fh.progress.Holds[p]
	switch {
	case f.Lost && h.Attempts == 1:
		fh.retries.postpone(p, 0)
	case f.Partial:
		fh.retries.postpone(p, backoff(InitialBackoff, h.Attempts-1, MaxBackoff))
	default:
		fh.retries.postpone(p, fh.settings.retryDelay(h.Attempts))
	}
	return true
}

// backOffAtHoldLimit backs off as for an unavailable sink, because so many failures are unlikely to be caused by
// individual events.
func (fh *failureHandler) backOffAtHoldLimit(f *subscription.Failure) {
	f = &subscription.Failure{Fault: subscription.FaultSink, Code: f.Code, Table: f.Table, Column: f.Column,
		Message: fmt.Sprintf("%d streams or events are parked or failing, which is the maximum; fix the cause and replay them, or skip them", len(fh.progress.Holds))}
	if fh.mode.IsStrict() { // no other stream can be tried
		fh.sinkFailed(f)
	} else {
		fh.streamsFailed(f)
	}
}

// markHealthy records a successful delivery, which proves that the sink is up.
func (fh *failureHandler) markHealthy(d *Delivery) {
	h := fh.health
	if h.sinkDown {
		h.sinkDown, h.backoffs, h.widenAt, h.retryFailingAt = false, 0, fh.now.Add(WidenAfter), time.Time{}
	}
	if fh.mode.Is(Consumers) && !h.probing() {
		h.concurrency = fh.settings.Concurrency
	}
	h.attempts, h.transient = 0, 0
	if !h.growAt.After(fh.now) {
		h.batchSize = min(max(h.batchSize*2, 1), fh.settings.BatchEvents)
	}
	h.lastSuccess, h.lastSuccessAt = max(h.lastSuccess, d.ID), fh.now
	if fh.health.isWitness(d) {
		fh.resolveSuspect()
	}
	if h.unattributed {
		h.unattributed = false
		fh.retries.retryOverdue()
	}
	fh.retries.retryUntested(d.ID)
}

// expireSuspect resolves the suspect if no other stream has provided evidence in time, and reports whether it did.
func (fh *failureHandler) expireSuspect() bool {
	s := fh.health.suspect
	if s == nil || len(fh.deliveries.inFlight) > fh.deliveries.retries || s.deadline.After(fh.now) {
		return false
	}
	fh.resolveSuspect()
	return true
}

// resolveSuspect attributes the failure of a suspect that has not been cleared. If no other stream had succeeded before
// the failure, the sink may have been down until now. That proves nothing, so the event is retried after the next
// success.
func (fh *failureHandler) resolveSuspect() {
	s := fh.health.suspect
	switch fh.health.suspect = nil; {
	case s.exempt:
	case s.confirmed:
		fh.attributeFailure(s.key, s.final)
	default:
		fh.health.unattributed = true
	}
}

// attributeFailure attributes a failure to the event, and applies the error policy if it is final.
func (fh *failureHandler) attributeFailure(p subscription.HoldKey, final bool) {
	h, ok := fh.progress.Holds[p]
	if !ok || h.Parked() || h.Attempts == 0 { // the hold may have moved on to an event that has not failed
		return
	}
	h.Attributed++
	fh.progress.Holds[p] = h
	if final {
		fh.applyErrorPolicy(p, h)
	} else if fh.settings.isOverdue(fh.now, h) && fh.retries.replayOf(p) == nil {
		fh.retries.postpone(p, max(overdueRetryDelay, fh.settings.RetryInterval))
	}
}

// applyErrorPolicy applies the error policy to a hold.
func (fh *failureHandler) applyErrorPolicy(p subscription.HoldKey, h subscription.Hold) {
	fh.retries.endReplay(p)
	switch {
	case fh.settings.OnError == StopAll:
		fh.health.stop(fmt.Sprintf("%s failed at revision %d (attempts: %d): %s%s", p, h.Revision, h.Attempts, h.Reason, ResumeHint))
	case fh.settings.OnError == SkipEvent:
		fh.counts.PolicySkips++
		fh.deadLetters.skipHeld(p)
	case fh.settings.OnError == ParkEvent && p.EventRevision == 0:
		alone := p.Event(h.Revision)
		if !canHold(&fh.progress.Checkpoint, alone) {
			fh.backOffAtHoldLimit(fh.health.lastFailure)
			return
		}
		fh.retries.passHeldEvent(p)
		fh.deadLetters.park(alone, h)
		fh.writes.required = true // store the hold before delivering later events
	case fh.settings.OnError == RetryForever:
	default:
		fh.deadLetters.park(p, h)
	}
}

// parkAt parks the delivery's event or stream at the sink's request. In strict order, the lane stops for an operator
// unless the error policy skips or parks the event.
func (fh *failureHandler) parkAt(d *Delivery, f *subscription.Failure) {
	p, it, policy := d.holdKey(), d.items[0], fh.settings.OnError
	switch strict := fh.mode.IsStrict(); {
	case strict && d.isLate():
		fh.deadLetters.parkFailedReplay(d, f)
	case strict && (policy == SkipEvent || policy == ParkEvent):
		fh.applyErrorPolicyStrict(it, f)
	case strict:
		fh.health.stop(fmt.Sprintf("revision %d of %s failed permanently (%s) and blocks later events because the order is strict; "+
			"skip it with %s", it.event.View.Revision, it.stream.key, f, SkipCommand(fh.settings.Name, it.key())))
	case !fh.holdAt(p, it, f):
	case policy == ParkEvent:
		fh.applyErrorPolicy(p, fh.progress.Holds[p])
	default:
		fh.deadLetters.park(p, fh.progress.Holds[p])
	}
}

// holdKey returns the key of the hold to use if the delivery's first event fails.
func (d *Delivery) holdKey() subscription.HoldKey {
	if d.replay != nil {
		return d.replay.key
	}
	return d.items[0].stream.key
}

// postponeReplay postpones the replay that a failed delivery belongs to, if any, until the lane's backoff ends.
func (fh *failureHandler) postponeReplay(d *Delivery) {
	if d.replay != nil && fh.retries.replayOf(d.replay.key) == d.replay {
		fh.retries.postpone(d.replay.key, fh.health.backoffUntil.Sub(fh.now))
	}
}
