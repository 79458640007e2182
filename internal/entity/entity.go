package entity

import (
	"strconv"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// entity is the in-memory state of an entity that has work pending or is cached by a handler.
type entity struct {
	kind     *kind
	key      string
	keyBytes []byte // key as a byte slice
	hash     uint64

	binding      *binding // the handler that has the session
	epoch        uint64   // kind.epoch when home was chosen
	session      uint64   // 0 if the next task must be cold
	staleSession uint64   // equals session if the session lacks events from other writers, so the next task is warm
	// revision is the session's revision, including decisions that are not stored yet.
	revision         uint64
	durable          position.Position // position of the newest event known to be stored
	snapshotAt       uint64            // revision of the newest stored or pending snapshot
	deleted          bool
	tombstone        []byte         // ID of the event that deleted the entity
	requiredVersions []eventVersion // event versions in the stream that some handlers cannot read
	cachedState      *event.State   // the state at revision, cached for a stateless handler
	cachedBytes      int64

	queue           commandQueue   // commands waiting to be sent
	task            *activeTask    // the task in flight
	loading         *LoadRequest   // the load in progress
	decided         commandQueue   // unanswered commands, in order of decision
	pendingWrites   int            // number of writes in decided without an outcome
	lastWrite       *command       // the newest write without an outcome
	confirm         *Confirmation  // the confirmation in progress
	broken          bool           // an earlier write was lost, so later commands must be decided again
	barrier         bool           // the next load must be linearizable
	verifying       bool           // its snapshot is being verified
	verifiedAt      uint64         // revision of the last verified snapshot
	awaitsCapacity  bool           // listed in binding.ready
	awaitsHandler   bool           // listed in kind.waiting
	awaitsTrial     bool           // listed in kind.suspects
	breaker         *entityBreaker // nil if the last task succeeded
	slowToFold      bool           // the handler timed out while folding its events
	missingSessions int            // consecutive times that the handler lacked the session
	numCommands     int            // number of unfinished commands
	idle            bool           // listed in kind.idle
	removed         bool           // removed from the kind; the next command creates a new entity
	lastUsed        time.Time
	prev            *entity
	next            *entity
}

func (e *entity) size() int64 { return entityBytes + int64(2*len(e.key)) }

// hasWork reports whether the entity has any work pending or in flight.
func (e *entity) hasWork() bool {
	return e.task != nil || e.loading != nil || e.confirm != nil || e.queue.first != nil || e.decided.first != nil || e.numCommands > 0
}

// hasStaleSession reports whether the handler still holds the entity's state in memory (a session), but that state lacks
// events that other writers have appended since.
func (e *entity) hasStaleSession() bool { return e.session != 0 && e.session == e.staleSession }

func (e *entity) crashSubject() crashSubject { return crashSubject{kind: e.kind.name, key: e.key} }

// markActive removes an entity from the idle list.
func (e *entity) markActive() {
	if e.idle {
		e.kind.idle.remove(e)
	}
}

// awaitHandler makes an entity wait until the kind's handlers change.
func (e *entity) awaitHandler() {
	e.awaitsHandler = true
	e.kind.waiting = append(e.kind.waiting, e)
}

// invalidatePlacement forces the entity's handler to be chosen again for its current needs.
func (e *entity) invalidatePlacement() { e.epoch = 0 }

// markDecided appends a command to the entity's decided queue.
func (e *entity) markDecided(cmd *command) {
	cmd.phase, cmd.revision = phaseDecided, e.revision
	e.decided.push(cmd)
}

// requeue returns a task's commands to the front of the entity's queue. For a broken entity, it appends them to the
// decided queue instead, behind the commands that must be decided again first.
func (e *entity) requeue(l *commandQueue) {
	if e.broken {
		for cmd := l.pop(); cmd != nil; cmd = l.pop() {
			cmd.phase, cmd.redo = phaseDecided, true
			e.decided.push(cmd)
		}
		return
	}
	for cmd := l.first; cmd != nil; cmd = cmd.next {
		cmd.phase = phaseQueued
	}
	e.queue.pushFront(l)
}

func (e *entity) nextWrite() *command {
	for cmd := e.decided.first; cmd != nil; cmd = cmd.next {
		if cmd.write != nil {
			return cmd
		}
	}
	return nil
}

// readOutcome returns the outcome of a command that wrote nothing.
func (e *entity) readOutcome(cmd *command) Outcome {
	return Outcome{Reply: cmd.reply, Revision: cmd.revision, Position: e.durable, State: cmd.state}
}

// precheck returns the error for a command that fails without consulting the handler, or nil.
func (e *entity) precheck(b *binding, cmd *command) error {
	switch {
	case e.deleted && (cmd.call.Command == "" || !b.conf.NewLife):
		return errs.New(errs.Gone, "entity %s/%s was deleted at revision %d", e.kind.name, e.key, e.revision).With("revision", strconv.FormatUint(e.revision, 10))
	case cmd.call.Command == "" && e.revision == 0:
		return errs.New(errs.NotFound, "entity %s/%s has no events", e.kind.name, e.key)
	case cmd.call.Expects && cmd.call.Expected != e.revision:
		conflict := errs.New(errs.Conflict, "entity %s/%s is at revision %d, expected revision %d; reload it and retry", e.kind.name, e.key, e.revision, cmd.call.Expected).
			With("topic", e.kind.name).With("key", e.key).With("actual_revision", strconv.FormatUint(e.revision, 10))
		if e.revision > cmd.call.Expected {
			conflict = conflict.With("lasting", "true") // revisions only increase, so no other attempt can succeed
		}
		return conflict
	}
	return nil
}
