package entity

// invalidate makes an entity reload from the log, because a decision was not stored or another writer appended events.
func (x *executor) invalidate(e *entity) {
	e.staleSession = 0
	x.markBroken(e)
}

func (x *executor) markBroken(e *entity) {
	if notify := x.cfg.Listener.Reset; notify != nil {
		notify(e.kind.name)
	}
	e.broken, e.barrier = true, true
	x.entities.cacheState(e, nil)
	x.recoverEntity(e)
}

// markSessionStale handles events from other writers. If nothing else is in flight, the session is still valid and only needs
// those events. Commands decided on the stale state are decided again.
func (x *executor) markSessionStale(q *Confirmation) {
	e := q.entity
	if e.session == 0 || e.task != nil || e.loading != nil || e.pendingWrites > 0 || q.revision != e.revision || q.Head < e.revision {
		x.invalidate(e)
		return
	}
	e.staleSession = e.session
	x.markBroken(e)
}

// recoverEntity requeues the decided commands of a broken entity, once nothing is in flight for it.
func (x *executor) recoverEntity(e *entity) {
	if e.pendingWrites > 0 || e.task != nil || e.loading != nil || e.confirm != nil {
		return
	}
	e.broken = false
	if !e.hasStaleSession() {
		x.entities.dropSession(e)
	}
	var redo commandQueue
	for cmd := e.decided.pop(); cmd != nil; cmd = e.decided.pop() {
		if !x.commands.endIfResolved(e, cmd) {
			cmd.resetDecision()
			redo.push(cmd)
		}
	}
	e.queue.pushFront(&redo)
	x.advance(e)
}
