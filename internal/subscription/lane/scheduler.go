package lane

import (
	"slices"
	"time"
)

// scheduler decides which events to deliver and when, from the window and from the replays.
type scheduler struct {
	*shared
	window     *window
	deliveries *deliveries
	writes     *writeScheduler
	health     *health
	progress   *progress
	stored     *storedCheckpoint
	retries    *retries
	failures   *failureHandler

	sent       uint64 // the highest offset that has been sent
	replayTurn bool   // alternates between replays and the window
}

// hasRoom reports whether the lane is running and its window is below the limits.
func (sch *scheduler) hasRoom() bool {
	running := sch.stored.load == ioDone && sch.health.stopReason == ""
	return running && sch.window.bytes < sch.settings.WindowBytes && len(sch.window.items) < sch.settings.WindowEvents
}

// deliver returns all deliveries that can start now.
func (sch *scheduler) deliver() (all []*Delivery) {
	for sch.mayDeliver() {
		if d := sch.nextDelivery(); d != nil {
			all = append(all, d)
		} else if sch.window.notDue = 0; !sch.failures.expireSuspect() {
			break
		}
	}
	sch.window.notDue = 0
	return all
}

// mayDeliver reports whether another delivery may start, given those in flight and any checkpoint write that must
// precede it.
func (sch *scheduler) mayDeliver() bool {
	switch {
	case sch.mode.IsTransactional():
		return len(sch.deliveries.inFlight) == 0
	case sch.mode.IsStrict():
		return len(sch.deliveries.inFlight) == 0 && sch.writes.settled()
	}
	if at := sch.nextSlot(); !at.IsZero() && !at.After(sch.now) {
		return sch.writes.settled()
	}
	return len(sch.deliveries.inFlight) < sch.health.concurrency && sch.writes.settled()
}

// nextWake returns the next time at which the core has work without new input, or zero if there is none.
func (sch *scheduler) nextWake() (at time.Time) {
	consider := func(t time.Time, counts bool) {
		if counts && t.After(sch.now) && t.Before(farFuture) && (at.IsZero() || t.Before(at)) {
			at = t
		}
	}
	consider(sch.health.backoffUntil, sch.health.stopReason == "")
	consider(sch.health.retryFailingAt, sch.health.stopReason == "")
	consider(sch.nextSlot(), true)
	consider(sch.deferralTime(), true)
	if s := sch.health.suspect; s != nil {
		consider(s.deadline, true)
	}
	consider(sch.retries.nextTry, sch.stored.load == ioDone)
	consider(sch.writes.since.Add(CheckpointInterval), sch.writes.dirty)
	consider(sch.writes.retryAt, sch.stored.load == ioDone)
	return at
}

// nextDelivery builds the next delivery from the window or from a replay. It returns nil if there is nothing to send.
func (sch *scheduler) nextDelivery() *Delivery {
	d := &Delivery{failures: sch.health.failures, lastSuccess: sch.health.lastSuccess, successAt: sch.health.lastSuccessAt}
	d.MinSnapshotVersions = sch.progress.HandlerVersions
	mayRetry := sch.mayRetry()
	oldest, behind := sch.retries.oldestReplay()
	sch.replayTurn = !sch.replayTurn
	switch {
	case sch.retries.guardedReplay() != nil:
		sch.pickReplay(d, mayRetry)
	case oldest != nil:
		d.items, d.replay = oldest.queue[:1:1], oldest
	case behind:
	case sch.replayTurn && !sch.needsSample() && sch.pickReplay(d, mayRetry):
	case sch.pickFromWindow(d, mayRetry):
	default:
		sch.pickReplay(d, mayRetry)
	}
	if d.items == nil && !(sch.mode.IsTransactional() && sch.writes.due(sch.now, sch.progress.Position.Offset)) {
		return nil
	}
	sch.send(d)
	return d
}

