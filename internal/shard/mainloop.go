package shard

import (
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/replica"
)

// mainLoop is the goroutine that drives a shard's Core. It feeds the Core with the mailbox's input and with timer
// ticks, and performs the resulting actions: disk writes, messages to peers, repeated lookups and replies to callers.
// Only that goroutine changes the fields.
type mainLoop struct {
	o         *Options
	core      *Core
	store     *store
	mail      *mailbox
	admission *admission
	pump      *replica.Pump // writes entries to disk in its own goroutine
	maint     *maintainer
	stop      <-chan struct{} // closed by Shard.Close
	group     *sync.WaitGroup // the goroutines that Shard.Close waits for
	// onLeadership calls Options.OnLeadership. It is nil if that is not set.
	onLeadership func(term uint64)

	ticks           *ticker
	advanceTimer    *time.Timer      // fires after the delay in Step.AdvanceAfter
	members         []replica.Member // as of the last tick
	committed       uint64           // the commit index when members was sampled
	reportedTerm    uint64           // the term last passed to onLeadership
	notifiedRemoval uint64           // the newest removal record of which the maintainer was notified
}

// run drives the core until the shard is closed or fails.
func (l *mainLoop) run() {
	l.ticks = newTicker(l.o.Scheduler)
	defer l.ticks.timer.Stop()
	l.advanceTimer = time.NewTimer(0)
	defer l.advanceTimer.Stop()
	if !l.step() {
		return
	}
	for {
		fired := false
		select {
		case <-l.stop:
			l.halt(l.store.errClosed())
			return
		case <-l.mail.wakeCh:
		case <-l.advanceTimer.C:
		case <-l.ticks.timer.C:
			fired = true
		}
		in := l.mail.swap()
		if in.err != nil {
			l.mail.reject(in, in.err)
			l.halt(in.err)
			return
		}
		l.feed(in, fired)
		if !l.step() {
			return
		}
		l.ticks.reschedule(fired, l.core.idle(), l.core.isLeader())
	}
}

// step advances the core. It returns false if the shard has stopped as a result.
func (l *mainLoop) step() bool {
	step := l.core.Advance(l.o.Clock.Now())
	if step.Fatal != nil {
		for _, t := range step.Resolve { // these lookups will never run
			l.core.Resolved(t)
		}
		l.admission.finishAll(step.Done)
		l.halt(step.Fatal)
		return false
	}
	l.advance(step)
	if step.AdvanceAfter > 0 {
		l.advanceTimer.Reset(step.AdvanceAfter)
	}
	return true
}

// feed passes an inbox to the core. fired is set if the tick timer has fired, in which case it also ticks the core.
func (l *mainLoop) feed(in inbox, fired bool) {
	c := l.core
	c.rejection = nil
	if e := l.admission.rejection.Load(); e != nil {
		c.rejection = e
	}
	for _, w := range in.wrote {
		c.Wrote(w)
	}
	for _, m := range in.messages {
		l.ticks.observe(m)
		c.Receive(m)
	}
	for _, t := range in.resolved {
		c.Resolved(t)
	}
	for _, call := range in.calls {
		call(c.rep)
	}
	c.Submit(in.tasks)
	for _, q := range in.barriers {
		c.QueueBarrier(q)
	}
	c.removals = append(c.removals, in.removals...)
	if fired {
		// Sample before ticking, since a tick may reset the active flags.
		l.members, l.committed = c.rep.Members(), c.rep.Status().Commit
		for range l.ticks.elapsed() {
			c.Tick()
		}
	}
}

