package entity

import (
	"strconv"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// advance takes the next step for an entity, unless it is blocked. It is safe to call at any time.
func (c *Core) advance(e *entity) {
	if e.broken {
		c.recoverEntity(e)
		return
	}
	if e.task != nil || e.loading != nil || e.checking || e.ready || e.waits || e.held {
		return
	}
	if !c.pruneQueue(e) {
		c.markIdle(e)
		return
	}
	s := c.homeOf(e)
	if s == nil {
		c.await(e)
		return
	}
	if err := c.checkBreakers(e, s); err != nil {
		c.failQueued(e, err)
		return
	}
	if !c.admitSuspect(e) {
		return
	}
	if !s.hasCapacity() {
		e.ready = true
		s.ready = append(s.ready, e)
		return
	}
	switch {
	case e.isBehind() && e.decided.first == nil:
		c.load(e, s)
	case e.isBehind():
	case e.session != 0:
		c.sendTask(e, s, &Task{Kind: e.kind.name, Key: e.key, Session: e.session, Revision: e.revision, Base: Hot})
	case e.cached != nil:
		c.sendTask(e, s, coldTask(e, c.id(), &event.Loaded{Base: e.revision, Carried: e.cached}))
	case e.decided.first == nil:
		c.load(e, s)
	}
	// Otherwise, wait until the decided commands are stored, because a load sees only stored events.
}

// await makes an entity wait for a suitable handler. It rejects a command that none of the attached handlers supports.
func (c *Core) await(e *entity) {
	if first := e.queue.first; len(e.kind.bindings) > 0 && !e.kind.supports(first.call.Command) {
		e.queue.pop()
		c.end(first, Outcome{}, errNoCommand(e.kind, first.call.Command))
		c.advance(e)
		return
	}
	c.waitFor(e)
}

// waitFor makes an entity wait until the kind's handlers change.
func (c *Core) waitFor(e *entity) {
	e.waits = true
	e.kind.waiting = append(e.kind.waiting, e)
}

// isBehind reports whether the handler still holds the entity's state in memory (a session), but that state lacks
// events that other writers have appended since.
func (e *entity) isBehind() bool { return e.session != 0 && e.session == e.behind }

// pruneQueue drops canceled and answered commands from the front of the queue. It reports whether any command remains.
func (c *Core) pruneQueue(e *entity) bool {
	for first := e.queue.first; first != nil; first = e.queue.first {
		if !first.answered && first.call.canceled.Load() {
			first.answered = true
			c.answer(first.call, errs.New(errs.Unavailable, "the caller canceled before the command was executed; nothing was written"))
		}
		if !first.answered || len(first.duplicates) > 0 {
			return true
		}
		c.drop(e.queue.pop())
	}
	return false
}

// homeOf returns the binding that serves an entity. An entity that moves loses its session.
func (c *Core) homeOf(e *entity) *binding {
	if e.home != nil && e.epoch == e.kind.epoch && !e.home.att.detached {
		return e.home
	}
	s := e.kind.choose(e.hash, needs{e.queue.first.call.Command, e.requires})
	if s != e.home {
		c.dropSession(e)
		c.cacheState(e, nil)
	}
	e.home, e.epoch = s, e.kind.epoch
	return s
}

// moveHome forces the entity's handler to be chosen again for its current needs.
func (c *Core) moveHome(e *entity) { e.epoch = 0 }

// failQueued fails all queued commands of an entity.
func (c *Core) failQueued(e *entity, err error) {
	for cmd := e.queue.pop(); cmd != nil; cmd = e.queue.pop() {
		c.end(cmd, Outcome{}, err)
	}
	c.markIdle(e)
}

// load starts reading an entity. It acquires the task's credit first, so that the loaded data does not wait in memory.
func (c *Core) load(e *entity, s *binding) {
	l := &Loading{e: e, binding: s, Barrier: e.barrier, startedAt: c.now, Spec: event.LoadSpec{Topic: e.kind.topic, Key: e.bytes, Accept: s.conf.States, Bytes: partBytes}}
	if e.isBehind() {
		l.warm, l.Spec.After = e.session, e.revision
	}
	s.att.credit--
	s.kind.inFlight++
	e.loading, e.barrier = l, false
	c.out.Loads = append(c.out.Loads, l)
}

// releaseLoad releases the credit and the concurrency slot of a load.
func (c *Core) releaseLoad(l *Loading) {
	l.binding.kind.inFlight--
	if l.binding.att.credit++; l.e != nil {
		l.e.loading = nil
	}
}

// Loaded processes the result of a load.
func (c *Core) Loaded(l *Loading) {
	if l.f != nil {
		c.foldLoaded(l)
		return
	}
	e := l.e
	defer c.scheduleAfterLoad(l)
	stays := c.keepsBinding(l)
	if l.Err == nil && !l.binding.conf.NewLife && hasEventsAfterTombstone(l) {
		l.Got = event.Loaded{Head: l.Got.Head, Revision: l.Got.Head.Revision, Position: l.Got.Position, Deleted: true}
	}
	if l.Err == nil && stays {
		if l.unchecked() {
			c.releaseLoad(l)
			c.check(e, l)
			return
		}
		if unread := l.binding.conf.unread(l.Got.Events); unread != nil {
			c.unreadable(l, unread)
			return
		}
		if l.events += len(l.Got.Events); l.Got.More && l.warm == 0 {
			c.sendPart(l, &Task{Kind: e.kind.name, Key: e.key})
			return
		}
	}
	c.releaseLoad(l)
	switch {
	case l.trimmed():
		c.evictLoaded(l)
		c.dropSession(e)
		e.barrier = true
		c.advance(e)
		return
	case l.Err != nil:
		c.evictLoaded(l)
		c.failQueued(e, l.Err)
		return
	case !stays:
		c.recordLoadCrash(l)
		c.evictLoaded(l)
		c.advance(e)
		return
	}
	if l.warm != 0 && (e.session != l.warm || l.Got.More || l.Got.Revision < e.revision || l.Got.Carried != nil) {
		c.dropSession(e) // too far behind, or the events do not continue the session; load cold
		e.barrier = true
		c.advance(e)
		return
	}
	if notify := c.cfg.Listener.Loaded; notify != nil {
		notify(e.kind.name, l.events, c.now.Sub(l.startedAt))
	}
	got := &l.Got
	e.requires = nil // the next load may start after them
	e.revision, e.durable, e.deleted, e.tombstone = got.Revision, got.Position, got.Deleted, tombstoneID(got)
	if l.task == 0 && l.warm == 0 || got.Deleted {
		e.snapshotAt = got.Base
	}
	c.sendLoaded(e, l.binding, l)
}

// trimmed reports whether the events that a load was to continue with have been deleted. It must restart from a
// snapshot.
func (l *Loading) trimmed() bool { return l.Spec.After > 0 && errs.CodeOf(l.Err) == errs.Trimmed }

// unreadable reassigns an entity to a handler that can read its events.
func (c *Core) unreadable(l *Loading, unread []version) {
	e := l.e
	c.releaseLoad(l)
	c.evictLoaded(l)
	e.requires, e.barrier = append(e.requires, unread...), l.Barrier
	c.moveHome(e)
	c.advance(e)
}

// evictLoaded evicts the session of an unfinished multipart load, if there is one.
func (c *Core) evictLoaded(l *Loading) {
	if l.task != 0 {
		c.evict(l.binding.att, l.e, l.session)
	}
}

// sendPart sends one part of a load. The next part is read once this one has been sent.
func (c *Core) sendPart(l *Loading, t *Task) {
	t.More, t.Events = true, l.Got.Events
	if l.task == 0 {
		l.task = c.id()
		if l.e != nil {
			l.session = c.id()
			l.e.snapshotAt = l.Got.Base
		}
		t.Base, t.Session, t.Carried, t.CarriedAt = Cold, l.session, l.Got.Carried, l.Got.Base
		t.Revision = l.Got.Head.Revision
		if l.Spec.AtMost > 0 {
			t.Revision = l.Spec.AtMost
		}
		l.Spec.AtMost = t.Revision // exclude events appended during the load
	} else {
		t.Follows = true
	}
	t.ID = l.task
	c.emit(l.binding.att, t)
	l.Spec.After = l.Got.Revision
	l.binding.att.parts = append(l.binding.att.parts, l)
}

// Sent reports that all frames taken for a handler have been sent, and resumes its multipart loads.
func (c *Core) Sent(a *Attachment) {
	parts := a.parts
	a.parts = nil
	for _, l := range parts {
		l.Got = event.Loaded{}
		c.out.Loads = append(c.out.Loads, l)
	}
}

func (c *Core) emit(a *Attachment, t *Task) {
	a.frame.Tasks = append(a.frame.Tasks, t)
	c.markDirty(a)
}

func (c *Core) sendLoaded(e *entity, s *binding, l *Loading) {
	switch {
	case l.warm != 0:
		c.sendTask(e, s, &Task{Kind: e.kind.name, Key: e.key, Session: l.warm, Revision: e.revision, Base: Warm, Events: l.Got.Events})
		return
	case l.task == 0 && e.slow && !e.deleted && !s.stateless:
		c.sendHistory(e, s, coldTask(e, c.id(), &l.Got))
		return
	case l.task == 0:
		if s.stateless && len(l.Got.Events) == 0 && !e.deleted {
			c.cacheState(e, l.Got.Carried)
		}
		c.sendTask(e, s, coldTask(e, c.id(), &l.Got))
		return
	}
	t := &Task{ID: l.task, Kind: e.kind.name, Key: e.key, Session: l.session, Revision: e.revision, Events: l.Got.Events, Follows: true}
	if t.WantState = s.stateless && !c.pruneQueue(e); !e.deleted && (t.WantState || !s.stateless) {
		c.sendHistory(e, s, t)
		return
	}
	t.WantState = false
	e.session = l.session
	c.sendTask(e, s, t)
}

// coldTask returns a task that starts a session from a loaded or cached state.
func coldTask(e *entity, session uint64, base *event.Loaded) *Task {
	return &Task{Kind: e.kind.name, Key: e.key, Session: session, Revision: e.revision, Base: Cold, Carried: base.Carried, CarriedAt: base.Base, Events: base.Events}
}

// sendTask fills a task with an entity's queued commands and sends it. If no command needs the handler, it sends
// nothing, and drops the session unless the task is hot.
func (c *Core) sendTask(e *entity, s *binding, t *Task) {
	h := &activeTask{binding: s, e: e, session: t.Session, startedAt: c.now.UnixNano(), cold: len(t.Events) > 0}
	c.fill(e, s, t, h)
	if h.n == 0 {
		if t.Base != Hot {
			c.dropSession(e)
		}
		c.settle(e)
		c.advance(e)
		return
	}
	if t.ID == 0 {
		t.ID = c.id()
	}
	h.id, h.credit, e.session, e.behind = t.ID, h.n, t.Session, 0
	s.att.tasks[t.ID] = h
	s.att.credit -= h.n
	s.kind.inFlight++
	e.task = h
	if s.conf.Every > 0 {
		t.StateAt = e.snapshotAt + s.conf.Every
		t.EveryState = s.conf.Every == 1
	}
	c.emit(s.att, t)
	c.settle(e) // for commands that were decided without the handler
}

// fill moves commands from the queue into a task. It decides those that need no handler itself.
func (c *Core) fill(e *entity, s *binding, t *Task, h *activeTask) {
	room := min(batchCommands, s.att.credit)
	if s.oneByOne {
		room = 1
	}
	for size := 0; h.n < room && size < batchBytes && c.pruneQueue(e); {
		cmd := e.queue.first
		if h.n > 0 && (cmd.call.Expects || cmd.call.Command == "") {
			return // it depends on the outcome of the earlier commands
		}
		if c.crashes.nonEmpty.Load() && c.isSuspect(cmd) && e.kind.trial != cmd || h.n > 0 && h.commands.first.suspect {
			return // a suspect gets its own task
		}
		takes, ok := s.conf.command(cmd.call.Command)
		if !ok {
			c.moveHome(e)
			return
		}
		e.queue.pop()
		payload, err := s.encodePayload(cmd.call, takes.Type)
		if without := c.precheck(e, s, cmd); without != nil {
			err = without
		}
		if err != nil {
			cmd.err = err
			c.markDecided(e, cmd)
			continue
		}
		cmd.phase = phaseInTask
		h.commands.push(cmd)
		h.n++
		if cmd.call.Command == "" {
			t.WantState = true
			return
		}
		t.Commands = append(t.Commands, c.describe(cmd, s, payload))
		size += len(cmd.call.Payload.Data)
	}
}

// precheck returns the error for a command that fails without consulting the handler, or nil.
func (c *Core) precheck(e *entity, s *binding, cmd *command) error {
	switch {
	case e.deleted && (cmd.call.Command == "" || !s.conf.NewLife):
		return errs.New(errs.Gone, "entity %s/%s was deleted at revision %d", e.kind.name, e.key, e.revision).With("revision", strconv.FormatUint(e.revision, 10))
	case cmd.call.Command == "" && e.revision == 0:
		return errs.New(errs.NotFound, "entity %s/%s has no events", e.kind.name, e.key)
	case cmd.call.Expects && cmd.call.Expected != e.revision:
		no := errs.New(errs.Conflict, "entity %s/%s is at revision %d, expected revision %d; reload it and retry", e.kind.name, e.key, e.revision, cmd.call.Expected).
			With("topic", e.kind.name).With("key", e.key).With("actual_revision", strconv.FormatUint(e.revision, 10))
		if e.revision > cmd.call.Expected {
			no = no.With("lasting", "true") // revisions only increase, so no other attempt can succeed
		}
		return no
	}
	return nil
}

// describe builds the handler's view of a command, generating an ID if it has none.
func (c *Core) describe(cmd *command, s *binding, payload *event.Payload) *Command {
	call := cmd.call
	if cmd.id == "" {
		if cmd.id = call.ID; cmd.id == "" {
			cmd.id = c.cfg.IDs + "-" + strconv.FormatUint(c.id(), 36)
		}
	}
	return &Command{ID: cmd.id, Name: call.Command, Payload: payload, Metadata: call.Metadata, ReturnState: call.ReturnState || s.stateless, Received: call.Received.UnixNano(),
		Deadline: call.deadlineNanos(), Aside: call.Aside}
}
