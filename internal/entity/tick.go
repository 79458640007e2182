package entity

import (
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

// Tick performs time-based work: it retries delayed commands, enforces deadlines and timeouts, and evicts idle
// entities.
func (c *Core) Tick() {
	c.requeueDelayed()
	c.redirectWaiting()
	c.expire()
	c.timeouts()
	c.passivate()
	for _, k := range c.kinds {
		c.nextTrial(k)
		if k.faultLog.n > 0 && c.now.Sub(k.faultLog.since) >= logWindow {
			c.logSuppressed(k)
		}
	}
}

// requeueDelayed requeues the commands whose retry delay has elapsed.
func (c *Core) requeueDelayed() {
	kept := c.delayed[:0]
	for _, cmd := range c.delayed {
		if c.now.Before(cmd.due) && !cmd.answered {
			kept = append(kept, cmd)
			continue
		}
		cmd.phase = phaseQueued
		cmd.e.queue.push(cmd)
		c.advance(cmd.e)
	}
	clear(c.delayed[len(kept):])
	c.delayed = kept
}

// expire fails the calls whose deadline has passed or that have waited too long for a handler.
func (c *Core) expire() {
	stuck := map[*kind]bool{}
	for cmd, next := c.pending.first, (*command)(nil); cmd != nil; cmd = next {
		next = cmd.nextPending
		c.expireDuplicates(cmd)
		if cmd.answered {
			continue
		}
		err := c.overdue(cmd)
		if err == nil {
			continue
		}
		cmd.answered = true
		c.answer(cmd.call, err)
		if cmd.phase == phaseQueued && cmd.e.waits {
			stuck[cmd.e.kind] = true
		}
	}
	for k := range stuck {
		c.sweep(k)
	}
	for f := range c.folds {
		if !f.call.Deadline.IsZero() && c.now.After(f.call.Deadline) {
			c.endFold(f, nil, errs.New(errs.Unavailable, "deadline exceeded while computing the state of %s/%s; retry", f.call.Kind, f.call.Key))
		} else if f.waits && c.now.Sub(f.call.Received) >= waitForHandler {
			c.endFold(f, nil, errNoHandler(f.kind, f.call.Key, f.requires))
		}
	}
}

// redirectWaiting fails waiting calls with the reason Moved if their kind has no handler here but has one on another
// node.
func (c *Core) redirectWaiting() {
	if c.cfg.Elsewhere == nil {
		return
	}
	for _, k := range c.kinds {
		if len(k.bindings) > 0 || len(k.waiting) == 0 && len(k.folds) == 0 || !c.cfg.Elsewhere(k.name) {
			continue
		}
		err := errs.New(errs.Unavailable, "the handlers for entity kind %s have moved to other nodes; the command was not executed; retry", k.name).With("reason", Moved)
		waiting, folds := k.waiting, k.folds
		k.waiting, k.folds = nil, nil
		for _, e := range waiting {
			e.waits = false
			for cmd := e.queue.first; cmd != nil; cmd = cmd.next {
				cmd.call.Losses = c.crashStatsOf(cmd).crashes
			}
			c.failQueued(e, err)
		}
		for _, f := range folds {
			c.endFold(f, nil, err)
		}
	}
}

func (c *Core) overdue(cmd *command) error {
	late := !cmd.call.Deadline.IsZero() && c.now.After(cmd.call.Deadline)
	switch {
	case cmd.phase == phaseDecided && cmd.write != nil && late:
		return errs.New(errs.UnknownOutcome, "deadline exceeded while storing the command's result; it may have been committed; retry with the same ID")
	case cmd.phase == phaseInTask && late:
		return errs.New(errs.UnknownOutcome, "deadline exceeded while the handler was executing the command; it may still be committed; retry with the same ID")
	case cmd.phase == phaseQueued && (cmd.e.waits || len(cmd.e.kind.bindings) == 0) && (late || c.now.Sub(cmd.call.Received) >= waitForHandler):
		return errNoHandler(cmd.e.kind, cmd.e.key, cmd.e.requires)
	case late:
		return errs.New(errs.Unavailable, "deadline exceeded before the command was executed; nothing was written; retry later")
	}
	return nil
}

// expireDuplicates fails the duplicates of a command whose deadlines have passed.
func (c *Core) expireDuplicates(cmd *command) {
	kept := cmd.duplicates[:0]
	for _, duplicate := range cmd.duplicates {
		if !duplicate.Deadline.IsZero() && c.now.After(duplicate.Deadline) {
			c.answer(duplicate, errs.New(errs.UnknownOutcome, "deadline exceeded while the same command was executing for another caller; it may have been committed; retry with the same ID"))
			continue
		}
		kept = append(kept, duplicate)
	}
	cmd.duplicates = kept
}

// sweep drops the answered commands of entities that are waiting for a handler.
func (c *Core) sweep(k *kind) {
	waiting := k.waiting
	k.waiting = nil
	for _, e := range waiting {
		var left commandQueue
		for cmd := e.queue.pop(); cmd != nil; cmd = e.queue.pop() {
			if cmd.answered && len(cmd.duplicates) == 0 {
				c.drop(cmd)
				continue
			}
			left.push(cmd)
		}
		if e.queue = left; left.first != nil {
			k.waiting = append(k.waiting, e)
			continue
		}
		e.waits = false
		c.markIdle(e)
	}
}

func (c *Core) timeout(t *activeTask) {
	c.removeTask(t)
	err := errs.New(errs.Unavailable, "handler %s did not respond within %v; nothing was written; retry, or check the handler", t.binding.att.name, t.binding.conf.Timeout.Round(time.Millisecond)).With("reason", "handler_timeout")
	if t.f != nil {
		c.endFold(t.f, nil, err)
		return
	}
	c.abandonSession(t)
	t.e.slow = t.e.slow || t.cold
	if t.e.broken {
		c.requeue(t.e, &t.commands)
		c.advance(t.e)
		return
	}
	c.failTask(t, err)
	c.settle(t.e)
	c.advance(t.e)
	c.scheduleKind(t.binding)
}

// abandonSession ends the session of a task that the handler is still working on. The session is evicted when the
// handler answers.
func (c *Core) abandonSession(t *activeTask) {
	a := t.binding.att
	if a.lateEvictions == nil {
		a.lateEvictions = map[uint64]Evict{}
	}
	if len(a.lateEvictions) < maxLateEvictions {
		a.lateEvictions[t.id] = Evict{Kind: t.e.kind.name, Key: t.e.key, Session: t.session}
	}
	t.e.session = 0
}

// Stats describes the current load of the runtime.
type Stats struct {
	Entities int
	Bytes    int64
	Pending  int
	InHand   int
	Handlers int
	Serving  []Serving
}

// Serving describes a kind that a service serves on this node.
type Serving struct {
	Kind, Service string
	Processes     int // excluding draining ones
	Since         time.Time
	NewLife       bool // deleted entities may be recreated
	// State and Version identify the states that the newest handler writes. Reads lists the versions that all handlers
	// read.
	State   string
	Version uint32
	Reads   []uint32
}

// Stats returns the current statistics.
func (c *Core) Stats() Stats {
	s := Stats{Entities: c.entities, Bytes: c.bytes, Handlers: len(c.atts)}
	for _, k := range c.kinds {
		s.Pending += k.queued
		s.InHand += k.inFlight
		if k.attached > 0 {
			s.Serving = append(s.Serving, Serving{
				Kind: k.name, Service: k.service, Processes: len(k.bindings), Since: k.since, NewLife: k.conf.NewLife,
				State: k.conf.State, Version: k.conf.Version, Reads: k.reads(),
			})
		}
	}
	return s
}

// reads returns the versions of the newest handler's state type that all handlers can read.
func (k *kind) reads() []uint32 {
	return slices.DeleteFunc(slices.Clone(k.conf.States.Versions), func(v uint32) bool {
		return slices.ContainsFunc(k.bindings, func(s *binding) bool { return !s.conf.States.Has(k.conf.State, v) })
	})
}