// pickFromWindow fills d with the next batch of the window, and reports whether there is one.
func (sch *scheduler) pickFromWindow(d *Delivery, mayRetry bool) bool {
	w, h, inFlight := sch.window, sch.health, len(sch.deliveries.inFlight)
	w.scan++
	switch {
	case sch.mode.Is(Mirror):
		if !sch.writes.required { // it stores a command's effect on its own, because its next batch may fail indefinitely
			d.items = w.pickInOrder(h.batchSize, sch.settings.BatchBytes)
		}
	case sch.mode.IsStrict():
		d.items, d.atomic = sch.pickFirst(), sch.mode.whole
	case h.batchSize == 1 && h.probing():
		// For a SQL sink, an event from another unit would split that unit, so the first witness is the next event.
		if !h.retryFailingAt.IsZero() || h.suspect != nil && !sch.mode.HasUnits() {
			d.items = w.pickUntried(h.failures + inFlight)
		}
		if d.items == nil {
			d.items = w.pickProbe(h.suspect != nil, mayRetry)
		}
	default:
		if inFlight > 0 && h.timeoutsUntil.After(sch.now) { // the next streams in log order may hang too
			d.items, d.sample = w.pickUntried(sch.settings.Concurrency-inFlight-1), true
		}
		if d.items == nil {
			d.items = w.pick(h.batchSize, sch.settings.BatchBytes, mayRetry)
		}
	}
	return d.items != nil
}

// send marks a delivery as in flight and fills in the fields that the sink needs.
func (sch *scheduler) send(d *Delivery) {
	sch.seq++
	d.ID, d.sentAt = sch.seq, sch.now
	sch.deliveries.inFlight[d.ID] = d
	d.Events = slices.Grow(d.Events, len(d.items))
	for _, it := range d.items {
		it.state = itemInFlight
		it.stream.inFlight++
		d.retry = d.retry || it.stream.failing
		it.event.Restart = restartAt(&sch.progress.Checkpoint, it.offset())
		it.event.Epoch = sch.progress.Restart
		it.event.Rewound = sch.progress.Rewound
		it.event.Repeated = it.offset() <= sch.progress.Repeated
		if d.replay != nil {
			h := sch.progress.Holds[d.replay.key]
			it.event.Late, it.event.Failures = d.replay.key.EventRevision != 0, h.Attempts
			if h.Revision == it.event.View.Revision {
				it.event.LastFailure = h.Reason
			}
		}
		sch.sent = max(sch.sent, it.offset())
		d.Events = append(d.Events, *it.event)
	}
	if len(d.items) > 0 {
		sch.counts.Attempts++
	}
	if d.retry {
		sch.deliveries.retries++
	}
	if d.isLate() {
		d.Events = append(d.Events, d.replay.newerEvents()...)
	}
	if sch.mode.Is(Mirror) {
		moveDefinitionsFirst(d.Events)
	}
	if sch.mode.IsTransactional() {
		d.Known, d.Next = sch.stored.row, sch.progress.checkpointAfter(d)
		sch.writes.begin(d.ID)
	}
}

// pickReplay fills d with the next batch of the replays, which take turns, and reports whether there is one. An event
// that has failed before is sent on its own. Failing streams are omitted unless mayRetry is set.
func (sch *scheduler) pickReplay(d *Delivery, mayRetry bool) bool {
	q := sch.retries
	suspect := sch.health.suspect
	only := sch.retries.guardedReplay()
	for i, r := range q.replays {
		if only != nil && r != only {
			continue
		}
		if len(r.queue) == 0 || r.queue[0].stream.inFlight > 0 || r.queue[0].stream.failing && !mayRetry || suspect != nil && suspect.final && suspect.key == r.key {
			continue
		}
		q.replays = append(slices.Delete(q.replays, i, i+1), r)
		n := min(len(r.queue), sch.health.batchSize)
		if h := q.progress.Holds[r.key]; h.FirstOffset != 0 {
			n = len(r.queue)
		} else if h.Attempts > 0 {
			n = 1
		}
		d.items, d.replay = r.queue[:n:n], r
		return true
	}
	return false
}
