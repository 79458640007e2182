package entity

import (
	"strconv"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// fold is a request to a handler to compute a state from stored events: a caller's read, or a check of a snapshot. It
// uses no session and writes nothing.
type fold struct {
	call     *Call
	kind     *kind
	binding  *binding // the handler of the current attempt
	at       uint64   // the revision
	all      bool     // start from the first event, not from a snapshot
	finished bool
	crashes  int       // handler processes that crashed while working on it
	waits    bool      // waiting for a suitable handler
	requires []version // event versions that some handlers cannot read

	// Fields of a check (snapshotcheck.go).
	want  *event.State                // the snapshot to reproduce
	early bool                        // it checks the early snapshot
	done  func(o *Outcome, err error) // receives the result; nil for a read

	// Fields of a read.
	verifiedBase     uint64      // the revision of a base state that needs no further verification
	trustSnapshots   bool        // the early events are gone, so snapshots are authoritative
	memo             *foldMemo   // nil for a handler that folds only once
	from             foldedState // the cached result that the current attempt continues from, if any
	skipCached       bool        // the cached result turned out to be unusable
	noCloserSnapshot bool        // no snapshot is closer to the revision than the cached result
}

// Fold queues a query for the state at a revision.
func (c *Core) Fold(call *Call, at uint64) {
	k := c.kind(call.Kind)
	if k.queued >= k.queue() {
		c.answer(call, errs.New(errs.Busy, "%d commands are queued for entity kind %s; retry later", k.queued, k.name).With("limit", "queue"))
		return
	}
	f := &fold{call: call, kind: k, at: at, all: call.FromEvents}
	k.queued++
	c.folds[f] = true
	c.startFold(f)
}

func (c *Core) startFold(f *fold) {
	if f.finished || c.crashes.nonEmpty.Load() && !c.foldMayBegin(f) {
		return
	}
	s := f.kind.choose(hashOf(f.call.Key), needs{events: f.requires})
	f.waits = s == nil
	switch {
	case f.waits:
		f.kind.folds = append(f.kind.folds, f)
	case !s.hasCapacity():
		s.folds = append(s.folds, f)
	default:
		s.att.credit--
		f.kind.inFlight++
		c.out.Loads = append(c.out.Loads, &Loading{f: f, binding: s, Barrier: true, Spec: c.planFold(f, s), startedAt: c.now})
	}
}

// planFold prepares an attempt on a handler and returns its first load.
func (c *Core) planFold(f *fold, s *binding) event.LoadSpec {
	spec := event.LoadSpec{Topic: f.kind.topic, Key: []byte(f.call.Key), AtMost: f.at, Accept: s.conf.States, Bytes: partBytes}
	f.binding, f.memo, f.from = s, nil, foldedState{}
	switch {
	case f.locating():
		spec.Bytes = 1 // only the snapshot is needed
	case f.want != nil:
		spec.Below = f.at
	case !s.foldsOnce:
		f.memo = c.foldCache.get(s, f.call.Key)
		f.all = f.all || f.memo.stale && !f.trustSnapshots
		f.chooseBase(&spec, c.now)
	}
	if f.all {
		spec.Accept = event.States{}
	}
	return spec
}

// restartFold restarts a fold whose handler is gone.
func (c *Core) restartFold(f *fold) { c.startFold(f) }

func (c *Core) endFold(f *fold, o *Outcome, err error) {
	if f.finished {
		return
	}
	f.finished = true
	delete(c.folds, f)
	if f.done != nil {
		f.done(o, err)
		return
	}
	f.kind.queued--
	if o != nil {
		f.call.Outcome = *o
	}
	c.answer(f.call, err)
	c.forgetKind(f.kind)
}

func (c *Core) foldLoaded(l *Loading) {
	f, got := l.f, &l.Got
	restart := !c.applyCache(f, l)
	if l.Err == nil && !l.binding.conf.NewLife && hasEventsAfterTombstone(l) {
		got.Deleted, got.Events, got.More = true, nil, false
		got.Revision = max(got.Revision, f.at)
	}
	unread := l.binding.conf.unread(got.Events)
	unverified := f.needsVerification(l)
	if l.Err == nil && !f.finished && !l.binding.att.detached && unread == nil && got.More && !unverified && !restart && !f.locating() {
		c.sendPart(l, &Task{Kind: f.kind.name, Key: f.call.Key})
		return
	}
	c.releaseLoad(l)
	defer c.scheduleAfterLoad(l)
	switch {
	case f.finished:
	case restart:
		c.startFold(f)
	case l.trimmed() && !(f.all && f.skipCached): // a fold of all events would only reach the same gap again
		f.skipCached = true
		c.startFold(f)
	case f.all && !f.call.FromEvents && errs.CodeOf(l.Err) == errs.Trimmed:
		f.all, f.trustSnapshots = false, true
		c.startFold(f)
	case l.Err != nil:
		c.endFold(f, nil, l.Err)
	case l.binding.att.detached:
		c.restartFold(f)
	case f.locating():
		c.located(f, l)
	case unread != nil && f.early:
		c.endFold(f, nil, nil)
	case unread != nil:
		f.requires = append(f.requires, unread...)
		c.startFold(f)
	case unverified:
		c.verify(f, got)
	case got.Revision < f.at:
		c.endFold(f, nil, errs.New(errs.NotFound, "entity %s/%s has no revision %d; its current revision is %d", f.kind.name, f.call.Key, f.at, got.Revision).With("actual_revision", strconv.FormatUint(got.Revision, 10)))
	case got.Deleted:
		c.endFold(f, nil, errs.New(errs.Gone, "entity %s/%s was deleted at revision %d", f.kind.name, f.call.Key, got.Base).With("revision", strconv.FormatUint(got.Base, 10)))
	case l.task == 0 && len(got.Events) == 0 && l.binding.conf.writes(got.Carried):
		c.endFold(f, &Outcome{Revision: got.Revision, Position: got.Position, State: got.Carried}, nil)
	default:
		c.sendFold(l)
		return
	}
	c.abortParts(l)
}

// abortParts sends an empty final part for a multipart fold that is no longer needed, because the handler keeps its
// partial state until then.
func (c *Core) abortParts(l *Loading) {
	if l.task != 0 && !l.binding.att.detached {
		c.emitFold(l.binding, &fold{call: l.f.call, kind: l.f.kind, finished: true}, &Task{ID: l.task, Kind: l.f.kind.name, Key: l.f.call.Key, Follows: true})
	}
}

// sendFold sends a fold's task, or its last part.
func (c *Core) sendFold(l *Loading) {
	f, got := l.f, &l.Got
	t := &Task{ID: l.task, Kind: f.kind.name, Key: f.call.Key, Revision: got.Revision, Events: got.Events, WantState: true, Follows: l.task != 0}
	if l.task == 0 {
		t.ID = c.id()
		t.Base, t.Carried, t.CarriedAt = Cold, got.Carried, got.Base
	}
	f.call.Outcome = Outcome{Revision: got.Revision, Position: got.Position}
	c.emitFold(l.binding, f, t)
}

func (c *Core) emitFold(s *binding, f *fold, t *Task) {
	s.att.tasks[t.ID] = &activeTask{id: t.ID, binding: s, f: f, startedAt: c.now.UnixNano()}
	s.att.credit--
	f.kind.inFlight++
	c.emit(s.att, t)
}

func (c *Core) foldResult(t *activeTask, r *Result) {
	f := t.f
	switch {
	case f.finished:
	case r.Failed:
		c.endFold(f, nil, errFailed(r))
	case r.Missing || r.State == nil:
		c.fault(t.binding, Fault{TaskID: t.id, Kind: f.kind.name, Key: f.call.Key, Err: errs.New(errs.Invalid, "the result does not include the requested state")})
		c.endFold(f, nil, errs.New(errs.Internal, "the handler's result does not include the requested state; check how the handler answers state queries").With("reason", "handler_fault"))
	default:
		c.succeeded(t.binding)
		o := f.call.Outcome
		o.State = r.State
		err := c.checkState(r.State)
		if err == nil && f.memo != nil && t.binding.conf.writes(r.State) {
			c.remember(f, &o)
		}
		c.endFold(f, &o, err)
	}
}

// unchecked reports whether a load starts from a snapshot that check_replay must verify first. A snapshot of another
// state version cannot be recomputed.
func (l *Loading) unchecked() bool {
	return l.binding.conf.CheckReplay && l.task == 0 && l.e.checked != l.Got.Base && l.binding.conf.writes(l.Got.Carried)
}

// check verifies an entity's newest snapshot by recomputing it from the previous one.
func (c *Core) check(e *entity, l *Loading) {
	e.checking = true
	call := &Call{Kind: e.kind.name, Key: e.key, Received: c.now, Deadline: c.now.Add(l.binding.conf.Timeout)}
	c.recompute(call, &fold{kind: e.kind, at: l.Got.Base, want: l.Got.Carried}, func(same bool, err error) {
		e.checking = false
		switch {
		case err != nil:
			c.failQueued(e, err)
		case !same:
			err = errReplay(call, l.Got.Base)
			c.logFailure(e, err)
			c.failQueued(e, err)
		default:
			e.checked = l.Got.Base
			c.advance(e)
		}
	})
}
