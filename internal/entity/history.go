package entity

import (
	"slices"

	"github.com/gesta-db/gesta/internal/errs"
)

// Folding a long history can take longer than a caller is willing to wait. It is therefore sent as a separate task
// without commands, so that the handler keeps its progress for the next caller.

// keepsBinding reports whether an entity stays with the handler for which it is being loaded. Once a part has been
// sent, rebalancing does not move it.
func (c *Core) keepsBinding(l *Loading) bool {
	e, k := l.e, l.e.kind
	switch {
	case l.binding != e.home || l.binding.att.detached:
		return false
	case e.epoch != k.epoch && l.task != 0 && slices.Contains(k.bindings, l.binding):
		e.epoch = k.epoch
	}
	return e.epoch == k.epoch
}

// sendHistory sends the whole loaded history, or its last part, as a task without commands.
func (c *Core) sendHistory(e *entity, s *binding, t *Task) {
	if t.ID == 0 {
		t.ID = c.id()
	}
	h := &activeTask{id: t.ID, binding: s, e: e, session: t.Session, startedAt: c.now.UnixNano(), loadOnly: true}
	e.session, e.behind, e.task = t.Session, 0, h
	s.att.tasks[t.ID] = h
	s.att.credit--
	s.kind.inFlight++
	c.emit(s.att, t)
}

// historyFolded processes the result of a task without commands.
func (c *Core) historyFolded(t *activeTask, r *Result) {
	e := t.e
	switch {
	case e.broken || t.session != e.session:
	case r.Missing:
		c.dropSession(e)
	case r.Failed && t.binding.stateless: // it returns states only with decisions, so the next task resends the history
		c.dropSession(e)
	case r.Failed:
		err := errFailed(r)
		c.failTask(t, err)
		c.failQueued(e, err)
		return
	default:
		e.missing, e.circuit, e.slow = 0, nil, false
		c.succeeded(t.binding)
		if c.checkState(r.State) != nil {
			r.State = nil
		}
		c.keepSession(t, r, r.State, r.State != nil)
	}
	c.advance(e)
}

// errFailed returns the error for the callers of a task that failed as a whole.
func errFailed(r *Result) error {
	if e := errs.As(r.Err); r.Err != nil && e.Code == errs.TooLarge {
		return e
	}
	if r.Away {
		return errs.New(errs.Unavailable, "%.500s; nothing was written; retry later", r.Failure).With("reason", "handler_away")
	}
	return errs.New(errs.Internal, "the handler failed: %.500s", r.Failure).With("reason", "handler_failed")
}
