package entity

import (
	"cmp"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity/statebatch"
	"github.com/gesta-db/gesta/internal/event"
)

const (
	// maxBufferReadEvents limits the lookups for which one read occupies the dispatcher's loop.
	maxBufferReadEvents = 1024
	// outcomeWait is how long a read waits for the outcomes of commits, in addition to the time until the next tick. A
	// reader can see an event before its owner does, but the release of a transaction can also be lost.
	outcomeWait = 20 * time.Millisecond
)

// bufferRead looks up some events of a query in the stateBuffer.
type bufferRead struct {
	query      statebatch.Query
	end        statebatch.Mark
	background bool
	deadline   time.Time

	states []*decidedState // one for each event that has been looked up; nil if it needs a fold
	done   chan struct{}
}

// DecidedStates returns the buffered states of a query, with nil for the others. It also makes later decisions include
// their states. q.Version must be set, and end is the end of the shard's log. The states are converted to JSON, and
// background and forExpressions are as in Call.
func (d *Dispatcher) DecidedStates(
	q statebatch.Query, end statebatch.Mark, background, forExpressions bool,
) ([]*event.State, error) {
	states := make([]*event.State, 0, len(q.Events))
	for q.Events = range slices.Chunk(q.Events, maxBufferReadEvents) {
		r := &bufferRead{query: q, end: end, background: background, done: make(chan struct{})}
		d.runOnLoop(func(c *Core) { c.folds.readBuffer(r) })
		select {
		case <-r.done:
		case <-d.ctx.Done():
			return nil, errs.New(errs.Unavailable, "the node is shutting down; retry").With("reason", "draining")
		}
		for _, s := range r.states {
			states = append(states, d.decidedAsJSON(s, forExpressions))
		}
	}
	return states, nil
}

// CommandLoad returns the load that competes with the folds of a kind's state version. It is zero after shutdown.
func (d *Dispatcher) CommandLoad(kind string, version uint32) statebatch.Load {
	result := make(chan statebatch.Load, 1)
	d.runOnLoop(func(c *Core) { result <- c.folds.commandLoad(kind, version) })
	select {
	case load := <-result:
		return load
	case <-d.ctx.Done():
		return statebatch.Load{}
	}
}

func (fr *foldRunner) commandLoad(kind string, version uint32) (load statebatch.Load) {
	k := fr.entities.kinds[kind]
	if k == nil {
		return load
	}
	load.Commands = k.queueLength()
	for _, b := range k.bindings {
		if b.conf.Version == version {
			load.Timeout = min(cmp.Or(load.Timeout, b.conf.Timeout), b.conf.Timeout)
		}
	}
	return load
}

// decidedAsJSON converts a state, which may be nil, like the result of a fold.
func (d *Dispatcher) decidedAsJSON(s *decidedState, forExpressions bool) *event.State {
	if s == nil {
		return nil
	}
	call := Call{Outcome: Outcome{State: &s.state}, ForExpressions: forExpressions, servedBy: s.binding.conf}
	call.Kind = s.binding.conf.Name
	d.ConvertToJSON(&call)
	return call.Outcome.State
}

// readBuffer starts a read, which the next call of Core.Take continues.
func (fr *foldRunner) readBuffer(r *bufferRead) {
	fr.decided.advance(r.query.Shard, r.end)
	r.deadline = fr.now.Add(outcomeWait)
	r.states = make([]*decidedState, 0, len(r.query.Events))
	fr.bufferReads = append(fr.bufferReads, r)
	k := fr.entities.kinds[r.query.Kind]
	if k == nil {
		return
	}
	for _, b := range k.bindings {
		if b.conf.Version != *r.query.Version {
			continue
		}
		b.readers = stateDemand{active: true}
		if r.query.EveryEvent {
			b.eventReaders = stateDemand{active: true}
		}
	}
}

// continueBufferReads advances the unfinished reads.
func (fr *foldRunner) continueBufferReads() {
	waiting := fr.bufferReads
	fr.bufferReads = nil
	for _, r := range waiting {
		fr.lookUp(r)
		if len(r.states) < len(r.query.Events) {
			fr.bufferReads = append(fr.bufferReads, r)
		} else {
			close(r.done)
		}
	}
}

// lookUp adds states to a read, until it reaches one whose commit has no outcome yet.
func (fr *foldRunner) lookUp(r *bufferRead) {
	k := fr.entities.kinds[r.query.Kind]
	if k == nil {
		r.states = r.states[:len(r.query.Events)]
		return
	}
	for _, wanted := range r.query.Events[len(r.states):] {
		at := position.Position{Shard: r.query.Shard, History: r.end.History, Offset: wanted.Offset}
		s := fr.decided.get(at, wanted.Key, wanted.Revision)
		if e := k.entities[string(wanted.Key)]; e != nil && e.usage != nil {
			if s == nil && e.awaitsOutcome(wanted.Revision) && fr.now.Before(r.deadline) {
				return
			}
			e.usage.noteRead(wanted.Revision, r.query.EveryEvent)
		}
		if s == nil || !s.replacesFold(k, *r.query.Version) {
			r.states = append(r.states, nil)
			continue
		}
		if r.background {
			fr.delivered.record(k.name, s.key, &Outcome{Revision: s.revision, Position: at, State: &s.state}, s.migrations, fr.now)
		}
		r.states = append(r.states, s)
	}
}

// awaitsOutcome reports whether the state at a revision will be buffered if a pending write succeeds.
func (e *entity) awaitsOutcome(revision uint64) bool {
	for cmd := e.decided.first; cmd != nil && !e.broken; cmd = cmd.next {
		if cmd.revision >= revision {
			return cmd.write != nil && cmd.write.decided != nil && revision > cmd.revision-uint64(cmd.events)
		}
	}
	return false
}

// replacesFold reports whether a fold by one of the kind's handlers of a version would compute the same state now.
func (s *decidedState) replacesFold(k *kind, version uint32) bool {
	isVerified := s.verifiedFrom > 0 && s.verifiedFrom <= s.revision && !s.differs
	isAttached := slices.Contains(k.bindings, s.binding) && !s.binding.stateless
	return isVerified && isAttached && s.state.Version == version && s.migrations == s.binding.conf.currentMigrations()
}
