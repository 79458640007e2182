package entity

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// fold is a job that has a handler compute an entity's state at one revision from stored events. It is either a read,
// for a caller, or a check, which verifies a stored snapshot, or part of an audit. It uses no session and writes nothing.
type fold struct {
	call          *Call
	kind          *kind
	binding       *binding // the handler of the current attempt
	revision      uint64   // the revision whose state is computed
	fromEvents    bool     // start from the first event, not from a snapshot
	finished      bool
	trial         *trial     // set if it may have crashed a handler and has been admitted
	awaitsHandler bool       // waiting for a suitable handler
	unfit         error      // why no build fits, if that is what it waits for
	unreadable    Unreadable // those of the call, and those that its loads have found

	// Fields of a check (snapshotcheck.go).
	want  *event.State                // the snapshot to reproduce
	early bool                        // it checks the early snapshot; see KindConfig.earlyLimit
	done  func(o *Outcome, err error) // receives the result; nil for a read

	// Fields of an audit (auditrun.go), which also sets done.
	audited *binding     // the only handler that may run it
	maxBase uint64       // the highest revision of a snapshot that it may start from
	carried *event.State // if not nil, the handler only decodes and encodes this state

	// proposed has recorded events that are folded after the revision, which may then be 0 (proposals.go). Such a fold
	// runs like that of an audit.
	proposed [][]byte

	// Fields of a read.
	verifiedBase     uint64          // the revision of a base state that needs no further verification
	trustSnapshots   bool            // the early events are gone, so snapshots are authoritative
	cacheEntry       *foldCacheEntry // nil for a FoldsOnce handler
	cachedStart      foldedState     // the cached result that the current attempt continues from, if any
	skipCached       bool            // the cached result turned out to be unusable
	trimmedAfter     uint64          // the revision after which the last attempt found events missing
	noCloserSnapshot bool            // no snapshot is closer to the revision than the cached result
	sharedAs         foldKey         // set once it has joined another read or leads others
	followers        []*fold         // the reads that have joined it
}

// foldRunner owns the folds in progress. For each, it chooses a handler, loads the events, verifies the snapshot that
// they start from, and has the handler compute the state.
type foldRunner struct {
	*env
	out      *output
	faults   *faultReporter
	breakers *circuitBreakers
	entities *entityTable
	crashes  *crashMonitor

	active    map[*fold]uint64  // unfinished folds, with their numbers in the order of beginning
	begun     uint64            // the last such number
	leaders   map[foldKey]*fold // the unfinished reads that others may join
	cache     foldCache
	delivered deliveredStates

	decided     stateBuffer
	bufferReads []*bufferRead // unfinished
}

// currentRevision makes a read look up the entity's newest revision first.
const currentRevision = 0

// query starts a past-state read: a fold that answers call with the entity's state at revision at. It fails the call if
// the kind's queue is full.
func (fr *foldRunner) query(call *Call, at uint64) {
	k := fr.entities.kind(call.Kind)
	if !call.InBatch && k.queueLength() >= k.queueLimit() {
		fr.out.complete(call, errs.New(errs.Busy, "cannot compute the entity's state: %d commands are queued for entity kind %s; retry later", k.queueLength(), k.name).With("limit", "queue"))
		return
	}
	f := &fold{call: call, kind: k, revision: at, fromEvents: call.FromEvents, unreadable: call.Unreadable}
	k.queued++
	if call.InBatch {
		k.batchReads++
	}
	fr.begin(f)
}

// begin registers a new fold and starts it.
func (fr *foldRunner) begin(f *fold) {
	fr.begun++
	fr.active[f] = fr.begun
	fr.start(f)
}

// choose selects the handler for a fold, as kind.choose does.
func (f *fold) choose() (placement, error) {
	if f.audited != nil {
		return f.auditPlacement()
	}
	isCheck := f.done != nil // its caller would be routed to this node again
	return f.kind.choose(hashOf(f.call.Key), requirements{call: f.call, found: f.unreadable, staysLocal: isCheck}, nil)
}

