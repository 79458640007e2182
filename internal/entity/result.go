package entity

import (
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Result processes a handler's result.
func (c *Core) Result(a *Attachment, r *Result) {
	lastResponse := a.lastResponse
	if a.lastResponse = c.now.UnixNano(); a.stalled && !a.detached {
		c.resume(a)
	}
	t := a.tasks[r.TaskID]
	if t == nil {
		if !a.detached {
			c.answeredLate(a, r.TaskID)
			c.fault(a.bindings[0], Fault{TaskID: r.TaskID, Err: errs.New(errs.Invalid, "task %d is not in flight: it was already answered, timed out or never existed", r.TaskID)})
		}
		return
	}
	c.removeTask(t)
	defer c.nextTrial(t.binding.kind)
	if r.Lost && (!r.Away || lastResponse <= t.startedAt) { // a slow task is not a hang if other tasks were answered meanwhile
		c.recordCrash(t, &blame{})
	}
	switch {
	case r.Lost && !r.Away:
		c.requeueTask(t)
	case t.loadOnly:
		c.historyFolded(t, r)
	case t.f != nil:
		c.foldResult(t, r)
	case t.e.broken || t.session != t.e.session:
		c.requeue(t.e, &t.commands)
		c.advance(t.e)
	default:
		c.processResult(t, r)
		c.settle(t.e)
		c.advance(t.e)
	}
	c.scheduleKind(t.binding)
}

// answeredLate evicts the session of a task that was answered after it had been taken from the handler.
func (c *Core) answeredLate(a *Attachment, task uint64) {
	if e, ok := a.lateEvictions[task]; ok {
		delete(a.lateEvictions, task)
		a.frame.Evicts = append(a.frame.Evicts, e)
		c.markDirty(a)
	}
}

// processResult processes the result of an entity's task.
func (c *Core) processResult(t *activeTask, r *Result) {
	e, want := t.e, t.n
	query := t.commands.first.call.Command == ""
	if query {
		want = 0
	}
	switch {
	case r.Missing:
		c.handleMissing(t)
		return
	case t.commands.first.suspect && !r.Lost:
		c.crashes.clear(e.subject(), t.commands.first.call.Command, t.commands.first.contents())
	}
	switch {
	case r.Failed:
		c.failTask(t, errFailed(r))
		return
	case len(r.Decisions) != want:
		c.rejectResult(t, "has %d decisions for %d commands", len(r.Decisions), want)
		return
	case query && r.State == nil:
		c.rejectResult(t, "does not include the requested state")
		return
	}
	e.missing, e.circuit = 0, nil
	c.succeeded(t.binding)
	if query {
		c.takeState(t, r.State)
	}
	last, wrote := (*event.State)(nil), false
	for i := range r.Decisions {
		cmd := t.commands.pop()
		if !c.processDecision(t.binding, e, cmd, &r.Decisions[i]) {
			// The remaining commands were decided on a state that will not be stored.
			c.dropSession(e)
			c.cacheState(e, nil)
			c.requeue(e, &t.commands)
			return
		}
		if cmd.write != nil {
			last, wrote = r.Decisions[i].State, true
		}
		if cmd.write != nil && r.Decisions[i].Delete && i+1 < len(r.Decisions) {
			// The entity was deleted, so the remaining commands must be decided again.
			c.dropSession(e)
			c.cacheState(e, nil)
			c.requeue(e, &t.commands)
			return
		}
	}
	c.keepSession(t, r, last, wrote)
}

// keepSession checks the session that the handler reports against the entity's revision, and drops it if they differ.
func (c *Core) keepSession(t *activeTask, r *Result, last *event.State, wrote bool) {
	e := t.e
	switch {
	case e.deleted:
		c.dropSession(e)
		c.cacheState(e, nil)
	case r.Kept && r.Revision != e.revision:
		c.fault(t.binding, Fault{TaskID: t.id, Kind: e.kind.name, Key: e.key, Err: errs.New(errs.Invalid, "the handler cached revision %d, but the task ended at revision %d; reloading the entity", r.Revision, e.revision)})
		c.dropSession(e)
		c.cacheState(e, nil)
	case r.Kept:
		t.binding.stateless = false
		c.cacheState(e, nil)
	default:
		e.session, t.binding.stateless = 0, true
		if wrote {
			c.cacheState(e, last)
		}
	}
}

// takeState records the state that a handler returned for a state query. The query is answered only after the events
// behind that state are known to be committed.
func (c *Core) takeState(t *activeTask, s *event.State) {
	cmd := t.commands.pop()
	if err := c.checkState(s); err != nil {
		cmd.err = err
	}
	cmd.state = s
	c.markDecided(t.e, cmd)
}

// processDecision processes one decision. It returns false if it discarded a decision that the handler has already
// applied to its session.
func (c *Core) processDecision(s *binding, e *entity, cmd *command, d *Decision) bool {
	switch d.Verdict {
	case Accepted:
		return c.accept(s, e, cmd, d)
	case Rejected:
		cmd.err = rejection(d)
		c.markDecided(e, cmd)
	case Later:
		cmd.phase, cmd.due = phaseDelayed, c.now.Add(min(max(d.After, time.Millisecond), maxRetryDelay))
		c.delayed = append(c.delayed, cmd)
	case Failed:
		cmd.err = errs.New(errs.Internal, "the handler failed on %s: %.500s", cmd.call.Command, d.Message).With("reason", "handler_failed")
		cmd.confirmed = true
		c.logFailure(e, cmd.err)
		c.markDecided(e, cmd)
	default:
		c.rejectDecision(s, e, cmd, errs.New(errs.Internal, "the handler returned an empty decision").With("reason", "handler_fault"))
	}
	return true
}

// markDecided appends a command to the entity's decided queue.
func (c *Core) markDecided(e *entity, cmd *command) {
	cmd.phase, cmd.revision = phaseDecided, e.revision
	e.decided.push(cmd)
}

// handleMissing resends a task as a cold task because the handler lacks its session.
func (c *Core) handleMissing(t *activeTask) {
	if t.e.missing++; t.e.missing > maxMissing {
		t.e.missing = 0
		c.rejectResult(t, "reported a missing base state %d times in a row", maxMissing)
		return
	}
	c.dropSession(t.e)
	c.requeue(t.e, &t.commands)
}

// requeue returns a task's commands to the front of the entity's queue. For a broken entity, it appends them to the
// decided queue instead, behind the commands that must be decided again first.
func (c *Core) requeue(e *entity, l *commandQueue) {
	if e.broken {
		for cmd := l.pop(); cmd != nil; cmd = l.pop() {
			cmd.phase, cmd.redo = phaseDecided, true
			e.decided.push(cmd)
		}
		return
	}
	for cmd := l.first; cmd != nil; cmd = cmd.next {
		cmd.phase = phaseQueued
	}
	e.queue.pushFront(l)
}
