package entity

import "slices"

// Folding a long history can take longer than a caller is willing to wait. It is therefore sent as a separate task
// without commands, so that the handler keeps its progress for the next caller.

// keepsBinding reports whether the entity is still assigned to the handler for which it is being loaded. Once a part
// has been sent, it renews that assignment after a rebalance, so that the handler's progress is not lost.
func (l *LoadRequest) keepsBinding() bool {
	e, k := l.entity, l.entity.kind
	switch {
	case l.binding != e.binding || l.binding.attachment.detached:
		return false
	case e.epoch != k.epoch && l.taskID != 0 && slices.Contains(k.bindings, l.binding):
		e.epoch = k.epoch
	}
	return e.epoch == k.epoch
}

// sendHistory sends an entity's loaded events, or their last part, as a task without commands. The handler keeps the
// resulting session even if the callers give up in the meantime.
func (x *executor) sendHistory(e *entity, b *binding, t *Task) {
	if t.ID == 0 {
		t.ID = x.newID()
	}
	active := &activeTask{id: t.ID, binding: b, entity: e, session: t.Session, startedAt: x.now.UnixNano(), loadOnly: true}
	e.session, e.staleSession, e.task = t.Session, 0, active
	b.attachment.tasks[t.ID] = active
	b.attachment.credit--
	b.quota.inFlight++
	x.out.emit(b.attachment, t)
}

// historyFolded processes the result of a task that only loaded an entity's history (sendHistory), and continues with
// the entity's queued commands.
func (x *executor) historyFolded(t *activeTask, r *Result) {
	e := t.entity
	switch {
	case e.broken || t.session != e.session:
	case r.Missing:
		x.entities.dropSession(e)
	case r.Failed && t.binding.stateless: // it returns states only with decisions, so the next task resends the history
		x.entities.dropSession(e)
	case r.Failed:
		err := errTaskFailed(r)
		x.failTask(t, err)
		x.failQueued(e, err)
		return
	default:
		e.missingSessions, e.breaker, e.slowToFold = 0, nil, false
		x.breakers.recordSuccess(t.binding)
		if checkState(r.State, &x.cfg.Limits) != nil || t.binding.conf.isIncomplete(r.State) {
			r.State = nil
		}
		x.updateSession(t, r, r.State, r.State != nil)
	}
	x.advance(e)
}
