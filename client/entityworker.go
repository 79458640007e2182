package client

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/handling"
)

// tombstone is the type of the event that deletes an entity.
const tombstone = "gesta.deleted"

// kindWorker executes the tasks of one entity kind. It is an entityWorker with the type parameters erased.
type kindWorker interface {
	// begin returns the copy of the entity that a task operates on. It returns nil and no error if the task needs a
	// cached copy that has been evicted.
	begin(w *scratch, t *handling.Task) (copy any, err error)
	// fold applies events to the copy.
	fold(w *scratch, copy any, events [][]byte) error
	// finish decides the task's commands, releases the copy, and returns the result, which is stored in a.
	finish(w *scratch, copy any, t *handling.Task, a *resultBuffer) *handling.Result
	// abandon discards the copy.
	abandon(copy any)
	// evict discards the copy for key if it belongs to session.
	evict(key string, session uint64)
	// clear discards all copies.
	clear()
	// fork returns a worker with the same cache and no copies.
	fork() kindWorker
}

// entityWorker executes the tasks of one entity kind. It combines the kind's model with the in-memory copies of its
// entities.
type entityWorker[S, C, E any] struct {
	*model[S, C, E]
	cache  *cache
	copies map[string]*entityCopy[S] // guarded by the cache's lock
	warned atomic.Bool               // whether a missing snapshot has been logged
	// checked limits warnOfOmittedFields to the first task.
	checked sync.Once
	origin  *entityWorker[S, C, E] // nil unless this worker is a fork
}

// scratch is the reusable working memory of one runner.
type scratch struct {
	buffer   *resultBuffer
	recorded Recorded
	event    Event
	about    About
	data     []byte
	report   func(panicError)
	logger   *slog.Logger
	strict   bool
	started  bool          // the service belongs to Start
	decided  []shadowEvent // the events of the current decision, if the copy has a shadow
	copy     any           // the entity copy of the current task
}

// valuePolicy returns the policy of the service.
func (w *scratch) valuePolicy() valuePolicy {
	return valuePolicy{strict: w.strict, logger: w.logger, started: w.started}
}

// reset drops the references to the last task's data, and releases an oversized buffer.
func (w *scratch) reset() {
	if cap(w.data) > maxPooledData {
		w.data = nil
	}
	w.recorded, w.event, w.about = Recorded{}, Event{}, About{}
	clear(w.decided)
}

// panicError describes a panic in user code.
type panicError struct {
	kind, key, where string
	value            any
	stack            []byte
}

func (p panicError) Error() string {
	return fmt.Sprintf("handler panicked in %s: %v", p.where, p.value)
}

// recoverPanic reports a panic and converts it to an error. It must be called by defer.
func (ew *entityWorker[S, C, E]) recoverPanic(w *scratch, h *entityCopy[S], where string, err *error) {
	if value := recover(); value != nil {
		p := panicError{ew.Kind, h.key, where, value, debug.Stack()}
		w.report(p)
		*err = p
	}
}

// begin implements kindWorker.
func (ew *entityWorker[S, C, E]) begin(w *scratch, t *handling.Task) (any, error) {
	ew.primary().checked.Do(func() { ew.warnOfOmittedFields(w) })
	h := ew.acquire(t)
	if h == nil {
		return nil, nil
	}
	if t.Base != handling.Cold {
		return h, nil
	}
	if err := ew.restore(w, h, t); err != nil {
		ew.release(h, false)
		return nil, err
	}
	return h, nil
}

// warnOfOmittedFields logs a field of the state and a field of an event that JSON omits, unless they are transient.
// Refusing them would stop the programs that do not read them.
func (ew *entityWorker[S, C, E]) warnOfOmittedFields(w *scratch) {
	const problem = `JSON omits the field %s; export it, or tag it or an enclosing field gesta:"transient" if Decide and Fold work without it`
	if field := ew.state.traits.omitted; field != "" && ew.SnapshotEvery >= 0 {
		ew.warnNoSnapshot(w, refuse(problem, field).under("state"))
	}
	if field := ew.omittedEventField; field != "" && w.logger != nil {
		warningLogger(w.logger).Warn("a field of an event is not stored, so Fold receives its zero value", "kind", ew.Kind, "reason", refuse(problem, field).under("data"))
	}
}

// warnNoSnapshot logs, once for each attachment, that a state is not stored.
func (ew *entityWorker[S, C, E]) warnNoSnapshot(w *scratch, reason error) {
	if w.logger != nil && !ew.primary().warned.Swap(true) {
		warningLogger(w.logger).Warn("entity snapshots are not stored, so loading replays more events", "kind", ew.Kind, "reason", reason)
	}
}

