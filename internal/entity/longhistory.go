package entity

import "slices"

// Folding a long history can take longer than a caller is willing to wait. It is therefore sent as a separate task
// without commands, so that the handler keeps its progress for the next caller.

// keepsBinding reports whether an entity stays with the handler for which it is being loaded. Once a part has been
// sent, rebalancing does not move it.
func (l *Loading) keepsBinding() bool {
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
func (x *executor) sendHistory(e *entity, s *binding, t *Task) {
	if t.ID == 0 {
		t.ID = x.newID()
	}
	h := &activeTask{id: t.ID, binding: s, e: e, session: t.Session, startedAt: x.now.UnixNano(), loadOnly: true}
	e.session, e.behind, e.task = t.Session, 0, h
	s.att.tasks[t.ID] = h
	s.att.credit--
	s.kind.inFlight++
	x.out.emit(s.att, t)
}

// historyFolded processes the result of a task without commands.
func (x *executor) historyFolded(t *activeTask, r *Result) {
	e := t.e
	switch {
	case e.broken || t.session != e.session:
	case r.Missing:
		x.entities.dropSession(e)
	case r.Failed && t.binding.stateless: // it returns states only with decisions, so the next task resends the history
		x.entities.dropSession(e)
	case r.Failed:
		err := errFailed(r)
		x.failTask(t, err)
		x.failQueued(e, err)
		return
	default:
		e.missing, e.circuit, e.slow = 0, nil, false
		x.breakers.recordSuccess(t.binding)
		if checkState(r.State, &x.cfg.Limits) != nil {
			r.State = nil
		}
		x.updateSession(t, r, r.State, r.State != nil)
	}
	x.advance(e)
}
