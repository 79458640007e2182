package entity

import (
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Loading is a request to read part of an entity's history.
type Loading struct {
	Spec event.LoadSpec
	// Barrier requests a linearizable read, because an earlier read was stale.
	Barrier bool
	// Got and Err are set by the reader.
	Got event.Loaded
	Err error

	e         *entity // nil for a fold
	f         *fold
	binding   *binding
	task      uint64 // ID of the multipart task, or 0 until the first part is sent
	session   uint64
	warm      uint64 // the session that lacks only these events, or 0
	startedAt time.Time
	events    int

	migrations Migrations // those applied to Got; nil if the handler gets events as stored
}

// trimmed reports whether the events that a load was to continue with have been deleted. It must restart from a
// snapshot.
func (l *Loading) trimmed() bool { return l.Spec.After > 0 && errs.CodeOf(l.Err) == errs.Trimmed }

// release releases the credit and the concurrency slot of a load.
func (l *Loading) release() {
	l.binding.kind.inFlight--
	if l.binding.att.credit++; l.e != nil {
		l.e.loading = nil
	}
}

// unchecked reports whether a load starts from a snapshot that check_replay must verify first. A snapshot of another
// state version cannot be recomputed.
func (l *Loading) unchecked() bool {
	return l.binding.conf.CheckReplay && l.task == 0 && l.e.checked != l.Got.Base && l.binding.conf.writes(l.Got.Carried)
}

// load starts reading an entity. It acquires the task's credit first, so that the loaded data does not wait in memory.
func (x *executor) load(e *entity, s *binding) {
	l := &Loading{e: e, binding: s, Barrier: e.barrier, startedAt: x.now, Spec: event.LoadSpec{Topic: e.kind.topic, Key: e.bytes, Accept: s.conf.States, Bytes: partBytes}}
	if e.isBehind() {
		l.warm, l.Spec.After = e.session, e.revision
	}
	s.att.credit--
	s.kind.inFlight++
	e.loading, e.barrier = l, false
	x.out.step.Loads = append(x.out.step.Loads, l)
}

// loaded processes the result of a load.
func (x *executor) loaded(l *Loading) {
	e := l.e
	stays := l.keepsBinding()
	if l.Err == nil && !l.binding.conf.NewLife && hasEventsAfterTombstone(l) {
		l.Got = event.Loaded{Head: l.Got.Head, Revision: l.Got.Head.Revision, Position: l.Got.Position, Deleted: true}
	}
	if l.Err == nil && stays {
		if l.unchecked() {
			l.release()
			x.verifySnapshot(e, l)
			return
		}
		if unread := l.binding.conf.unread(l.Got.Events); unread != nil {
			x.reassignUnreadable(l, unread)
			return
		}
		if l.events += len(l.Got.Events); l.Got.More && l.warm == 0 {
			x.out.sendPart(l, &Task{Kind: e.kind.name, Key: e.key})
			return
		}
	}
	l.release()
	switch {
	case l.trimmed():
		x.out.evictLoaded(l)
		x.entities.dropSession(e)
		e.barrier = true
		x.advance(e)
		return
	case l.Err != nil:
		x.out.evictLoaded(l)
		x.failQueued(e, l.Err)
		return
	case !stays:
		x.crashes.recordLoadCrash(l)
		x.out.evictLoaded(l)
		x.advance(e)
		return
	}
	if l.warm != 0 && (e.session != l.warm || l.Got.More || l.Got.Revision < e.revision || l.Got.Carried != nil) {
		x.entities.dropSession(e) // too far behind, or the events do not continue the session; load cold
		e.barrier = true
		x.advance(e)
		return
	}
	if notify := x.cfg.Listener.Loaded; notify != nil {
		notify(e.kind.name, l.events, x.now.Sub(l.startedAt))
	}
	got := &l.Got
	e.requires = nil // the next load may start after them
	e.revision, e.durable, e.deleted, e.tombstone = got.Revision, got.Position, got.Deleted, tombstoneID(got)
	if l.task == 0 && l.warm == 0 || got.Deleted {
		e.snapshotAt = got.Base
	}
	x.sendLoaded(e, l.binding, l)
}

// reassignUnreadable reassigns an entity to a handler that can read its events.
func (x *executor) reassignUnreadable(l *Loading, unread []version) {
	e := l.e
	l.release()
	x.out.evictLoaded(l)
	e.requires, e.barrier = append(e.requires, unread...), l.Barrier
	e.invalidatePlacement()
	x.advance(e)
}

// verifySnapshot verifies an entity's newest snapshot by recomputing it from the previous one.
func (x *executor) verifySnapshot(e *entity, l *Loading) {
	e.checking = true
	call := &Call{Kind: e.kind.name, Key: e.key, Received: x.now, Deadline: x.now.Add(l.binding.conf.Timeout)}
	x.folds.recompute(call, &fold{kind: e.kind, at: l.Got.Base, want: l.Got.Carried}, func(same bool, err error) {
		e.checking = false
		switch {
		case err != nil:
			x.failQueued(e, err)
		case !same:
			err = errReplay(call, l.Got.Base)
			x.faults.logFailure(e, err)
			x.failQueued(e, err)
		default:
			e.checked = l.Got.Base
			x.advance(e)
		}
	})
}

func (x *executor) sendLoaded(e *entity, s *binding, l *Loading) {
	switch {
	case l.warm != 0:
		x.sendTask(e, s, &Task{Kind: e.kind.name, Key: e.key, Session: l.warm, Revision: e.revision, Base: Warm, Events: l.Got.Events})
		return
	case l.task == 0 && e.slow && !e.deleted && !s.stateless:
		x.sendHistory(e, s, coldTask(e, x.newID(), &l.Got))
		return
	case l.task == 0:
		if s.stateless && len(l.Got.Events) == 0 && !e.deleted {
			x.entities.cacheState(e, l.Got.Carried)
		}
		x.sendTask(e, s, coldTask(e, x.newID(), &l.Got))
		return
	}
	t := &Task{ID: l.task, Kind: e.kind.name, Key: e.key, Session: l.session, Revision: e.revision, Events: l.Got.Events, Follows: true}
	if t.WantState = s.stateless && !x.commands.pruneQueue(e); !e.deleted && (t.WantState || !s.stateless) {
		x.sendHistory(e, s, t)
		return
	}
	t.WantState = false
	e.session = l.session
	x.sendTask(e, s, t)
}
