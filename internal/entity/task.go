package entity

import (
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

// activeTask is a task that has been sent to a handler and not yet answered.
type activeTask struct {
	id        uint64
	binding   *binding
	e         *entity // nil for a fold
	f         *fold
	session   uint64
	startedAt int64 // Unix nanoseconds
	commands  commandQueue
	n         int
	credit    int  // credit consumed by the task
	cold      bool // the task includes events to fold
	loadOnly  bool // the task has no commands and only loads the entity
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

// remove removes a task from the active tasks. Its commands stay in t.commands.
func (t *activeTask) remove() {
	delete(t.binding.att.tasks, t.id)
	t.binding.kind.inFlight--
	if t.e != nil {
		t.e.task = nil
	}
}

// abandonSession ends the session of a task that the handler is still working on. The session is evicted when the
// handler answers.
func (t *activeTask) abandonSession() {
	a := t.binding.att
	if a.lateEvictions == nil {
		a.lateEvictions = map[uint64]Evict{}
	}
	if len(a.lateEvictions) < maxLateEvictions {
		a.lateEvictions[t.id] = Evict{Kind: t.e.kind.name, Key: t.e.key, Session: t.session}
	}
	t.e.session = 0
}

// coldTask returns a task that starts a session from a loaded or cached state.
func coldTask(e *entity, session uint64, base *event.Loaded) *Task {
	return &Task{Kind: e.kind.name, Key: e.key, Session: session, Revision: e.revision, Base: Cold, Carried: base.Carried, CarriedAt: base.Base, Events: base.Events}
}

// sendTask fills a task with an entity's queued commands and sends it. If no command needs the handler, it sends
// nothing, and drops the session unless the task is hot.
func (x *executor) sendTask(e *entity, s *binding, t *Task) {
	h := &activeTask{binding: s, e: e, session: t.Session, startedAt: x.now.UnixNano(), cold: len(t.Events) > 0}
	x.fill(e, s, t, h)
	if h.n == 0 {
		if t.Base != Hot {
			x.entities.dropSession(e)
		}
		x.respond(e)
		x.advance(e)
		return
	}
	if t.ID == 0 {
		t.ID = x.newID()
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
	x.out.emit(s.att, t)
	x.respond(e) // for commands that were decided without the handler
}

// fill moves commands from the queue into a task. It decides those that need no handler itself.
func (x *executor) fill(e *entity, s *binding, t *Task, h *activeTask) {
	room := min(batchCommands, s.att.credit)
	if s.oneByOne {
		room = 1
	}
	for size := 0; h.n < room && size < batchBytes && x.commands.pruneQueue(e); {
		cmd := e.queue.first
		if h.n > 0 && (cmd.call.Expects || cmd.call.Command == "") {
			return // it depends on the outcome of the earlier commands
		}
		if x.crashes.nonEmpty.Load() && x.crashes.isSuspect(cmd) && e.kind.trial != cmd || h.n > 0 && h.commands.first.suspect {
			return // a suspect gets its own task
		}
		takes, ok := s.conf.command(cmd.call.Command)
		if !ok {
			e.invalidatePlacement()
			return
		}
		e.queue.pop()
		payload, err := s.encodePayload(cmd.call, takes.Type)
		if without := e.precheck(s, cmd); without != nil {
			err = without
		}
		if err != nil {
			cmd.err = err
			e.markDecided(cmd)
			continue
		}
		cmd.phase = phaseInTask
		h.commands.push(cmd)
		h.n++
		if cmd.call.Command == "" {
			t.WantState = true
			return
		}
		t.Commands = append(t.Commands, x.handlerCommand(cmd, s, payload))
		size += len(cmd.call.Payload.Data)
	}
}

// handlerCommand builds the handler's view of a command, generating an ID if it has none.
func (x *executor) handlerCommand(cmd *command, s *binding, payload *event.Payload) *Command {
	call := cmd.call
	if cmd.id == "" {
		if cmd.id = call.ID; cmd.id == "" {
			cmd.id = x.cfg.IDs + "-" + strconv.FormatUint(x.newID(), 36)
		}
	}
	return &Command{ID: cmd.id, Name: call.Command, Payload: payload, Metadata: call.Metadata, ReturnState: call.ReturnState || s.stateless, Received: call.Received.UnixNano(),
		Deadline: call.deadlineNanos(), Aside: call.Aside}
}
