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
		var late []*inHand
		for _, t := range a.tasks {
			if t.late(c.now) {
				late = append(late, t)
			}
		}
		if len(late) > 0 {
			slices.SortFunc(late, func(x, y *inHand) int { return cmp.Compare(x.id, y.id) })
			c.endLate(a, late)
		}
	}
}

// endOverdue ends overdue tasks. A process that has answered nothing since the first of them was sent is either hung or
// folding a long history. In both cases, its entities move to other processes.
func (c *Core) endLate(a *Attachment, late []*inHand) {
	silent := a.heard <= late[0].began
	hangs, b := silent && !a.loading(c.now), blame{}
	for _, t := range late {
		if hangs {
			c.lose(t, &b)
		}
		c.timeout(t)
	}
	if silent {
		c.stall(a)
	}
}

// overdue reports whether a task has timed out. A load-only task gets more time, because no response depends on it
// directly.
func (t *inHand) late(now time.Time) bool {
	allowed := t.seat.conf.Timeout
	if t.loads {
		allowed = longestTimeout
	}
	return now.UnixNano()-t.began >= int64(allowed)
}

// loading reports whether a process is folding a long history.
func (a *Attachment) loading(now time.Time) bool {
	for _, t := range a.tasks {
		if t.loads && !t.late(now) {
			return true
		}
	}
	return len(a.pieces) > 0
}

// stall moves the entities of an unresponsive process to its peers, if it has any. It sends the process an empty task
// to detect its recovery. A process in which only one command hangs answers that immediately.
func (c *Core) stall(a *Attachment) {
	if a.stalled || !slices.ContainsFunc(a.seats, (*seat).hasPeers) {
		return
	}
	c.cfg.Logger.Warn("handler is unresponsive; routing its entities to other handlers until it recovers", "process", a.name)
	a.stalled = true
	c.reconsider(a)
	s := a.seats[0]
	c.emitFold(s, &fold{call: &Call{}, kind: s.kind, over: true}, &Task{ID: c.id(), Kind: s.kind.name, Base: Cold})
	for _, t := range c.inOrder(a) {
		if t.f == nil && !t.loads && t.seat.hasPeers() {
			c.takeBack(t)
			c.leaveSession(t)
			c.again(t.e, &t.commands)
			c.poke(t.e)
		}
	}
}

// hasPeers reports whether the kind has another process that is not stalled.
func (s *seat) hasPeers() bool {
	return slices.ContainsFunc(s.kind.seats, func(o *seat) bool { return o != s && !o.att.stalled })
}

// resume makes a stalled process eligible for its entities again.
func (c *Core) resume(a *Attachment) {
	a.stalled = false
	c.reconsider(a)
}

// reassign rebalances the kinds of a process. Work that is waiting for its credit is reassigned immediately.
func (c *Core) reconsider(a *Attachment) {
	for _, s := range a.seats {
		ready, folds := s.ready, s.folds
		s.ready, s.folds = nil, nil
		c.reseat(s.kind)
		for _, e := range ready {
			e.ready = false
			c.poke(e)
		}
		for _, f := range folds {
			c.startFold(f)
		}
	}
}