// start starts or restarts a fold: it chooses a handler and requests the first load. If there is no suitable handler or
// no capacity, the fold joins the matching waiting list.
func (fr *foldRunner) start(f *fold) {
	if f.finished {
		return
	}
	chosen, err := f.choose()
	b := chosen.binding
	f.awaitsHandler = b == nil
	f.unfit = err
	switch {
	case isMoved(err), err != nil && (f.call.isExactRead() || f.audited != nil):
		fr.end(f, nil, err)
	case f.awaitsHandler:
		f.kind.folds = append(f.kind.folds, f)
	case b.foldsOnce && f.call.FromEvents && !f.call.Background:
		fr.end(f, nil, errFoldsOnce(f.call.Kind))
	case fr.joinOrLead(f, b):
	case !fr.admitSuspect(f, b):
	case !b.hasCapacity() && f.call.Background && f.call.Follows:
		b.following = append(slices.DeleteFunc(b.following, func(f *fold) bool { return f.finished }), f)
	case !b.hasCapacity() && f.call.Background:
		b.background = append(slices.DeleteFunc(b.background, func(f *fold) bool { return f.finished }), f) // they can time out indefinitely
	case !b.hasCapacity():
		b.folds = append(b.folds, f)
	case f.carried != nil, f.proposed != nil && f.revision == 0:
		f.binding = b
		got := event.LoadResult{Snapshot: f.carried, Base: f.revision, Revision: f.revision}
		fr.send(&LoadRequest{fold: f, binding: b, Result: got})
	default:
		b.attachment.credit--
		b.quota.inFlight++
		fr.out.step.Loads = append(fr.out.step.Loads, &LoadRequest{fold: f, binding: b, Barrier: !f.call.Applied, Spec: fr.plan(f, b), startedAt: fr.now})
	}
}

// plan prepares a fold for an attempt on handler b, and returns the specification of its first load. The load starts
// from a snapshot, a cached result or the first event.
func (fr *foldRunner) plan(f *fold, b *binding) event.LoadSpec {
	spec := event.LoadSpec{Topic: f.kind.topic, Key: []byte(f.call.Key), MaxRevision: f.revision, Accept: b.conf.States, MaxBytes: maxPartBytes}
	f.binding, f.cacheEntry, f.cachedStart = b, nil, foldedState{}
	switch {
	case f.revision == currentRevision:
		spec.MaxBytes = 1 // only the head is needed
	case f.seeksEarlySnapshot():
		spec.MaxBytes = 1 // only the snapshot is needed
	case f.audited != nil:
		spec.Below = f.maxBase + 1
	case f.want != nil:
		spec.Below = f.revision
	case f.call.Unverified: // without a cache entry, no snapshot is verified
	case !b.foldsOnce:
		f.cacheEntry = fr.cache.forTypes(fr.cache.get(b, f.call.Key), f.kind.fleet.typesKey())
		f.fromEvents = f.fromEvents || f.cacheEntry.stale && !f.trustSnapshots
		f.chooseBase(&spec, fr.now)
	case f.call.Background: // the rebuild of a view must not replay events to a FoldsOnce handler
		f.fromEvents = false
	}
	if f.fromEvents && spec.After == 0 { // with After, Accept only makes the log check that the cached state is retained
		spec.Accept = event.SnapshotSelector{}
	}
	return spec
}

// end finishes a fold with outcome o or error err, unless it is already finished. A read answers its caller, and a
// check calls its done function.
func (fr *foldRunner) end(f *fold, o *Outcome, err error) {
	if f.finished {
		return
	}
	f.finished = true
	delete(fr.active, f)
	if f.done != nil {
		f.done(o, err)
		return
	}
	f.kind.queued--
	if f.call.InBatch {
		f.kind.batchReads--
	}
	if f.call.InBatch && o != nil && err == nil {
		fr.compareDecided(f, o)
	}
	if o != nil {
		f.call.Outcome = *o
	}
	fr.out.complete(f.call, err)
	fr.entities.removeKindIfUnused(f.kind)
	fr.resumeFollowers(f)
}