// restore sets the initial state of a copy that the server sends from scratch (a cold task), using the task's snapshot
// if it has one.
func (ew *entityWorker[S, C, E]) restore(w *scratch, h *entityCopy[S], t *handling.Task) (err error) {
	defer ew.recoverPanic(w, h, "state decoding", &err)
	if ew.mutableState && (t.Session != 0 || !t.WantState) {
		h.shadow = &shadow[S]{}
		h.shadow.reset(t.Carried)
	}
	if t.Carried != nil {
		h.revision = t.CarriedAt
		h.stateBytes = int64(len(t.Carried.Data))
	}
	h.state, err = ew.startingState(t.Carried)
	return err
}

// abandon implements kindWorker.
func (ew *entityWorker[S, C, E]) abandon(copy any) { ew.release(copy.(*entityCopy[S]), false) }

// fold implements kindWorker.
func (ew *entityWorker[S, C, E]) fold(w *scratch, copy any, events [][]byte) (err error) {
	h := copy.(*entityCopy[S])
	defer ew.recoverPanic(w, h, "Fold", &err)
	for _, raw := range events {
		r := &w.recorded
		if err := eventwire.AliasRecorded(raw, r); err != nil {
			return err
		}
		if r.Revision <= h.revision {
			continue // already included in the snapshot
		}
		if err := ew.foldRecorded(h, r); err != nil {
			return err
		}
		h.revision = r.Revision
		h.foldedBytes += int64(len(r.Data))
	}
	return nil
}

// foldRecorded applies one stored event to the copy. A tombstone resets the state.
func (ew *entityWorker[S, C, E]) foldRecorded(h *entityCopy[S], r *Recorded) error {
	if r.Type == tombstone {
		h.state, h.stateBytes, h.foldedBytes = ew.ownInitialState(), 0, 0
		h.shadow.reset(nil)
		return nil
	}
	if ew.ignores(r.Type, r.SchemaVersion) {
		return nil
	}
	e, err := ew.readEvent(r)
	if err != nil {
		return err
	}
	h.state = ew.Fold(h.state, e)
	if h.shadow == nil {
		return nil
	}
	return ew.record(h.shadow, newShadowEvent(ew.events[r.Type][r.SchemaVersion], r.ContentType, r.Data))
}

// finish implements kindWorker.
func (ew *entityWorker[S, C, E]) finish(w *scratch, copy any, t *handling.Task, a *resultBuffer) *handling.Result {
	h := copy.(*entityCopy[S])
	if h.revision != t.Revision {
		ew.release(h, false)
		return a.failed(fmt.Errorf("cannot load the entity: the server's task is for revision %d, but its snapshot and events end at revision %d", t.Revision, h.revision))
	}
	if t.WantState {
		var err error
		if a.State, err = ew.writeState(w, h, a, true); err != nil {
			ew.release(h, false)
			return a.failed(err)
		}
		a.StateRevision = h.revision
	}
	valid := ew.decideAll(w, h, t, a)
	if a.Kept = valid && t.Session != 0; a.Kept {
		a.Revision = h.revision
	}
	ew.measure(w, h, remeasureBytes)
	// An exhausted copy counts as evicted. Without Kept, the server would treat the handler as stateless.
	ew.release(h, a.Kept && !h.shadow.exhausted())
	w.reset()
	return &a.Result
}

// remeasureBytes is how many bytes of events may be folded before the size of the state is measured again.
const remeasureBytes = 16 << 10

// measure encodes the state to update its size estimate if many events have been folded since it was last encoded.
func (ew *entityWorker[S, C, E]) measure(w *scratch, h *entityCopy[S], minBytes int64) {
	if h.foldedBytes < minBytes+2*h.stateBytes {
		return
	}
	if _, err := ew.stateData(w, h); err != nil {
		h.stateBytes, h.foldedBytes = h.stateBytes+h.foldedBytes, 0 // fall back to an estimate
	}
}

// decideAll decides each command of a task. valid is false if the copy must be discarded because the entity was deleted
// or its state is unreliable. The remaining commands are then returned for a retry, since only the server knows the
// entity's true state.
func (ew *entityWorker[S, C, E]) decideAll(w *scratch, h *entityCopy[S], t *handling.Task, a *resultBuffer) (valid bool) {
	valid = true
	want := wantedStates{fromRevision: t.StateAt, everyEvent: t.EveryState, budget: maxStateBytes}
	for _, c := range t.Commands {
		a.Decisions = append(a.Decisions, handling.Decision{})
		d := &a.Decisions[len(a.Decisions)-1]
		if !valid || h.shadow.exhausted() {
			*d = retryDecision(minRetryDelay, "the previous command deleted the entity or invalidated its state")
			continue
		}
		valid = ew.decide(w, h, c, &want, a, d)
	}
	return valid
}

