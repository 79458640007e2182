package client

import (
	"fmt"
	"reflect"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/handling"
)

// tombstone is the type of the event that deletes an entity.
const tombstone = "gesta.deleted"

// kindWorker executes the tasks of one entity kind. It is a boundEntity with the type parameters erased.
type kindWorker interface {
	// begin returns the copy of the entity that a task operates on, or nil and no error if the copy is missing.
	begin(w *desk, t *handling.Task) (copy any, err error)
	// fold applies events to the copy.
	fold(w *desk, copy any, events [][]byte) error
	// finish decides the task's commands.
	finish(w *desk, copy any, t *handling.Task, a *answer) *handling.Result
	// abandon discards the copy.
	abandon(copy any)
	evict(key string, session uint64)
	clear()
}

// boundEntity is an entity model together with its cached copies.
type bound[S, C, E any] struct {
	*model[S, C, E]
	cache *cache
	helds map[string]*held[S] // guarded by the cache's lock
}

// scratch is the reusable working memory of one runner.
type desk struct {
	answer   *answer
	recorded Recorded
	event    Event
	about    About
	data     []byte
	report   func(panicked)
	copy     any // the entity copy of the current task
}

func (w *desk) tidy() {
	if cap(w.data) > keepData {
		w.data = nil
	}
	w.recorded, w.event, w.about = Recorded{}, Event{}, About{}
}

// panicError describes a panic in user code.
type panicked struct {
	kind, key, where string
	value            any
	stack            []byte
}

func (p panicked) Error() string {
	return fmt.Sprintf("handler panicked in %s: %v", p.where, p.value)
}

// recoverPanic reports a panic and converts it to an error. It must be called by defer.
func (b *bound[S, C, E]) guard(w *desk, h *held[S], where string, err *error) {
	if value := recover(); value != nil {
		p := panicked{b.Kind, h.key, where, value, debug.Stack()}
		w.report(p)
		*err = p
	}
}

func (b *bound[S, C, E]) begin(w *desk, t *handling.Task) (any, error) {
	h := b.take(t)
	if h == nil {
		return nil, nil
	}
	if t.Base != handling.Cold {
		return h, nil
	}
	if err := b.restore(w, h, t); err != nil {
		b.put(h, false)
		return nil, err
	}
	return h, nil
}

// restore sets the initial state of a cold task, from its snapshot if it has one.
func (b *bound[S, C, E]) restore(w *desk, h *held[S], t *handling.Task) (err error) {
	defer b.guard(w, h, "state decoding", &err)
	s := t.Carried
	if s == nil {
		h.state = b.fresh()
		return nil
	}
	if h.state, err = b.readState(s.Type, s.Version, s.ContentType, s.Data); err != nil {
		return err
	}
	h.revision, h.known = t.CarriedAt, int64(len(s.Data))
	return nil
}

func (b *bound[S, C, E]) abandon(copy any) { b.put(copy.(*held[S]), false) }

func (b *bound[S, C, E]) fold(w *desk, copy any, events [][]byte) (err error) {
	h := copy.(*held[S])
	defer b.guard(w, h, "Fold", &err)
	for _, raw := range events {
		r := &w.recorded
		if err := eventwire.AliasRecorded(raw, r); err != nil {
			return err
		}
		if r.Revision <= h.revision {
			continue // already included in the snapshot
		}
		if err := b.foldRecorded(h, r); err != nil {
			return err
		}
		h.revision = r.Revision
		h.since += int64(len(r.Data))
	}
	return nil
}

func (b *bound[S, C, E]) foldRecorded(h *held[S], r *Recorded) error {
	if r.Type == tombstone {
		h.state, h.known, h.since = b.fresh(), 0, 0
		return nil
	}
	if b.ignores(r.Type, r.SchemaVersion) {
		return nil
	}
	e, err := b.readEvent(r)
	if err != nil {
		return err
	}
	h.state = b.Fold(h.state, e)
	return nil
}

func (b *bound[S, C, E]) finish(w *desk, copy any, t *handling.Task, a *answer) *handling.Result {
	h := copy.(*held[S])
	if h.revision != t.Revision {
		b.put(h, false)
		return a.failed(fmt.Errorf("task is for revision %d, but its snapshot and events end at revision %d", t.Revision, h.revision))
	}
	if t.WantState {
		var err error
		if a.State, err = b.writeState(w, h, a); err != nil {
			b.put(h, false)
			return a.failed(err)
		}
		a.StateRevision = h.revision
	}
	sound := b.decideAll(w, h, t, a)
	if a.Kept = sound && t.Session != 0; a.Kept {
		a.Revision = h.revision
	}
	b.measure(w, h)
	b.put(h, a.Kept)
	w.tidy()
	return &a.Result
}

// measureAfter is how many bytes of events may be folded before the size of the state is measured again.
const measureAfter = 16 << 10

// measure encodes the state to update its size estimate if many events have been folded since it was last encoded.
func (b *bound[S, C, E]) measure(w *desk, h *held[S]) {
	if h.since < measureAfter+2*h.known {
		return
	}
	if err := b.stateData(w, h); err != nil {
		h.known, h.since = h.known+h.since, 0 // fall back to an estimate
	}
}

// decideAll decides each command of a task. valid is false if the copy must be discarded because the entity was deleted
// or its state is unreliable. The remaining commands are then returned for a retry, since only the server knows the
// entity's true state.
func (b *bound[S, C, E]) decideAll(w *desk, h *held[S], t *handling.Task, a *answer) (sound bool) {
	sound = true
	want := wantedStates{at: t.StateAt, every: t.EveryState, room: mostStates}
	for _, c := range t.Commands {
		a.Decisions = append(a.Decisions, handling.Decision{})
		d := &a.Decisions[len(a.Decisions)-1]
		if !sound {
			*d = later(leastRetry, "the previous command deleted the entity or invalidated its state")
			continue
		}
		sound = b.decide(w, h, c, &want, a, d)
	}
	return sound
}

