package entity

import (
	"cmp"
	"slices"
	"time"
)

// A process that hangs over a command answers nothing else either, when it does one thing after the other. What it has
// in hand, and the entities that it serves, go to the others then, until it answers again.

// timeouts ends tasks that their handler has not answered in time.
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

// endLate ends tasks that are late. When the process has answered nothing since the first of them was sent, it hangs
// over one of them, or is busy with a long history: in both cases others do better.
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

// late reports whether a task has taken too long. Loading a long history may take more: nobody is answered by it.
func (t *inHand) late(now time.Time) bool {
	allowed := t.seat.conf.Timeout
	if t.loads {
		allowed = longestTimeout
	}
	return now.UnixNano()-t.began >= int64(allowed)
}

// loading reports whether a process is busy with a long history.
func (a *Attachment) loading(now time.Time) bool {
	for _, t := range a.tasks {
		if t.loads && !t.late(now) {
			return true
		}
	}
	return len(a.pieces) > 0
}

// stall moves the entities of a process that hangs to others, if there are any. It is asked for nothing, to learn when
// it answers again: one that only one command hangs in does so at once.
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

// hasPeers reports whether other processes of the kind answer.
func (s *seat) hasPeers() bool {
	return slices.ContainsFunc(s.kind.seats, func(o *seat) bool { return o != s && !o.att.stalled })
}

// resume gives a process that had stalled its entities back.
func (c *Core) resume(a *Attachment) {
	a.stalled = false
	c.reconsider(a)
}

// reconsider has all entities of a process's kinds choose their homes again, those that wait for its credit at once.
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