// advance performs the actions that the core returned, publishes the new status, and wakes the maintainer if needed.
func (l *mainLoop) advance(step Step) {
	l.pump.Add(step.Writes)
	if len(step.Messages) > 0 && l.o.Send != nil {
		l.o.Send(step.Messages)
	}
	if step.Offer != nil && l.o.OnSnapshotOffer != nil {
		l.o.OnSnapshotOffer(*step.Offer)
	}
	was := l.store.status.Load().segment
	l.publish() // first, so that an acknowledged caller sees its events in the status
	l.admission.finishAll(step.Done)
	for _, t := range step.Resolve {
		l.group.Go(func() { l.retryResolve(t) })
	}
	l.reportLeadership(l.core.leaderTerm())
	if l.core.segment != was {
		l.maint.applyBackpressure()
		l.maint.wake()
	}
	if at := l.store.removed.load().at; at != l.notifiedRemoval || l.core.hasNewErasures {
		l.core.hasNewErasures = false
		l.notifiedRemoval = at
		wake(l.maint.merging)
	}
}

// retryResolve does the slow work that validation requested for a task, and posts the task back to the loop. It marks
// new topics as used and repeats the lookups. It runs in its own goroutine.
func (l *mainLoop) retryResolve(t *task) {
	var err error
	if len(t.unmarked) > 0 {
		err = l.o.MarkTopicsUsed(t.unmarked)
		if err == nil && t.call.FencingToken == nil && l.o.IsKafkaBacked != nil && slices.ContainsFunc(t.unmarked, l.o.IsKafkaBacked) {
			err = errs.New(errs.NoLeader, "topic %s has just become Kafka-backed; nothing was written, retry", t.unmarked[0])
		}
		t.unmarked = nil
	}
	if err == nil {
		err = l.store.acquire()
	}
	if err == nil {
		err = l.store.reportCorruption(l.store.resolver.resolve(t))
		l.store.release()
	}
	t.lookupErr = err
	l.mail.post(func(in *inbox) { in.resolved = append(in.resolved, t) })
}

// publish makes the core's state visible to other goroutines.
func (l *mainLoop) publish() {
	l.store.status.Store(&Status{
		Status: l.core.rep.Status(), History: l.core.cfg.Lineage.history(l.core.settings.History), originalHistory: l.core.settings.History,
		LastOffset: l.core.lastOffset, LastRecorded: l.core.lastTime, LastEvent: l.core.lastEvent, Serving: l.core.serving, segment: l.core.segment, settings: l.core.settings,
		Members: l.members, Committed: l.committed, Conf: l.core.rep.Conf(), VotingRestriction: l.core.rep.VotingRestriction(), settled: l.core.settled(),
	})
}

// reportLeadership calls Options.OnLeadership when the term in which this replica leads changes. Term 0 means that it
// is not the leader.
func (l *mainLoop) reportLeadership(term uint64) {
	if term == l.reportedTerm {
		return
	}
	l.reportedTerm = term
	if l.onLeadership != nil {
		l.onLeadership(term)
	}
}

// halt stops the shard permanently, and fails every pending request with reason. The outcome of entries in flight
// becomes unknown.
func (l *mainLoop) halt(reason error) {
	in, first := l.mail.close(reason)
	if !first {
		return
	}
	l.reportLeadership(0)
	l.pump.Close() // the cause of the stop may also affect the queued writes
	l.mail.reject(in, reason)
	for _, t := range l.core.queue {
		if t == l.core.held {
			continue // the resolver is still reading the call, and will post it to be rejected
		}
		t.call.Err = reason
		l.admission.finish(t)
	}
	unknown := errs.New(errs.UnknownOutcome, "shard stopped while storing the append; it may have been committed, so retry with the same IDs (%v)", reason)
	for _, f := range l.core.inFlight {
		for _, t := range f.tasks {
			t.call.Err = unknown
			l.admission.finish(t)
		}
		if f.removal != nil {
			f.removal.err = unknown
			f.removal.finish()
		}
	}
	for _, r := range l.core.removals {
		r.err = reason
		r.finish()
	}
	for _, q := range l.core.confirms.barriers() {
		q.err = reason
		q.finish()
	}
	for _, a := range l.core.confirms.replies {
		a.fail(reason)
		l.admission.finishAll([]completion{a.to})
	}
	l.store.tail.close()
	l.publish()
	select {
	case <-l.stop: // stopped by Close
		return
	default:
	}
	if listener := l.o.Listener; listener != nil && listener.Stopped != nil {
		listener.Stopped(reason)
	}
}