// decide decides one command, stores the decision in into, and attaches the resulting states if they were requested.
// valid is false if the copy must be discarded.
func (ew *entityWorker[S, C, E]) decide(
	w *scratch, h *entityCopy[S], c *handling.Command, want *wantedStates, a *resultBuffer, into *handling.Decision,
) (valid bool) {
	saved := ew.sharedTargets.save()
	undo := func() error {
		ew.sharedTargets.restore(saved)
		return ew.undoDecide(w, h)
	}
	d, err := ew.callDecide(w, h, c)
	if err != nil {
		*into = errorDecision(err)
		return undo() == nil
	}
	if err := ew.encodeDecision(w, h, &d, a, into); err != nil {
		*into = failedDecision(err)
		return undo() == nil
	}
	if w.started {
		ew.sharedTargets.restore(saved)
	}
	err = ew.apply(w, h, &d, want, a, into)
	if err == nil && len(d.Events) == 0 && inTransaction(c) {
		// If the transaction is aborted, the server discards only the copies that have events in it.
		err = undo()
	}
	if err == nil {
		err = ew.verifyAccepted(w, h)
	}
	if err == nil && (c.ReturnState || h.revision >= h.nextSnapshot && want.wantsFinalState(len(d.Events), h.revision)) {
		into.StateRevision = h.revision
		into.State, err = ew.writeState(w, h, a, c.ReturnState)
		if problem, ok := errors.AsType[*valueError](err); ok && !c.ReturnState {
			// The events are intact, so the command does not have to fail.
			ew.warnNoSnapshot(w, problem.forLog())
			into.EarlierStates, want.budget, err = nil, 0, nil
			h.nextSnapshot = h.revision + uint64(cmp.Or(max(ew.SnapshotEvery, 0), defaultSnapshotInterval))
		} else {
			want.record(into.State, h.revision)
		}
	}
	if err != nil {
		*into = failedDecision(err)
		return false
	}
	into.Delete = d.Delete
	return !d.Delete
}

// callDecide decodes a command and calls the user's Decide function.
func (ew *entityWorker[S, C, E]) callDecide(w *scratch, h *entityCopy[S], c *handling.Command) (d Decision[E], err error) {
	defer ew.recoverPanic(w, h, "Decide", &err)
	name, command, err := ew.readCommand(c)
	if err != nil {
		return d, err
	}
	id := c.ID
	if !w.buffer.retained { // the strings point into a frame buffer that will be reused
		name, id = strings.Clone(name), strings.Clone(id)
	}
	w.about = About{Kind: ew.Kind, Key: h.key, Command: name, ID: id, Revision: h.revision, Metadata: mapOf(c.Metadata), Received: time.Unix(0, c.Received).UTC()}
	return ew.Decide(h.state, command, &w.about)
}

func mapOf(pairs []handling.Pair) map[string]string {
	if len(pairs) == 0 {
		return nil
	}
	m := make(map[string]string, len(pairs))
	for _, p := range pairs {
		m[p.Name] = p.Value
	}
	return m
}

// apply folds the decided events, and attaches the intermediate states if they were requested.
func (ew *entityWorker[S, C, E]) apply(
	w *scratch, h *entityCopy[S], d *Decision[E], want *wantedStates, a *resultBuffer, into *handling.Decision,
) (err error) {
	defer ew.recoverPanic(w, h, "Fold", &err)
	for i, e := range d.Events {
		h.state = ew.Fold(h.state, e)
		if h.shadow != nil {
			if err := ew.record(h.shadow, w.decided[i]); err != nil {
				return err
			}
		}
		if want.everyEvent && want.budget > 0 && i+1 < len(d.Events) {
			ew.addIntermediateState(w, h, want, a, into)
		}
	}
	if len(into.EarlierStates)+1 < len(d.Events) {
		into.EarlierStates = nil
	}
	h.revision += uint64(len(d.Events))
	if d.Delete {
		h.revision++
	}
	return nil
}

