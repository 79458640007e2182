package entity

import "github.com/gesta-db/gesta/internal/event"

// invalidate discards an entity's state, because a write was not stored or another writer appended events. The entity
// is reloaded from the log, and its unanswered commands are decided again.
func (x *executor) invalidate(e *entity) {
	e.staleSession = 0
	x.markBroken(e)
}

// markBroken stops an entity from accepting results or sending tasks, because its decisions rest on an invalid state,
// and starts its recovery.
func (x *executor) markBroken(e *entity) {
	if notify := x.cfg.Listener.Reset; notify != nil {
		notify(e.kind.name)
	}
	e.broken, e.barrier = true, true
	e.usage.noteBroken()
	x.entities.cacheState(e, nil)
	if r := e.holder; r != nil && len(r.writes) > 0 {
		x.endReservation(r)
	}
	x.recoverEntity(e)
}

// markSessionStale handles a confirmation that found events from other writers. Commands decided on the outdated state
// are decided again. If nothing else is in flight, the handler's session is kept and only needs those events; otherwise
// the entity is reloaded.
func (x *executor) markSessionStale(q *Confirmation) {
	e := q.entity
	if e.session == 0 || e.task != nil || e.loading != nil || e.pendingWrites > 0 || q.revision != e.revision || q.Head < e.revision {
		x.invalidate(e)
		return
	}
	e.staleSession = e.session
	x.markBroken(e)
}

// recoverEntity makes a broken entity usable again, once nothing is in flight for it. It answers the decided commands
// whose writes have a final outcome, and requeues the others in their original order.
func (x *executor) recoverEntity(e *entity) {
	if e.pendingWrites > 0 || e.task != nil || e.loading != nil || e.confirm != nil {
		return
	}
	e.broken = false
	if !e.hasStaleSession() {
		x.entities.dropSession(e)
	}
	var redo commandQueue
	followsViolation := false
	for cmd := e.decided.pop(); cmd != nil; cmd = e.decided.pop() {
		cmd.redo = cmd.redo || followsViolation // the queue advances, so the attempt does not count
		followsViolation = followsViolation || (cmd.write != nil && event.IsNotUnique(cmd.write.call.Err))
		if !x.commands.endIfResolved(e, cmd) {
			cmd.resetDecision()
			redo.push(cmd)
		}
	}
	e.queue.pushFront(&redo)
	x.advance(e)
}
