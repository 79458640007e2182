package entity

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
)

// A handler computes the state after each command that it decides. While a view or subscription reads a kind's states,
// tasks request them as if snapshots were due, and the stateBuffer keeps them. See "Batches of states" in DESIGN.md.

const (
	// maxDecidedBytes and maxDecisionsPerRead limit what a handler encodes for each state that is read. Commands wait for
	// the encoding, and beyond these limits a fold is cheaper.
	maxDecidedBytes     = 16 * limits.KiB
	maxDecisionsPerRead = 8
	// readsToSwitch is how many consecutive reads must be on the other side of those limits before that has an effect. The
	// first fold after buffered states is expensive, because it verifies a snapshot.
	readsToSwitch = 8
	// demandTimeout is how long tasks continue to request states that are not read.
	demandTimeout = 10 * time.Second
)

// stateDemand records that a handler's states have a reader. It does not expire while the kind is idle.
type stateDemand struct {
	active  bool
	expires time.Time // set by the first task after a read
}

// use notes a task, and reports whether the demand still exists.
func (d *stateDemand) use(now time.Time) bool {
	switch {
	case !d.active:
	case d.expires.IsZero():
		d.expires = now.Add(demandTimeout)
	case now.After(d.expires):
		d.active = false
	}
	return d.active
}

// stateUsage has the measurements that determine whether an entity's decided states are worth requesting.
type stateUsage struct {
	size        int    // of the last state, in bytes
	events      uint64 // in the last decision
	readAt      uint64 // the highest revision that was read
	eventReadAt uint64 // replaces readAt for the readers of every event, which may be behind the others
	sparse      bool   // the readers skip too many states
	contrary    int    // consecutive reads that contradict sparse
	unhealthy   bool   // the last request has yielded no usable state, and no fold has succeeded since
	session     *sessionCheck
}

// noteRead records a read of the state at a revision.
func (u *stateUsage) noteRead(revision uint64, everyEvent bool) {
	last := &u.readAt
	if everyEvent {
		last = &u.eventReadAt
	}
	if revision <= *last {
		return
	}
	decisions := (revision - *last) / max(u.events, 1)
	sparse := decisions > maxDecisionsPerRead || int(decisions)*u.size > maxDecidedBytes
	*last = revision
	u.contrary++
	if sparse == u.sparse || u.contrary == readsToSwitch {
		u.sparse = sparse
		u.contrary = 0
	}
}

func (u *stateUsage) isWorthwhile() bool {
	return !u.unhealthy && !u.sparse && u.size <= maxDecidedBytes
}

// sessionCheck records whether a session has the states that folds compute. It may not if it began with a snapshot.
type sessionCheck struct {
	id           uint64
	binding      *binding
	migrations   Migrations
	verifiedFrom uint64 // the first revision for which it is known to have them, or 0
	differs      bool
	// resumesAt is the revision of the session's last snapshot, once the handler has lost the session. One that is loaded
	// from that snapshot has the same states.
	resumesAt uint64
}

// stateOrigin describes how the states of a task were computed.
type stateOrigin struct {
	key string
	*sessionCheck
	generation uint64 // of the buffer when the task was sent
}

// decidedState is an entity's state after one event of a decision.
type decidedState struct {
	*stateOrigin
	revision uint64
	state    event.State
}

// decidedWrite has the states after a write's last events, in order.
type decidedWrite struct {
	states   []decidedState
	storedAt position.Position // of the last event, once a transaction has stored it as decided
}

// requestDecidedStates makes a task request the states after its commands, if they will be read.
func (x *executor) requestDecidedStates(t *Task, active *activeTask) {
	e, b := active.entity, active.binding
	if t.Base == Cold && t.Carried == nil && !t.Follows {
		e.foldedSession = t.Session
	}
	if len(t.Commands) == 0 || !b.readers.use(x.now) || b.stateless || b.conf.IncompleteState {
		return
	}
	if part := active.commands.first.call.Part; part != nil && part.Continues && part.Retry {
		return // retryWithoutStates would restart the transaction again
	}
	migrations := b.conf.currentMigrations()
	u := e.usageFor(t, b, migrations)
	hasCurrentMigrations := e.migrations == nil || e.migrations == migrations
	if !u.isWorthwhile() || u.session.differs || !hasCurrentMigrations || e.hasLossySession(b) {
		return
	}
	u.unhealthy = true // until the result arrives, so that a task that is repeated does not request them
	active.origin = &stateOrigin{e.key, u.session, x.folds.decided.generation}
	t.EveryState = b.eventReaders.use(x.now) || len(t.Commands) > 1
	if len(t.Commands) == 1 {
		t.StateAt = min(t.StateAt, e.revision+1)
	}
}