// encodeDecision encodes the events, the actions and the reply of a decision. It replaces the events by what a replay
// will read, so that a cached state equals a loaded one.
func (ew *entityWorker[S, C, E]) encodeDecision(w *scratch, h *entityCopy[S], d *Decision[E], buf *resultBuffer, into *handling.Decision) (err error) {
	defer ew.recoverPanic(w, h, "Envelope", &err)
	into.Verdict = handling.Accepted
	from := len(buf.blobs)
	policy := ew.policy(w.valuePolicy())
	decided := d.Events
	d.Events = make([]E, len(decided)) // the slice belongs to Decide
	w.decided = w.decided[:0]
	for i := range decided {
		received, err := ew.envelope(w, decided[i], policy)
		if err != nil {
			return err
		}
		d.Events[i] = received
		if h.shadow != nil {
			codec := ew.emitted[reflect.TypeOf(received)].codec
			w.decided = append(w.decided, newShadowEvent(codec, codec.content, w.data))
		}
		buf.blobs = append(buf.blobs, buf.claim(eventwire.AppendEvent(buf.reserve(eventwire.SizeEvent(&w.event)), &w.event)))
		h.foldedBytes += int64(len(w.data))
	}
	into.Events = buf.blobs[from:len(buf.blobs):len(buf.blobs)]
	if into.ActionList, err = ew.writeActions(h.key, d.Actions, policy); err != nil {
		return err
	}
	if d.Reply == nil {
		return nil
	}
	codec, err := cachedCodec(reflect.TypeOf(d.Reply))
	if err != nil {
		return err
	}
	reply, err := codec.write(w.data[:0], d.Reply, "reply", false, policy)
	if err != nil {
		return fmt.Errorf("cannot encode reply: %w", err)
	}
	w.data = reply.data
	into.Reply = buf.addPayload(handling.Payload{ContentType: codec.content, Type: codec.name(), Data: buf.copyBytes(w.data)})
	return nil
}

// envelope encodes e into w.event and calls the user's Envelope function. It returns e as a replay will read it.
func (ew *entityWorker[S, C, E]) envelope(w *scratch, e E, policy valuePolicy) (received E, err error) {
	w.event = Event{}
	if w.data, received, err = ew.writeEvent(e, &w.event, w.data[:0], policy); err != nil {
		return received, err
	}
	if ew.Envelope != nil {
		ew.Envelope(e, &w.about, &w.event)
	}
	return received, nil
}

// addIntermediateState attaches the state after an event other than the decision's last. A state that cannot be encoded
// or does not fit is omitted; the server then computes it from the events.
func (ew *entityWorker[S, C, E]) addIntermediateState(w *scratch, h *entityCopy[S], want *wantedStates, a *resultBuffer, into *handling.Decision) {
	s, err := ew.writeState(w, h, a, false)
	if err != nil {
		want.budget = 0
		return
	}
	into.EarlierStates = append(into.EarlierStates, *s)
	want.budget -= len(s.Data)
}

// writeState encodes the state into the result buffer. A state that would not be read back identically is an error,
// unless a caller has requested it and the policy admits it. It is then marked, so that it does not become a snapshot.
func (ew *entityWorker[S, C, E]) writeState(w *scratch, h *entityCopy[S], a *resultBuffer, requested bool) (*handling.State, error) {
	if err := ew.verifyState(w, h); err != nil {
		return nil, err
	}
	encoded, err := ew.stateData(w, h)
	if err != nil {
		return nil, err
	}
	change := encoded.change
	policy := ew.policy(w.valuePolicy())
	policy.strict = policy.strict || !requested
	if err := policy.admit(&ew.state, change); err != nil {
		return nil, fmt.Errorf("cannot encode state: %w", err)
	}
	if w.started && change == nil && ew.state.traits.dynamic && ew.takesSnapshots() {
		change = changedTypes(h.state, encoded.received)
		if change != nil && !requested {
			return nil, fmt.Errorf("cannot encode state: %w", change)
		}
		if change != nil { // its data is complete, so the caller can use it
			ew.warnNoSnapshot(w, change.forLog())
		}
	}
	s := &handling.State{Version: ew.StateVersion, Payload: handling.Payload{Type: ew.stateType(), ContentType: ew.state.content, Data: a.copyBytes(w.data)}}
	if change != nil {
		s.Type += incompleteState
	} else if ew.takesSnapshots() {
		ew.adoptSnapshot(w, h, s)
	}
	return s, nil
}

// stateData encodes the state into w.data, and updates its size estimate.
func (ew *entityWorker[S, C, E]) stateData(w *scratch, h *entityCopy[S]) (e encodedValue, err error) {
	defer ew.recoverPanic(w, h, "state encoding", &err)
	e, err = ew.appendState(w.data[:0], h.state)
	if err != nil {
		return e, fmt.Errorf("cannot encode state: %w", err)
	}
	w.data = e.data
	h.stateBytes, h.foldedBytes = int64(len(w.data)), 0
	return e, nil
}

// codecCache caches the codecs of reply and payload types.
var codecCache sync.Map // reflect.Type → *valueCodec

// cachedCodec returns the codec for t, creating it on first use.
func cachedCodec(t reflect.Type) (*valueCodec, error) {
	if f, ok := codecCache.Load(t); ok {
		return f.(*valueCodec), nil
	}
	f, err := codecOf(t)
	if err != nil {
		return nil, fmt.Errorf("unsupported type %v: %w", t, err)
	}
	codecCache.Store(t, &f)
	return &f, nil
}
