package entity

import (
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

// activeTask is a task that has been sent to a handler and not yet answered.
type activeTask struct {
	id          uint64
	binding     *binding
	entity      *entity // nil for a fold
	fold        *fold   // nil for an entity's task
	session     uint64
	startedAt   int64 // Unix nanoseconds
	commands    commandQueue
	numCommands int
	credit      int  // credit consumed by the task
	hasEvents   bool // the task includes events to fold
	loadOnly    bool // the task has no commands and only loads the entity

	origin *stateOrigin // set if the task requests states for their readers; see decidedstates.go
}

// overdue reports whether the task has exceeded its kind's timeout. A task that only loads a long history gets
// maxTimeout instead, because no response depends on it directly.
func (t *activeTask) overdue(now time.Time) bool {
	allowed := t.binding.conf.Timeout
	if t.loadOnly {
		allowed = maxTimeout
	}
	return now.UnixNano()-t.startedAt >= int64(allowed)
}

// remove takes the task out of flight and frees its concurrency slot. Its commands stay in t.commands, for the caller
// to process or requeue.
func (t *activeTask) remove() {
	delete(t.binding.attachment.tasks, t.id)
	t.binding.quota.inFlight--
	if t.entity != nil {
		t.entity.task = nil
	}
}

// abandonSession ends the session of a task that timed out or was reassigned while the handler is still working on it.
// The handler is instructed to discard the session when its late result arrives.
func (t *activeTask) abandonSession() {
	a := t.binding.attachment
	if a.lateEvictions == nil {
		a.lateEvictions = map[uint64]Evict{}
	}
	if len(a.lateEvictions) < maxLateEvictions {
		a.lateEvictions[t.id] = Evict{Kind: t.entity.kind.name, Key: t.entity.key, Session: t.session}
	}
	t.entity.session = 0
}

// coldTask returns a task that makes the handler start a new session from base, which holds a snapshot or cached state
// and the events after it.
func coldTask(e *entity, session uint64, base *event.LoadResult) *Task {
	return &Task{Kind: e.kind.name, Key: e.key, Session: session, Revision: e.revision, Base: Cold, Carried: base.Snapshot, CarriedAt: base.Base, Events: base.Events}
}

// sendTask adds an entity's queued commands to t and sends it to handler b. If no command needs the handler, it sends
// nothing, and drops the session if that depended on the events or state in t.
func (x *executor) sendTask(e *entity, b *binding, t *Task) {
	active := &activeTask{binding: b, entity: e, session: t.Session, startedAt: x.now.UnixNano(), hasEvents: len(t.Events) > 0}
	x.fillTask(e, b, t, active)
	if active.numCommands == 0 {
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
	active.id, active.credit, e.session, e.staleSession = t.ID, active.numCommands, t.Session, 0
	b.attachment.tasks[t.ID] = active
	b.attachment.credit -= active.numCommands
	b.quota.inFlight++
	e.task = active
	if b.conf.SnapshotInterval > 0 {
		t.StateAt = e.snapshotAt + b.conf.SnapshotInterval
		t.EveryState = b.conf.SnapshotInterval == 1
	}
	if b.conf.SnapshotInterval > 1 {
		x.requestDecidedStates(t, active)
	}
	x.out.emit(b.attachment, t)
	x.respond(e) // for commands that were decided without the handler
}

// taskRoom returns how many commands the entity's next task may have. A task that hangs keeps its credit even after it
// has timed out, so the batches of an entity whose last task failed leave half of the handler's credit to the others.
func (b *binding) taskRoom(e *entity) int {
	if b.singleCommand {
		return 1
	}
	a := b.attachment
	room := min(maxTaskCommands, a.credit)
	if e.breaker != nil {
		return min(room, max(1, a.credit-a.hello.Credit/2))
	}
	return room
}

// fillTask moves commands from the entity's queue into task t and its record active, up to the task limits and the
// handler's credit. Commands that fail precheck or cannot be encoded go straight to the decided queue.
func (x *executor) fillTask(e *entity, b *binding, t *Task, active *activeTask) {
	room := b.taskRoom(e)
	for size := 0; active.numCommands < room && size < maxTaskBytes && x.commands.pruneQueue(e); {
		cmd := e.queue.first
		if active.numCommands > 0 && (cmd.call.Expects || cmd.call.Command == "") {
			return // it depends on the outcome of the earlier commands
		}
		if e.holder == nil && cmd.call.Part != nil || e.holder != nil && e.holder.pending != cmd {
			return // a transaction's command needs the reservation, and excludes all others
		}
		if !x.crashes.mayJoin(cmd, active, b) {
			return
		}
		if chosen, _ := cmd.choose(b); chosen != b {
			return // executor.place handles it
		}
		commandType, _ := b.conf.command(cmd.call.Command)
		e.queue.pop()
		payload, err := b.encodePayload(cmd.call, commandType.Type, x.cfg.Descriptors)
		if precheckErr := e.precheck(b, cmd); precheckErr != nil {
			err = precheckErr
		}
		if err != nil {
			cmd.err = err
			e.markDecided(cmd)
			continue
		}
		if !cmd.responded {
			cmd.call.servedBy = b.conf
		}
		cmd.phase = phaseInTask
		active.commands.push(cmd)
		active.numCommands++
		if cmd.call.Command == "" {
			t.WantState = true
			return
		}
		x.reportDropped(cmd)
		t.Commands = append(t.Commands, x.handlerCommand(cmd, b, payload))
		size += len(cmd.call.Payload.Data)
	}
}

// handlerCommand returns the message that presents cmd to handler b, with the given encoded payload. It generates an ID
// if the caller supplied none.
func (x *executor) handlerCommand(cmd *command, b *binding, payload *event.Payload) *Command {
	call := cmd.call
	if cmd.id == "" {
		if cmd.id = call.ID; cmd.id == "" {
			cmd.id = x.cfg.IDPrefix + "-" + strconv.FormatUint(x.newID(), 36)
		}
	}
	if x.cfg.Constraints != nil {
		cmd.constraints = x.cfg.Constraints(call.Kind)
	}
	wantsState := call.ReturnState || b.stateless || cmd.constraints != nil
	return &Command{ID: cmd.id, Name: call.Command, Payload: payload, Metadata: call.Metadata, ReturnState: wantsState, Received: call.presentedTime().UnixNano(),
		Deadline: call.deadlineNanos(), Aside: call.RequestContext, Direct: call.Hops == 0 && call.Receipt == nil}
}
