package entity

import (
	"cmp"
	"slices"
	"time"
)

// A single-threaded process that hangs on one command cannot answer any other. Its tasks and entities therefore move to
// other processes until it responds again.

// timeouts ends the tasks that their handlers have not answered in time.
func (c *Core) timeouts() {
	for _, a := range slices.Clone(c.atts) {
		var late []*activeTask
		for _, t := range a.tasks {
			if t.overdue(c.now) {
				late = append(late, t)
			}
		}
		if len(late) > 0 {
			slices.SortFunc(late, func(x, y *activeTask) int { return cmp.Compare(x.id, y.id) })
			c.endOverdue(a, late)
		}
	}
}

// endOverdue ends overdue tasks. A process that has answered nothing since the first of them was sent is either hung or
// folding a long history. In both cases, its entities move to other processes.
func (c *Core) endOverdue(a *Attachment, late []*activeTask) {
	silent := a.lastResponse <= late[0].startedAt
	hangs, b := silent && !a.loading(c.now), blame{}
	for _, t := range late {
		if hangs {
			c.recordCrash(t, &b)
		}
		c.timeout(t)
	}
	if silent {
		c.stall(a)
	}
}

// overdue reports whether a task has timed out. A load-only task gets more time, because no response depends on it
// directly.
func (t *activeTask) overdue(now time.Time) bool {
	allowed := t.binding.conf.Timeout
	if t.loadOnly {
		allowed = maxTimeout
	}
	return now.UnixNano()-t.startedAt >= int64(allowed)
}

// loading reports whether a process is folding a long history.
func (a *Attachment) loading(now time.Time) bool {
	for _, t := range a.tasks {
		if t.loadOnly && !t.overdue(now) {
			return true
		}
	}
	return len(a.parts) > 0
}

// stall moves the entities of an unresponsive process to its peers, if it has any. It sends the process an empty task
// to detect its recovery. A process in which only one command hangs answers that immediately.
func (c *Core) stall(a *Attachment) {
	if a.stalled || !slices.ContainsFunc(a.bindings, (*binding).hasPeers) {
		return
	}
	c.cfg.Logger.Warn("handler is unresponsive; routing its entities to other handlers until it recovers", "process", a.name)
	a.stalled = true
	c.reassign(a)
	s := a.bindings[0]
	c.emitFold(s, &fold{call: &Call{}, kind: s.kind, finished: true}, &Task{ID: c.id(), Kind: s.kind.name, Base: Cold})
	for _, t := range c.sortedTasks(a) {
		if t.f == nil && !t.loadOnly && t.binding.hasPeers() {
			c.removeTask(t)
			c.abandonSession(t)
			c.requeue(t.e, &t.commands)
			c.advance(t.e)
		}
	}
}

// hasPeers reports whether the kind has another process that is not stalled.
func (s *binding) hasPeers() bool {
	return slices.ContainsFunc(s.kind.bindings, func(o *binding) bool { return o != s && !o.att.stalled })
}

// resume makes a stalled process eligible for its entities again.
func (c *Core) resume(a *Attachment) {
	a.stalled = false
	c.reassign(a)
}

// reassign rebalances the kinds of a process. Work that is waiting for its credit is reassigned immediately.
func (c *Core) reassign(a *Attachment) {
	for _, s := range a.bindings {
		ready, folds := s.ready, s.folds
		s.ready, s.folds = nil, nil
		c.rebalance(s.kind)
		for _, e := range ready {
			e.ready = false
			c.advance(e)
		}
		for _, f := range folds {
			c.startFold(f)
		}
	}
}
