package entity

import (
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// LoadRequest asks the core's caller to read a snapshot and events of an entity from the log, for a task or for a fold.
// The caller sets Result or Err and passes the request to Core.Loaded. A multipart load reuses one request for all
// parts.
type LoadRequest struct {
	Spec event.LoadSpec
	// Barrier requests a linearizable read, which includes every write acknowledged before it started.
	Barrier bool
	// Result and Err are set by the caller that performs the read.
	Result event.LoadResult
	Err    error

	entity      *entity  // nil for a fold
	fold        *fold    // nil for an entity's load
	binding     *binding // the handler that will receive the events
	taskID      uint64   // ID of the multipart task, or 0 until the first part is sent
	session     uint64   // the session that the multipart task starts
	warmSession uint64   // the existing session that lacks only these events, or 0
	startedAt   time.Time
	events      int // number of events read so far

	migrations Migrations // those applied to Result; nil if the handler gets events as stored
	migrated   bool       // they have changed an event
}

// trimmed reports whether a load that continues after some revision failed because retention has deleted the next
// events. It must restart from a snapshot.
func (l *LoadRequest) trimmed() bool { return l.Spec.After > 0 && errs.CodeOf(l.Err) == errs.Trimmed }

// continues reports whether the result has exactly the events after a revision. A load omits those that precede a
// tombstone, which only a cold task may skip.
func (l *LoadRequest) continues(revision uint64) bool {
	got := &l.Result
	return !got.More && got.Revision >= revision && got.Snapshot == nil && got.Base <= l.Spec.After+1
}

// release returns the handler's credit and the kind's concurrency slot that were reserved for the load, and marks its
// entity as no longer loading.
func (l *LoadRequest) release() {
	l.binding.quota.inFlight--
	delete(l.binding.attachment.loads, l)
	if l.binding.attachment.credit++; l.entity != nil {
		l.entity.loading = nil
	}
}

// needsReplayCheck reports whether an entity's load starts from a snapshot that must first be verified, because the
// kind has the check_replay option. A snapshot of another state version cannot be recomputed and is not verified.
func (l *LoadRequest) needsReplayCheck() bool {
	return l.binding.conf.CheckReplay && l.taskID == 0 && l.entity.verifiedAt != l.Result.Base && l.binding.conf.producesState(l.Result.Snapshot)
}

// load requests the snapshot and events that handler b needs for an entity, or only the missing events if its session
// is stale. It reserves credit and a concurrency slot first, so that the loaded data does not wait in memory.
func (x *executor) load(e *entity, b *binding) {
	l := &LoadRequest{entity: e, binding: b, Barrier: e.barrier, startedAt: x.now, Spec: event.LoadSpec{Topic: e.kind.topic, Key: e.keyBytes, Accept: b.conf.States, MaxBytes: maxPartBytes}}
	if e.hasStaleSession() {
		l.warmSession, l.Spec.After = e.session, e.revision
	}
	b.attachment.credit--
	b.quota.inFlight++
	e.loading, e.barrier = l, false
	x.out.step.Loads = append(x.out.step.Loads, l)
}

// loaded processes the result of an entity's load. Normally it sends the events to the handler, as one part of a
// multipart load or with the queued commands. It starts over if the handler has changed or cannot read the events, and
// fails the queued commands if the read failed.
func (x *executor) loaded(l *LoadRequest) {
	e := l.entity
	keepsBinding := l.keepsBinding()
	if l.migrated && e.migrations == nil {
		e.migrations = l.migrations
	}
	if l.Err == nil && !l.binding.conf.AllowRecreate && hasEventsAfterTombstone(l) {
		l.Result = event.LoadResult{Head: l.Result.Head, Revision: l.Result.Head.Revision, Position: l.Result.Position, Deleted: true}
	}
	if l.Err == nil && keepsBinding {
		keepsHandler := e.validateLoad(l)
		if !keepsHandler {
			x.reassignUnreadable(l, l.binding.conf.unreadableVersions(l.Result.Events))
			return
		}
		if l.needsReplayCheck() {
			l.release()
			x.verifySnapshot(e, l)
			return
		}
		if unreadable := l.binding.conf.unreadableVersions(l.Result.Events); unreadable != nil {
			x.reassignUnreadable(l, unreadable)
			return
		}
		if l.events += len(l.Result.Events); l.Result.More && l.warmSession == 0 {
			x.out.sendPart(l, &Task{Kind: e.kind.name, Key: e.key})
			return
		}
	}
	l.release()
	switch {
	case l.trimmed() && l.Spec.After != e.trimmedAfter: // reaching the same gap twice means that no snapshot covers it
		e.trimmedAfter = l.Spec.After
		x.out.evictLoaded(l)
		x.entities.dropSession(e)
		e.barrier = true
		x.advance(e)
		return
	case l.Err != nil:
		x.out.evictLoaded(l)
		x.failQueued(e, l.Err)
		return
	case !keepsBinding:
		x.out.evictLoaded(l)
		x.advance(e)
		return
	}
	if l.warmSession != 0 && (e.session != l.warmSession || !l.continues(e.revision)) {
		x.entities.dropSession(e) // too far behind, or the events do not continue the session; load cold
		e.barrier = true
		x.advance(e)
		return
	}
	if notify := x.cfg.Listener.Loaded; notify != nil {
		notify(e.kind.name, l.events, x.now.Sub(l.startedAt))
	}
	got := &l.Result
	e.trimmedAfter = 0
	e.revision, e.durable, e.deleted, e.tombstone = got.Revision, got.Position, got.Deleted, tombstoneID(got)
	if l.taskID == 0 && l.warmSession == 0 || got.Deleted {
		e.snapshotAt = got.Base
	}
	x.sendLoaded(e, l.binding, l)
}

// reassignUnreadable abandons a load that found event versions or values which its handler cannot read, and looks for
// a handler that can.
func (x *executor) reassignUnreadable(l *LoadRequest, unreadable []eventVersion) {
	e := l.entity
	l.release()
	x.out.evictLoaded(l)
	x.entities.dropSession(e)
	e.barrier = l.Barrier
	for cmd := e.queue.first; cmd != nil; cmd = cmd.next {
		cmd.unreadable.add(unreadable...)
		cmd.placement = placement{}
	}
	x.advance(e)
}

// verifySnapshot implements the check_replay option. It recomputes the snapshot that load l found from the previous
// snapshot. The entity continues if they match, and its queued commands fail otherwise.
func (x *executor) verifySnapshot(e *entity, l *LoadRequest) {
	e.verifying = true
	call := &Call{
		Request:  Request{Kind: e.kind.name, Key: e.key, StateVersion: &l.binding.conf.Version},
		Received: x.now, Deadline: x.now.Add(l.binding.conf.Timeout),
	}
	x.folds.recompute(call, &fold{kind: e.kind, revision: l.Result.Base, want: l.Result.Snapshot}, func(same bool, err error) {
		e.verifying = false
		switch {
		case err != nil:
			x.failQueued(e, err)
		case !same:
			err = errReplay(call, l.Result.Base)
			x.faults.logFailure(e, err)
			x.failQueued(e, err)
		default:
			e.verifiedAt = l.Result.Base
			x.advance(e)
		}
	})
}

// sendLoaded sends the result of a completed load to handler b. The task normally includes the entity's queued
// commands, but a long history is sent without them (longhistory.go).
func (x *executor) sendLoaded(e *entity, b *binding, l *LoadRequest) {
	switch {
	case l.warmSession != 0:
		x.sendTask(e, b, &Task{Kind: e.kind.name, Key: e.key, Session: l.warmSession, Revision: e.revision, Base: Warm, Events: l.Result.Events})
		return
	case l.taskID == 0 && e.slowToFold && !e.deleted && !b.stateless:
		x.sendHistory(e, b, coldTask(e, x.newID(), &l.Result))
		return
	case l.taskID == 0:
		if b.stateless && len(l.Result.Events) == 0 && !e.deleted {
			x.entities.cacheState(e, l.Result.Snapshot)
		}
		x.sendTask(e, b, coldTask(e, x.newID(), &l.Result))
		return
	}
	t := &Task{ID: l.taskID, Kind: e.kind.name, Key: e.key, Session: l.session, Revision: e.revision, Events: l.Result.Events, Follows: true}
	if t.WantState = b.stateless && !x.commands.pruneQueue(e); !e.deleted && (t.WantState || !b.stateless) {
		x.sendHistory(e, b, t)
		return
	}
	t.WantState = false
	e.session = l.session
	x.sendTask(e, b, t)
}