// decide decides one command, and attaches the resulting states if they were requested.
func (b *bound[S, C, E]) decide(
	w *desk, h *held[S], c *handling.Command, want *wantedStates, a *answer, into *handling.Decision,
) (sound bool) {
	d, err := b.ask(w, h, c)
	if err != nil {
		*into = refusal(err)
		return true
	}
	if err := b.accept(w, h, &d, a, into); err != nil {
		*into = failedDecision(err)
		return true
	}
	err = b.apply(w, h, &d, want, a, into)
	if err == nil && (c.ReturnState || want.last(len(d.Events), h.revision)) {
		into.StateRevision = h.revision
		into.State, err = b.writeState(w, h, a)
		want.brought(into.State, h.revision)
	}
	if err != nil {
		*into = failedDecision(err)
		return false
	}
	into.Delete = d.Delete
	return !d.Delete
}

// callDecide decodes a command and calls the user's Decide function.
func (b *bound[S, C, E]) ask(w *desk, h *held[S], c *handling.Command) (d Decision[E], err error) {
	defer b.guard(w, h, "Decide", &err)
	name, command, err := b.readCommand(c)
	if err != nil {
		return d, err
	}
	id := c.ID
	if !w.answer.lasting { // the strings point into a frame buffer that will be reused
		name, id = strings.Clone(name), strings.Clone(id)
	}
	w.about = About{Kind: b.Kind, Key: h.key, Command: name, ID: id, Revision: h.revision, Metadata: mapOf(c.Metadata), Received: time.Unix(0, c.Received).UTC()}
	return b.Decide(h.state, command, &w.about)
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
func (b *bound[S, C, E]) apply(
	w *desk, h *held[S], d *Decision[E], want *wantedStates, a *answer, into *handling.Decision,
) (err error) {
	defer b.guard(w, h, "Fold", &err)
	for i, e := range d.Events {
		h.state = b.Fold(h.state, e)
		if want.every && want.room > 0 && i+1 < len(d.Events) {
			b.addEarlier(w, h, want, a, into)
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

// encodeDecision encodes the events and the reply of a decision.
func (b *bound[S, C, E]) accept(w *desk, h *held[S], d *Decision[E], a *answer, into *handling.Decision) (err error) {
	defer b.guard(w, h, "Envelope", &err)
	into.Verdict = handling.Accepted
	from := len(a.blobs)
	for i := range d.Events {
		if err := b.envelope(w, d.Events[i]); err != nil {
			return err
		}
		a.blobs = append(a.blobs, a.hold(eventwire.AppendEvent(a.room(eventwire.SizeEvent(&w.event)), &w.event)))
		h.since += int64(len(w.data))
	}
	into.Events = a.blobs[from:len(a.blobs):len(a.blobs)]
	if d.Reply == nil {
		return nil
	}
	f, err := replyForm(reflect.TypeOf(d.Reply))
	if err != nil {
		return err
	}
	if w.data, err = f.append(w.data[:0], d.Reply); err != nil {
		return fmt.Errorf("cannot encode reply: %w", err)
	}
	into.Reply = a.payload(handling.Payload{ContentType: f.content, Type: f.name(), Data: a.copied(w.data)})
	return nil
}

// envelope encodes e into w.event and calls the user's Envelope function.
func (b *bound[S, C, E]) envelope(w *desk, e E) (err error) {
	w.event = Event{}
	if w.data, err = b.writeEvent(e, &w.event, w.data[:0]); err != nil {
		return err
	}
	if b.Envelope != nil {
		b.Envelope(e, &w.about, &w.event)
	}
	return nil
}

// addIntermediateState attaches the state after an event other than the decision's last. A state that cannot be encoded
// or does not fit is omitted; the server then computes it from the events.
func (b *bound[S, C, E]) addEarlier(w *desk, h *held[S], want *wantedStates, a *answer, into *handling.Decision) {
	s, err := b.writeState(w, h, a)
	if err != nil {
		want.room = 0
		return
	}
	into.EarlierStates = append(into.EarlierStates, *s)
	want.room -= len(s.Data)
}

// writeState encodes the state into the result buffer.
func (b *bound[S, C, E]) writeState(w *desk, h *held[S], a *answer) (*handling.State, error) {
	if err := b.stateData(w, h); err != nil {
		return nil, err
	}
	return &handling.State{Version: b.StateVersion, Payload: handling.Payload{Type: b.stateType(), ContentType: b.state.content, Data: a.copied(w.data)}}, nil
}

// stateData encodes the state into w.data and updates its size estimate.
func (b *bound[S, C, E]) stateData(w *desk, h *held[S]) (err error) {
	defer b.guard(w, h, "state encoding", &err)
	if w.data, err = b.state.append(w.data[:0], h.state); err != nil {
		return fmt.Errorf("cannot encode state: %w", err)
	}
	h.known, h.since = int64(len(w.data)), 0
	return nil
}

// codecCache caches the codecs of reply and payload types.
var replyForms sync.Map // reflect.Type → *valueCodec

func replyForm(t reflect.Type) (*form, error) {
	if f, ok := replyForms.Load(t); ok {
		return f.(*form), nil
	}
	f, err := formOf(t)
	if err != nil {
		return nil, fmt.Errorf("invalid reply type %v: %w", t, err)
	}
	replyForms.Store(t, &f)
	return &f, nil
}