// usageFor returns the entity's stateUsage, updated for the session of a task.
func (e *entity) usageFor(t *Task, b *binding, migrations Migrations) *stateUsage {
	if e.usage == nil {
		e.usage = &stateUsage{}
	}
	u := e.usage
	if t.Carried != nil {
		u.size = len(t.Carried.Data)
	}
	c := u.session
	hasSameFold := c != nil && c.binding == b && c.migrations == migrations
	continues := hasSameFold && (c.id == t.Session || (t.Carried != nil && t.CarriedAt == c.resumesAt))
	if !continues {
		c = &sessionCheck{binding: b, migrations: migrations}
		if e.foldedSession == t.Session {
			c.verifiedFrom = 1
		}
	}
	c.id = t.Session
	c.resumesAt = 0
	u.session = c
	return u
}

// noteMissingSession lets the task that reloads a lost session request states in this one's place.
func (t *activeTask) noteMissingSession() {
	if t.origin != nil {
		t.entity.usage.unhealthy = false
		t.origin.resumesAt = t.entity.snapshotAt
	}
}

// noteBroken records that the session's last snapshot may not have been stored. u may be nil.
func (u *stateUsage) noteBroken() {
	if u != nil {
		u.session.resumesAt = 0
	}
}

// hasFailure reports whether a task or one of its decisions has failed.
func hasFailure(r *Result) bool {
	return r.Failed || slices.ContainsFunc(r.Decisions, func(d Decision) bool { return d.Verdict == Failed })
}

// retryWithoutStates requeues the commands of a failed task. A state that cannot be encoded must not fail them.
func (x *executor) retryWithoutStates(t *activeTask) {
	t.entity.usage.unhealthy = true
	x.entities.dropSession(t.entity)
	t.entity.requeue(&t.commands)
}

// attachStates adds the requested states of a decision to its command's write, if it has one.
func (t *activeTask) attachStates(cmd *command, d *Decision) {
	u, conf := t.entity.usage, t.binding.conf
	u.unhealthy = false
	if cmd.write == nil || d.Delete {
		return
	}
	if !conf.producesState(d.State) {
		u.unhealthy = true
		return
	}
	u.size = len(d.State.Data)
	u.events = uint64(cmd.events)
	w := &decidedWrite{}
	add := func(s event.State, revision uint64) {
		if conf.producesState(&s) && len(s.Data) <= maxDecidedBytes {
			s.Type = conf.State // do not pin the handler's frame
			s.ContentType = strings.Clone(s.ContentType)
			s.Data = bytes.Clone(s.Data)
			w.states = append(w.states, decidedState{t.origin, revision, s})
		}
	}
	if len(d.EarlierStates) == cmd.events-1 {
		for i, s := range d.EarlierStates {
			add(s, cmd.revision-uint64(len(d.EarlierStates)-i))
		}
	}
	add(*d.State, cmd.revision)
	cmd.write.decided = w
}

// markStored records that a transaction has stored the reservation's decisions. last is the position of their last event.
func (r *reservation) markStored(last position.Position) {
	for _, w := range slices.Backward(r.writes) {
		if w.decided != nil {
			w.decided.storedAt = last
		}
		last.Offset -= uint64(w.cmd.events)
	}
}

// bufferStates passes on the states of a resolved write, provided that no write of its session has failed.
func (x *executor) bufferStates(w *write) {
	last := w.decided.storedAt
	if w.cmd.call.Part == nil {
		last = w.position()
	}
	if last.Shard == 0 {
		return
	}
	for i := range w.decided.states {
		s := &w.decided.states[i]
		at := last
		at.Offset -= w.cmd.revision - s.revision
		if checkState(&s.state, &x.cfg.Limits) == nil {
			x.folds.decided.add(at, s, x.now)
		}
	}
}

// compareDecided verifies a session by comparing its state with the result of a fold that a batch has needed.
func (fr *foldRunner) compareDecided(f *fold, o *Outcome) {
	if e := f.kind.entities[f.call.Key]; e != nil && e.usage != nil {
		e.usage.size = len(o.State.Data)
		e.usage.unhealthy = false
	}
	s := fr.decided.get(o.Position, []byte(f.call.Key), o.Revision)
	if s == nil || s.verifiedFrom > 0 || !sameVersion(&s.state, o.State) {
		return
	}
	if f.cacheEntry == nil || f.cacheEntry.migrations != s.migrations {
		return
	}
	if bytes.Equal(s.state.Data, o.State.Data) || fr.reproduces(s.binding.conf, o.State, &s.state) {
		s.verifiedFrom = s.revision
	} else {
		s.differs = true
	}
}
