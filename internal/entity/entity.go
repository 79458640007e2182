package entity

import (
	"strconv"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// entity is the in-memory state of an entity. It exists while the entity has work, a session, a cached state or recent
// failures.
type entity struct {
	kind     *kind
	key      string
	keyBytes []byte // key as a byte slice
	hash     uint64 // of key; determines the handler and the submitter

	binding      *binding // the handler chosen for the entity, which has its session
	epoch        uint64   // kind.epoch when binding was chosen
	session      uint64   // ID of the session, or 0 if there is none
	staleSession uint64   // equals session if that lacks events from other writers
	// revision is the session's revision, including decisions that are not stored yet.
	revision    uint64
	durable     position.Position // position of the newest event known to be stored
	snapshotAt  uint64            // revision of the newest stored or pending snapshot
	deleted     bool              // the event at revision is a tombstone
	tombstone   []byte            // ID of the event that deleted the entity
	cachedState *event.State      // the state at revision, cached for a stateless handler
	migrations  Migrations        // those that have changed an event in the session or cachedState, if any
	cachedBytes int64             // size of cachedState

	typesKey   uint64     // fleet.typesKey when the session's data was validated
	mismatches mismatches // the findings of its loads since then

	foldedSession uint64      // equals session if that began without a snapshot
	usage         *stateUsage // nil until a task runs while the kind's states have a reader

	queue              commandQueue   // commands waiting to be sent
	task               *activeTask    // the task in flight
	loading            *LoadRequest   // the load in progress
	trimmedAfter       uint64         // the revision after which the last load found events missing
	decided            commandQueue   // decided but unanswered commands, in order of decision
	pendingWrites      int            // number of writes in decided without an outcome from the log
	lastWrite          *command       // the command with the newest of those writes
	confirm            *Confirmation  // the confirmation in progress
	holder             *reservation   // the transaction that blocks the queue; see reservation.go
	overtakes          int            // consecutive holders that already had other reservations
	followsTransaction bool           // commits must stay behind that of a transaction; see submitters.add
	broken             bool           // decisions rest on an invalid state; see recovery.go
	barrier            bool           // the next load must be linearizable
	verifying          bool           // its snapshot is being verified, for check_replay
	verifiedAt         uint64         // revision of the last verified snapshot
	awaitsCapacity     bool           // listed in binding.waiting
	awaitsHandler      bool           // listed in kind.waiting
	awaitsTrial        bool           // listed in kind.suspects or kind.deferred
	breaker            *entityBreaker // nil if the last task succeeded
	slowToFold         bool           // a handler timed out while folding its events
	missingSessions    int            // consecutive times that the handler lacked the session
	numCommands        int            // number of unfinished commands
	idle               bool           // listed in kind.idle
	removed            bool           // removed from the kind; the next command creates a new entity
	lastUsed           time.Time      // when it became idle
	prev               *entity        // links in kind.idle
	next               *entity
}

// size returns the estimated memory use of the entity in bytes, excluding its cached state.
func (e *entity) size() int64 { return entityBytes + int64(2*len(e.key)) }

// hasWork reports whether the entity has any work pending or in flight.
func (e *entity) hasWork() bool {
	return e.task != nil || e.loading != nil || e.confirm != nil || e.queue.first != nil || e.decided.first != nil || e.numCommands > 0 || e.holder != nil
}

// hasStaleSession reports whether the handler's in-memory copy of the entity's state lacks events that other writers
// have appended since. The next task must include those events.
func (e *entity) hasStaleSession() bool { return e.session != 0 && e.session == e.staleSession }

// crashSubject returns the key under which handler crashes are recorded for the entity.
func (e *entity) crashSubject() crashSubject { return crashSubject{kind: e.kind.name, key: e.key} }

// markActive removes the entity from its kind's idle list, so that it is not evicted while it has work.
func (e *entity) markActive() {
	if e.idle {
		e.kind.idle.remove(e)
	}
}

// awaitHandler adds the entity to its kind's waiting list. It resumes when a handler attaches or detaches.
func (e *entity) awaitHandler() {
	e.awaitsHandler = true
	e.kind.waiting = append(e.kind.waiting, e)
}

// markDecided appends a command to the entity's decided queue, where it waits until it is safe to answer, and records
// the entity's revision after the decision.
func (e *entity) markDecided(cmd *command) {
	cmd.phase, cmd.revision = phaseDecided, e.revision
	e.decided.push(cmd)
}

// requeue takes back the commands of a task whose result will not be used, and puts them at the front of the entity's
// queue. For a broken entity it appends them to the decided queue instead, behind the earlier commands that recovery
// must requeue first.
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

// nextWrite returns the first command in the entity's decided queue that has a write, or nil if there is none.
func (e *entity) nextWrite() *command {
	for cmd := e.decided.first; cmd != nil; cmd = cmd.next {
		if cmd.write != nil {
			return cmd
		}
	}
	return nil
}

// readOutcome returns the outcome for a command or state query that wrote no events.
func (e *entity) readOutcome(cmd *command) Outcome {
	return Outcome{Reply: cmd.reply, Revision: cmd.revision, Position: e.durable, State: cmd.state}
}

// precheck returns the error for a call that can be failed without asking the handler: the entity is deleted, has no
// events to query, or is not at the expected revision. Otherwise it returns nil.
func (e *entity) precheck(b *binding, cmd *command) error {
	switch {
	case e.deleted && (cmd.call.Command == "" || !b.conf.AllowRecreate):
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

// newWrite returns a write for a command that expects the entity's current revision and last event.
func (e *entity) newWrite(cmd *command) *write {
	w := &write{cmd: cmd}
	s := &w.append[0]
	s.Topic, s.Key, s.Expect = e.kind.topic, e.keyBytes, event.Expect{Kind: event.Exact, Revision: e.revision}
	if e.lastWrite != nil {
		s.ExpectedID = e.lastWrite.write.lastEventID()
	} else if e.deleted {
		s.ExpectedID = e.tombstone
	}
	return w
}

// resolveWrite records that a write of the entity is no longer pending.
func (e *entity) resolveWrite(w *write) {
	w.resolved = true
	if e.pendingWrites--; e.lastWrite == w.cmd {
		e.lastWrite = nil
	}
}