// loaded processes the result of a fold's load: it sends the events to the handler, or restarts, verifies or ends the
// fold. It reports whether the load has released its credit and concurrency slot, which it keeps while more parts
// follow.
func (fr *foldRunner) loaded(l *LoadRequest) (released bool) {
	f, got := l.fold, &l.Result
	if f.revision == currentRevision {
		l.release()
		fr.foundHead(f, l)
		return true
	}
	restart := !fr.applyCache(f, l)
	if l.Err == nil && !l.binding.conf.AllowRecreate && hasEventsAfterTombstone(l) {
		got.Deleted, got.Events, got.More = true, nil, false
		got.Revision = max(got.Revision, f.revision)
	}
	unreadable := l.binding.conf.unreadableVersions(got.Events)
	restart = restart || !f.validateLoad(l)
	unverified := f.needsVerification(l)
	if l.Err == nil && !f.finished && !l.binding.attachment.detached && unreadable == nil && got.More && !unverified && !restart && !f.seeksEarlySnapshot() {
		fr.out.sendPart(l, &Task{Kind: f.kind.name, Key: f.call.Key})
		return false
	}
	l.release()
	switch {
	case f.finished:
	case f.audited != nil && (l.Err != nil || unreadable != nil):
		fr.end(f, nil, l.Err)
	case restart:
		fr.start(f)
	case l.trimmed() && l.Spec.After != f.trimmedAfter: // reaching the same gap twice means that no snapshot covers it
		f.trimmedAfter = l.Spec.After
		f.skipCached = true
		fr.start(f)
	case f.fromEvents && !f.call.FromEvents && errs.CodeOf(l.Err) == errs.Trimmed:
		f.fromEvents, f.trustSnapshots = false, true
		fr.start(f)
	case l.Err != nil:
		fr.end(f, nil, l.Err)
	case l.binding.attachment.detached:
		fr.start(f)
	case f.seeksEarlySnapshot():
		fr.verifyEarlySnapshot(f, l)
	case unreadable != nil && f.early:
		fr.end(f, nil, nil)
	case unreadable != nil:
		f.unreadable.add(unreadable...)
		fr.start(f)
	case unverified:
		fr.verify(f, got)
	case got.Revision < f.revision:
		fr.end(f, nil, errs.New(errs.NotFound, "entity %s/%s has no revision %d; its current revision is %d", f.kind.name, f.call.Key, f.revision, got.Revision).With("actual_revision", strconv.FormatUint(got.Revision, 10)))
	case got.Deleted:
		fr.end(f, nil, errs.New(errs.Gone, "entity %s/%s was deleted at revision %d", f.kind.name, f.call.Key, got.Base).With("revision", strconv.FormatUint(got.Base, 10)))
	case l.taskID == 0 && len(got.Events) == 0 && l.binding.conf.producesState(got.Snapshot) && f.audited == nil:
		o := &Outcome{Revision: got.Revision, Position: got.Position, State: got.Snapshot}
		if f.cachedStart.state != nil {
			fr.sampleForAudit(f, o)
		}
		fr.end(f, o, nil)
	default:
		fr.send(l)
		return true
	}
	fr.abortParts(l)
	return true
}

// foundHead continues a read of the current state at the revision that load l found.
func (fr *foldRunner) foundHead(f *fold, l *LoadRequest) {
	switch {
	case l.Err != nil:
		fr.end(f, nil, l.Err)
	case l.Result.Head.Revision == 0:
		fr.end(f, nil, errs.New(errs.NotFound, "entity %s/%s has no events", f.kind.name, f.call.Key))
	default:
		f.revision = l.Result.Head.Revision
		fr.start(f)
	}
}

