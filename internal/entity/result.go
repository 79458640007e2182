package entity

import (
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// processResult validates a handler's result for an entity's task and processes its decisions in order. If a decision
// is discarded or deletes the entity, the commands after it are requeued.
func (x *executor) processResult(t *activeTask, r *Result) {
	e, want := t.entity, t.numCommands
	query := t.commands.first.call.Command == ""
	if query {
		want = 0
	}
	switch {
	case r.Missing:
		x.handleMissing(t)
		return
	case t.origin != nil && hasFailure(r):
		x.retryWithoutStates(t)
		return
	case r.Failed:
		x.failTask(t, errTaskFailed(r))
		return
	case len(r.Decisions) != want:
		x.rejectResult(t, "has %d decisions for %d commands", len(r.Decisions), want)
		return
	case query && r.State == nil:
		x.rejectResult(t, "does not include the requested state")
		return
	}
	e.missingSessions, e.breaker = 0, nil
	x.breakers.recordSuccess(t.binding)
	if query {
		x.processState(t, r.State)
	}
	last, wrote := (*event.State)(nil), false
	for i := range r.Decisions {
		cmd := t.commands.pop()
		if !x.processDecision(t.binding, e, cmd, &r.Decisions[i]) {
			// The remaining commands were decided on a state that will not be stored.
			x.entities.dropSession(e)
			x.entities.cacheState(e, nil)
			e.requeue(&t.commands)
			return
		}
		if cmd.write != nil {
			last, wrote = r.Decisions[i].State, true
		}
		if t.origin != nil {
			t.attachStates(cmd, &r.Decisions[i])
		}
		if cmd.write != nil && r.Decisions[i].Delete && i+1 < len(r.Decisions) {
			// The entity was deleted, so the remaining commands must be decided again.
			x.entities.dropSession(e)
			x.entities.cacheState(e, nil)
			e.requeue(&t.commands)
			return
		}
	}
	x.updateSession(t, r, last, wrote)
}

// updateSession records whether the handler kept the entity's session after a task. It drops the session if the entity
// is deleted or the handler's revision is wrong. For a stateless handler it caches last, the state after the task's
// last write, if wrote is true.
func (x *executor) updateSession(t *activeTask, r *Result, last *event.State, wrote bool) {
	if t.binding.conf.isIncomplete(last) {
		last = nil
	}
	e := t.entity
	switch {
	case e.deleted:
		x.entities.dropSession(e)
		x.entities.cacheState(e, nil)
	case r.Kept && r.Revision != e.revision:
		x.faults.report(t.binding, Fault{TaskID: t.id, Kind: e.kind.name, Key: e.key, Err: errs.New(errs.Invalid, "the handler reports that it cached the entity's state at revision %d, but the entity is at revision %d; reloading the entity", r.Revision, e.revision)})
		x.entities.dropSession(e)
		x.entities.cacheState(e, nil)
	case r.Kept:
		t.binding.stateless = false
		x.entities.cacheState(e, nil)
	default:
		e.session, t.binding.stateless = 0, true
		if wrote {
			x.entities.cacheState(e, last)
		}
	}
}

// processState records the state that a handler returned for a state query. The query then waits in the decided queue,
// because the state may include writes that are not stored yet.
func (x *executor) processState(t *activeTask, s *event.State) {
	cmd := t.commands.pop()
	if err := checkState(s, &x.cfg.Limits); err != nil {
		cmd.err = err
	}
	cmd.state = t.binding.conf.stateForCaller(s)
	t.entity.markDecided(cmd)
}

// processDecision applies a handler's decision d to cmd according to its verdict. It returns false if it discarded a
// decision that the handler has already applied to its session, which makes the session invalid.
func (x *executor) processDecision(b *binding, e *entity, cmd *command, d *Decision) bool {
	switch d.Verdict {
	case Accepted:
		return x.commits.accept(b, e, cmd, d)
	case Rejected:
		cmd.err = rejectionError(d)
		e.markDecided(cmd)
	case Later:
		after := min(max(d.After, time.Millisecond), maxRetryDelay)
		cmd.delayedBy = describeRetry(cmd.call.Command, d.Message, after)
		if cmd.call.Part != nil { // the whole transaction waits, without its reservations
			cmd.err, cmd.confirmed = errRetryTimeout(cmd.delayedBy).With("reason", reasonRetry).With(retryAfterDetail, after.String()), true
			e.markDecided(cmd)
			break
		}
		cmd.phase, cmd.due = phaseDelayed, x.now.Add(after)
		x.delayed = append(x.delayed, cmd)
	case Failed:
		cmd.err = errs.New(errs.Internal, "the handler failed on %s: %.500s", cmd.call.Command, d.Message).With("reason", "handler_failed")
		cmd.confirmed = true
		x.faults.logFailure(e, cmd.err)
		e.markDecided(cmd)
	default:
		x.commits.rejectDecision(b, e, cmd, errs.New(errs.Internal, "the handler returned an empty decision; it must accept or reject the command, ask for a retry, or report a failure").With("reason", "handler_fault"))
	}
	return true
}

// handleMissing handles a result in which the handler reports that it no longer has the task's session. The commands
// are requeued and the entity is loaded again, up to maxMissingSessions times in a row.
func (x *executor) handleMissing(t *activeTask) {
	if t.entity.missingSessions++; t.entity.missingSessions > maxMissingSessions {
		t.entity.missingSessions = 0
		x.rejectResult(t, "reported %d times in a row that the entity is not cached (missing: true), even after the entity was reloaded", maxMissingSessions)
		return
	}
	t.noteMissingSession()
	x.entities.dropSession(t.entity)
	t.entity.requeue(&t.commands)
}

// rejectResult fails all commands of a task whose result is malformed, and notifies the handler. format and args
// describe the defect.
func (x *executor) rejectResult(t *activeTask, format string, args ...any) {
	err := errs.New(errs.Internal, "the handler's result "+format, args...).With("reason", "handler_fault")
	x.faults.report(t.binding, Fault{TaskID: t.id, Kind: t.entity.kind.name, Key: t.entity.key, Err: err})
	x.endTask(t, err)
}

// failTask logs a task that failed as a whole or timed out, and fails its commands with err.
func (x *executor) failTask(t *activeTask, err error) {
	x.faults.logFailure(t.entity, err)
	x.endTask(t, err)
}

// endTask fails a task's commands with err without writing anything, and counts the failure in the circuit breakers. It
// drops the session, which can no longer be trusted.
func (x *executor) endTask(t *activeTask, err error) {
	x.breakers.recordFailure(t.binding, t.entity)
	x.entities.dropSession(t.entity)
	x.entities.cacheState(t.entity, nil)
	for cmd := t.commands.pop(); cmd != nil; cmd = t.commands.pop() {
		cmd.err, cmd.confirmed = err, true
		t.entity.markDecided(cmd)
	}
}

// errTaskFailed returns the error for the callers of a task whose result reports that the whole task failed.
func errTaskFailed(r *Result) error {
	if e := errs.As(r.Err); r.Err != nil && e.Code == errs.TooLarge {
		return e
	}
	if r.Away {
		return errs.New(errs.Unavailable, "%.500s; nothing was written; retry later", r.Failure).With("reason", "handler_away")
	}
	e := errs.New(errs.Internal, "the handler failed: %.500s", r.Failure).With("reason", "handler_failed")
	e.Err = r.Err // possibly a Diagnostic
	return e
}
