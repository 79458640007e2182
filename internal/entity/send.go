package entity

import (
	"strconv"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// poke lets an entity go on, if nothing of it is in the way. It may be called at any time.
func (c *Core) poke(e *entity) {
	if e.broken {
		c.mend(e)
		return
	}
	if e.task != nil || e.loading != nil || e.checking || e.ready || e.waits || e.held {
		return
	}
	if !c.clean(e) {
		c.rest(e)
		return
	}
	s := c.homeOf(e)
	if s == nil {
		c.await(e)
		return
	}
	if err := c.heldBack(e, s); err != nil {
		c.refuse(e, err)
		return
	}
	if !c.tried(e) {
		return
	}
	if !s.free() {
		e.ready = true
		s.ready = append(s.ready, e)
		return
	}
	switch {
	case e.late() && e.decided.first == nil:
		c.load(e, s)
	case e.late():
	case e.session != 0:
		c.sendTask(e, s, &Task{Kind: e.kind.name, Key: e.key, Session: e.session, Revision: e.revision, Base: Hot})
	case e.kept != nil:
		c.sendTask(e, s, coldTask(e, c.id(), &event.Loaded{Base: e.revision, Carried: e.kept}))
	case e.decided.first == nil:
		c.load(e, s)
	}
	// else what was decided is stored first: a load tells only of that.
}

// await keeps an entity until a handler comes that can serve it. A command that none of those here takes is refused.
func (c *Core) await(e *entity) {
	if first := e.queue.first; len(e.kind.seats) > 0 && !e.kind.takes(first.call.Command) {
		e.queue.pop()
		c.end(first, Outcome{}, errNoCommand(e.kind, first.call.Command))
		c.poke(e)
		return
	}
	c.waitFor(e)
}

// waitFor keeps an entity until another handler attaches.
func (c *Core) waitFor(e *entity) {
	e.waits = true
	e.kind.waiting = append(e.kind.waiting, e)
}

// late tells that the handler's copy is sound and lacks events.
func (e *entity) late() bool { return e.session != 0 && e.session == e.behind }

// clean drops what needs no deciding any more from the front of the queue; false: nothing is left.
func (c *Core) clean(e *entity) bool {
	for first := e.queue.first; first != nil; first = e.queue.first {
		if !first.told && first.call.left.Load() {
			first.told = true
			c.answer(first.call, errs.New(errs.Unavailable, "the caller canceled before the command was executed; nothing was written"))
		}
		if !first.told || len(first.twins) > 0 {
			return true
		}
		c.drop(e.queue.pop())
	}
	return false
}

// homeOf gives the seat that serves an entity. One that moves goes cold.
func (c *Core) homeOf(e *entity) *seat {
	if e.home != nil && e.epoch == e.kind.epoch && !e.home.att.gone {
		return e.home
	}
	s := e.kind.choose(e.hash, needs{e.queue.first.call.Command, e.holds})
	if s != e.home {
		c.dropSession(e)
		c.keep(e, nil)
	}
	e.home, e.epoch = s, e.kind.epoch
	return s
}

// moveHome has an entity's home chosen again, by what is needed now.
func (c *Core) moveHome(e *entity) { e.epoch = 0 }

// refuse answers all that waits for an entity.
func (c *Core) refuse(e *entity, err error) {
	for cmd := e.queue.pop(); cmd != nil; cmd = e.queue.pop() {
		c.end(cmd, Outcome{}, err)
	}
	c.rest(e)
}

// load begins to read an entity. The credit of its task is taken now, so that what was read does not wait for it.
func (c *Core) load(e *entity, s *seat) {
	l := &Loading{e: e, seat: s, Barrier: e.barrier, began: c.now, Spec: event.LoadSpec{Topic: e.kind.topic, Key: e.bytes, Accept: s.conf.States, Bytes: pieceBytes}}
	if e.late() {
		l.warm, l.Spec.After = e.session, e.revision
	}
	s.att.credit--
	s.kind.inHand++
	e.loading, e.barrier = l, false
	c.out.Loads = append(c.out.Loads, l)
}

// unload ends a load.
func (c *Core) unload(l *Loading) {
	l.seat.kind.inHand--
	if l.seat.att.credit++; l.e != nil {
		l.e.loading = nil
	}
}

// Loaded takes what a load gave.
func (c *Core) Loaded(l *Loading) {
	if l.f != nil {
		c.foldLoaded(l)
		return
	}
	e := l.e
	defer c.passOn(l)
	stays := c.staysHome(l)
	if l.Err == nil && !l.seat.conf.NewLife && strayed(l) {
		l.Got = event.Loaded{Head: l.Got.Head, Revision: l.Got.Head.Revision, Position: l.Got.Position, Deleted: true}
	}
	if l.Err == nil && stays {
		if l.unchecked() {
			c.unload(l)
			c.check(e, l)
			return
		}
		if unread := l.seat.conf.unread(l.Got.Events); unread != nil {
			c.unreadable(l, unread)
			return
		}
		if l.events += len(l.Got.Events); l.Got.More && l.warm == 0 {
			c.sendPiece(l, &Task{Kind: e.kind.name, Key: e.key})
			return
		}
	}
	c.unload(l)
	switch {
	case l.overtaken():
		c.evictLoaded(l)
		c.dropSession(e)
		e.barrier = true
		c.poke(e)
		return
	case l.Err != nil:
		c.evictLoaded(l)
		c.refuse(e, l.Err)
		return
	case !stays:
		c.loseLoad(l)
		c.evictLoaded(l)
		c.poke(e)
		return
	}
	if l.warm != 0 && (e.session != l.warm || l.Got.More || l.Got.Revision < e.revision || l.Got.Carried != nil) {
		c.dropSession(e) // too much, or not what it builds on: begin again
		e.barrier = true
		c.poke(e)
		return
	}
	if told := c.cfg.Listener.Loaded; told != nil {
		told(e.kind.name, l.events, c.now.Sub(l.began))
	}
	got := &l.Got
	e.holds = nil // it can begin behind them
	e.revision, e.durable, e.deleted, e.end = got.Revision, got.Position, got.Deleted, endOf(got)
	if l.task == 0 && l.warm == 0 || got.Deleted {
		e.carriedAt = got.Base
	}
	c.sendLoaded(e, l.seat, l)
}

// overtaken reports whether what a load was to go on with is gone by now: it begins again, from a state.
func (l *Loading) overtaken() bool { return l.Spec.After > 0 && errs.CodeOf(l.Err) == errs.Trimmed }

// unreadable gives an entity to a handler that reads what it holds.
func (c *Core) unreadable(l *Loading, unread []version) {
	e := l.e
	c.unload(l)
	c.evictLoaded(l)
	e.holds, e.barrier = append(e.holds, unread...), l.Barrier
	c.moveHome(e)
	c.poke(e)
}

// evictLoaded takes back a session that was begun in pieces, if it was, and is not finished.
func (c *Core) evictLoaded(l *Loading) {
	if l.task != 0 {
		c.evict(l.seat.att, l.e, l.session)
	}
}

// sendPiece sends a part of what is loaded; the next is read when it has gone out.
func (c *Core) sendPiece(l *Loading, t *Task) {
	t.More, t.Events = true, l.Got.Events
	if l.task == 0 {
		l.task = c.id()
		if l.e != nil {
			l.session = c.id()
			l.e.carriedAt = l.Got.Base
		}
		t.Base, t.Session, t.Carried, t.CarriedAt = Cold, l.session, l.Got.Carried, l.Got.Base
		t.Revision = l.Got.Head.Revision
		if l.Spec.AtMost > 0 {
			t.Revision = l.Spec.AtMost
		}
		l.Spec.AtMost = t.Revision // what comes meanwhile is for another time
	} else {
		t.Follows = true
	}
	t.ID = l.task
	c.emit(l.seat.att, t)
	l.Spec.After = l.Got.Revision
	l.seat.att.pieces = append(l.seat.att.pieces, l)
}

// Sent tells that everything taken for a handler went out.
func (c *Core) Sent(a *Attachment) {
	pieces := a.pieces
	a.pieces = nil
	for _, l := range pieces {
		l.Got = event.Loaded{}
		c.out.Loads = append(c.out.Loads, l)
	}
}

func (c *Core) emit(a *Attachment, t *Task) {
	a.frame.Tasks = append(a.frame.Tasks, t)
	c.touch(a)
}

func (c *Core) sendLoaded(e *entity, s *seat, l *Loading) {
	switch {
	case l.warm != 0:
		c.sendTask(e, s, &Task{Kind: e.kind.name, Key: e.key, Session: l.warm, Revision: e.revision, Base: Warm, Events: l.Got.Events})
		return
	case l.task == 0 && e.slow && !e.deleted && !s.stateless:
		c.sendHistory(e, s, coldTask(e, c.id(), &l.Got))
		return
	case l.task == 0:
		if s.stateless && len(l.Got.Events) == 0 && !e.deleted {
			c.keep(e, l.Got.Carried)
		}
		c.sendTask(e, s, coldTask(e, c.id(), &l.Got))
		return
	}
	t := &Task{ID: l.task, Kind: e.kind.name, Key: e.key, Session: l.session, Revision: e.revision, Events: l.Got.Events, Follows: true}
	if t.WantState = s.stateless && !c.clean(e); !e.deleted && (t.WantState || !s.stateless) {
		c.sendHistory(e, s, t)
		return
	}
	t.WantState = false
	e.session = l.session
	c.sendTask(e, s, t)
}

// coldTask begins a session with what was loaded, or is kept here.
func coldTask(e *entity, session uint64, base *event.Loaded) *Task {
	return &Task{Kind: e.kind.name, Key: e.key, Session: session, Revision: e.revision, Base: Cold, Carried: base.Carried, CarriedAt: base.Base, Events: base.Events}
}

// sendTask fills a task with what waits for an entity, as far as it goes into one, and sends it. Without any it does not, unless it was begun: the session is then not used.
func (c *Core) sendTask(e *entity, s *seat, t *Task) {
	h := &inHand{seat: s, e: e, session: t.Session, began: c.now.UnixNano(), cold: len(t.Events) > 0}
	c.fill(e, s, t, h)
	if h.n == 0 {
		if t.Base != Hot {
			c.dropSession(e)
		}
		c.settle(e)
		c.poke(e)
		return
	}
	if t.ID == 0 {
		t.ID = c.id()
	}
	h.id, h.credit, e.session, e.behind = t.ID, h.n, t.Session, 0
	s.att.tasks[t.ID] = h
	s.att.credit -= h.n
	s.kind.inHand++
	e.task = h
	if s.conf.Every > 0 {
		t.StateAt = e.carriedAt + s.conf.Every
		t.EveryState = s.conf.Every == 1
	}
	c.emit(s.att, t)
	c.settle(e) // what was answered without the handler
}

// fill takes commands from the queue into a task. Those that are answered without the handler are decided here.
func (c *Core) fill(e *entity, s *seat, t *Task, h *inHand) {
	room := min(batchCommands, s.att.credit)
	if s.oneByOne {
		room = 1
	}
	for size := 0; h.n < room && size < batchBytes && c.clean(e); {
		cmd := e.queue.first
		if h.n > 0 && (cmd.call.Expects || cmd.call.Command == "") {
			return // it depends on what comes of those before it
		}
		if c.losses.some.Load() && c.isSuspect(cmd) && e.kind.trial != cmd || h.n > 0 && h.commands.first.suspect {
			return // such a one is tried alone
		}
		takes, ok := s.conf.command(cmd.call.Command)
		if !ok {
			c.moveHome(e)
			return
		}
		e.queue.pop()
		payload, err := s.worded(cmd.call, takes.Type)
		if without := c.without(e, s, cmd); without != nil {
			err = without
		}
		if err != nil {
			cmd.err = err
			c.decide(e, cmd)
			continue
		}
		cmd.phase = inTask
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

// without gives the error of a command that needs no handler to be answered.
func (c *Core) without(e *entity, s *seat, cmd *command) error {
	switch {
	case e.deleted && (cmd.call.Command == "" || !s.conf.NewLife):
		return errs.New(errs.Gone, "entity %s/%s was deleted at revision %d", e.kind.name, e.key, e.revision).With("revision", strconv.FormatUint(e.revision, 10))
	case cmd.call.Command == "" && e.revision == 0:
		return errs.New(errs.NotFound, "entity %s/%s has no events", e.kind.name, e.key)
	case cmd.call.Expects && cmd.call.Expected != e.revision:
		no := errs.New(errs.Conflict, "entity %s/%s is at revision %d, expected revision %d; reload it and retry", e.kind.name, e.key, e.revision, cmd.call.Expected).
			With("topic", e.kind.name).With("key", e.key).With("actual_revision", strconv.FormatUint(e.revision, 10))
		if e.revision > cmd.call.Expected {
			no = no.With("lasting", "true") // revisions only grow: no other try of it can be accepted
		}
		return no
	}
	return nil
}

// describe is what the handler is told of a command.
func (c *Core) describe(cmd *command, s *seat, payload *event.Payload) *Command {
	call := cmd.call
	if cmd.id == "" {
		if cmd.id = call.ID; cmd.id == "" {
			cmd.id = c.cfg.IDs + "-" + strconv.FormatUint(c.id(), 36)
		}
	}
	return &Command{ID: cmd.id, Name: call.Command, Payload: payload, Metadata: call.Metadata, ReturnState: call.ReturnState || s.stateless, Received: call.Received.UnixNano(),
		Deadline: call.until(), Aside: call.Aside}
}