// abortParts sends an empty final part for a multipart load that its fold has abandoned, because the handler keeps its
// partial state until the last part arrives. Evict cannot identify a task without a session. The result is ignored.
func (fr *foldRunner) abortParts(l *LoadRequest) {
	if l.taskID != 0 && !l.binding.attachment.detached {
		fr.emit(l.binding, &fold{call: l.fold.call, kind: l.fold.kind, finished: true}, &Task{ID: l.taskID, Kind: l.fold.kind.name, Key: l.fold.call.Key, Follows: true})
	}
}

// send sends the loaded events, or their last part, to the handler, with a request for the resulting state.
func (fr *foldRunner) send(l *LoadRequest) {
	f, got := l.fold, &l.Result
	t := &Task{ID: l.taskID, Kind: f.kind.name, Key: f.call.Key, Revision: got.Revision, Events: got.Events, WantState: true, Follows: l.taskID != 0}
	if l.taskID == 0 {
		t.ID = fr.newID()
		t.Base, t.Carried, t.CarriedAt = Cold, got.Snapshot, got.Base
	}
	t.Events = append(t.Events, f.proposed...)
	t.Revision += uint64(len(f.proposed))
	f.call.Outcome = Outcome{Revision: got.Revision, Position: got.Position}
	fr.emit(l.binding, f, t)
}

// emit sends task t to handler b on behalf of a fold, and records it as in flight. The task takes one credit and one
// concurrency slot.
func (fr *foldRunner) emit(b *binding, f *fold, t *Task) {
	b.attachment.tasks[t.ID] = &activeTask{id: t.ID, binding: b, fold: f, startedAt: fr.now.UnixNano()}
	b.attachment.credit--
	b.quota.inFlight++
	fr.out.emit(b.attachment, t)
}

// processResult ends a fold with the state or the failure that its handler returned, and caches the state for later
// reads.
func (fr *foldRunner) processResult(t *activeTask, r *Result) {
	f := t.fold
	switch {
	case f.finished:
	case r.Failed:
		fr.end(f, nil, errTaskFailed(r))
	case r.Missing || r.State == nil:
		fr.faults.report(t.binding, Fault{TaskID: t.id, Kind: f.kind.name, Key: f.call.Key, Err: errs.New(errs.Invalid, "the task asked for the entity's state, but the handler's result does not include the requested state")})
		fr.end(f, nil, errs.New(errs.Internal, "the handler's result does not include the requested state; check how the handler answers state queries").With("reason", "handler_fault"))
	default:
		fr.breakers.recordSuccess(t.binding)
		o := f.call.Outcome
		o.State = r.State
		if f.done == nil { // a check or an audit needs the mark, because it cannot compare an incomplete state
			o.State = t.binding.conf.stateForCaller(r.State)
		}
		err := checkState(r.State, &fr.cfg.Limits)
		if err == nil && f.cacheEntry != nil && t.binding.conf.producesState(r.State) {
			fr.cacheResult(f, &o)
		}
		fr.end(f, &o, err)
	}
}

// sortedActive returns the unfinished folds, oldest first.
func (fr *foldRunner) sortedActive() []*fold {
	return slices.SortedFunc(maps.Keys(fr.active), func(a, b *fold) int { return cmp.Compare(fr.active[a], fr.active[b]) })
}

// expire fails the folds whose deadline has passed or that have waited too long for a handler, and evicts old
// decided states.
func (fr *foldRunner) expire() {
	fr.decided.evict(fr.now)
	for _, f := range fr.sortedActive() {
		switch waited := f.call.hasWaitedForHandler(fr.now); {
		case waited && f.unfit != nil:
			fr.end(f, nil, f.unfit)
		case waited && f.awaitsHandler:
			fr.end(f, nil, errNoHandler(f.kind, f.call.Key))
		case !f.call.Deadline.IsZero() && fr.now.After(f.call.Deadline):
			fr.end(f, nil, errs.New(errs.Unavailable, "deadline exceeded while computing the state of %s/%s; retry", f.call.Kind, f.call.Key))
		}
	}
}

// halt fails all unfinished folds with cause.
func (fr *foldRunner) halt(cause error) {
	for _, f := range fr.sortedActive() {
		fr.end(f, nil, cause)
	}
}
