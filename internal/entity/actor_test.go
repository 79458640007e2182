package entity

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/event"
	"google.golang.org/protobuf/proto"
)

// actor simulates a handler process.
type actor struct {
	w         *simulation
	core      *Core
	a         *Attachment
	sessions  map[string]*sessionState
	tasks     []*Task
	partial   map[uint64]*Task
	inFlight  map[string]inFlightTask
	answered  []uint64
	detached  bool
	stateless bool // keeps no sessions
	build     uint32
	stalled   string // the kind whose tasks it does not answer
}

type sessionState struct {
	session uint64
	tally
}

// inFlightTask is a task in flight at a handler, with its start time.
type inFlightTask struct {
	id, session uint64
	since       time.Time
}

// checkHandlers asserts that handlers have no sessions or partial loads that the core does not know about.
func (w *simulation) checkHandlers() {
	w.t.Helper()
	for _, h := range w.handlers {
		for key, s := range h.sessions {
			var e *entity
			if k := h.core.entities.kinds[kindOf(key)]; k != nil {
				e = k.entities[key]
			}
			if _, busy := h.inFlight[key]; !busy && (e == nil || !e.broken && (e.binding == nil || e.binding.attachment != h.a || e.session != s.session)) {
				w.t.Fatalf("a handler has session %d of %s, which the core does not know: %+v", s.session, key, e)
			}
		}
		for id := range h.partial {
			if !slices.ContainsFunc(w.loads, func(l *LoadRequest) bool { return l.taskID == id }) {
				w.t.Fatalf("a handler has parts of task %d, which is no longer loading", id)
			}
		}
	}
}

func (w *simulation) attach() *actor {
	if w.builds && w.chance(50) {
		return w.attachBuild(1)
	}
	return w.attachBuild(2)
}

func (w *simulation) attachBuild(build uint32) *actor {
	h := &actor{w: w, build: build, sessions: map[string]*sessionState{}, partial: map[uint64]*Task{}, inFlight: map[string]inFlightTask{}, stateless: w.rand.IntN(4) == 0}
	hello := &Hello{Service: "things", Process: fmt.Sprint("p", w.rand.IntN(3)), Credit: 1 + w.rand.IntN(5), Kinds: []KindConfig{h.kind(testKind), h.kind("others")}}
	h.core = w.core
	if w.cluster != nil {
		w.placeInCluster(h, hello)
	}
	a, err := h.core.Attach(hello)
	if err != nil {
		w.t.Fatal(err)
	}
	for _, s := range a.bindings {
		s.capabilities = capabilities{singleCommand: w.singleCommand, foldsOnce: w.foldsOnce && s.kind.name != testKind}
	}
	h.a = a
	w.handlers = append(w.handlers, h)
	return h
}

// kind returns a build's configuration. Build 2 has an additional command and event version, and reads the states of
// both builds.
func (h *actor) kind(name string) KindConfig {
	commands := map[string]CommandType{"do": {}, "two": {}, "look": {}, "no": {}, "end": {}}
	versions, states := []uint32{0}, []uint32{1}
	if h.build == 2 {
		commands["gift"], versions, states = CommandType{}, []uint32{0, 1}, []uint32{2, 1}
	}
	every := uint64(5)
	if name != testKind {
		every = 1
	}
	return KindConfig{
		Name: name, Commands: commands, Events: map[string]EventType{"did": {Versions: versions}, "foreign": {Versions: []uint32{0}}},
		State: "tally", Version: h.build, States: event.SnapshotSelector{Type: "tally", Versions: states}, SnapshotInterval: every,
		Idle: 30 * time.Second, Timeout: testTimeout, AllowRecreate: !h.w.noRecreate, CheckReplay: h.w.checks, Concurrency: 2, Queue: 50, EntityQueue: 20,
	}
}

func (h *actor) detach() { h.end(h.core.Detach) }

// crash disconnects the handler unexpectedly.
func (h *actor) crash() {
	h.w.counts["crashes"]++
	h.end(h.core.Lost)
}

func (h *actor) end(how func(*Attachment, string)) {
	h.detached = true
	how(h.a, "left")
	for i, o := range h.w.handlers {
		if o == h {
			h.w.handlers = append(h.w.handlers[:i], h.w.handlers[i+1:]...)
			return
		}
	}
}

// receive accepts a frame and checks it against the protocol.
func (h *actor) receive(f *Frame) {
	for _, e := range f.Evicts {
		if had, ok := h.inFlight[e.Key]; ok && had.session == e.Session {
			h.w.t.Fatalf("entity %s was evicted with a task in flight", e.Key)
		}
		if s := h.sessions[e.Key]; s != nil && s.session == e.Session {
			delete(h.sessions, e.Key)
		}
	}
	for id, t := range h.partial {
		if slices.ContainsFunc(f.Evicts, func(e Evict) bool { return e.Session == t.Session }) {
			delete(h.partial, id)
		}
	}
	parts := false
	for _, t := range f.Tasks {
		parts = parts || t.More
		if first := h.partial[t.ID]; first != nil {
			first.Events = append(first.Events, t.Events...)
			first.Commands, first.StateAt, first.WantState, first.EveryState = t.Commands, t.StateAt, t.WantState, t.EveryState
			if !t.More {
				delete(h.partial, t.ID)
				h.begin(first)
			}
			continue
		}
		own := *t
		if t.More {
			h.partial[t.ID] = &own
			continue
		}
		h.begin(&own)
	}
	if parts {
		h.core.Sent(h.a)
	}
}

func (h *actor) begin(t *Task) {
	if h.w.singleCommand && len(t.Commands) > 1 {
		h.w.t.Fatalf("a SingleCommand handler got %d commands", len(t.Commands))
	}
	if t.Session != 0 {
		if had, ok := h.inFlight[t.Key]; ok && (t.Base != Cold || h.w.now.Sub(had.since) < testTimeout) {
			h.w.t.Fatalf("entity %s has two tasks in flight", t.Key)
		}
		h.inFlight[t.Key] = inFlightTask{t.ID, t.Session, h.w.now}
	}
	h.tasks = append(h.tasks, t)
}

// work answers a random task, and reports whether there was one.
func (h *actor) work() bool {
	if !slices.ContainsFunc(h.tasks, func(t *Task) bool { return t.Kind != h.stalled }) {
		return false
	}
	i := h.w.rand.IntN(len(h.tasks))
	for h.tasks[i].Kind == h.stalled {
		i = (i + 1) % len(h.tasks)
	}
	t := h.tasks[i]
	h.tasks = append(h.tasks[:i], h.tasks[i+1:]...)
	defer h.core.Grant(h.a, max(1, len(t.Commands)))
	if h.inFlight[t.Key].id == t.ID {
		delete(h.inFlight, t.Key)
	}
	h.core.Result(h.a, h.result(t))
	h.answered = append(h.answered, t.ID)
	return true
}

func (h *actor) result(t *Task) *Result {
	w := h.w
	switch {
	case w.chance(1):
		delete(h.sessions, t.Key)
		return &Result{TaskID: t.ID, Failed: true, Failure: "panic"}
	case w.chance(1):
		delete(h.sessions, t.Key)
		return &Result{TaskID: t.ID, Decisions: make([]Decision, len(t.Commands)+1)}
	case w.chance(1) && len(h.answered) > 0:
		h.core.Result(h.a, &Result{TaskID: h.answered[w.rand.IntN(len(h.answered))]})
	case w.chance(1):
		h.core.Result(h.a, &Result{TaskID: 1 << 40})
	}
	s := h.copy(t)
	if s == nil {
		return &Result{TaskID: t.ID, Missing: true}
	}
	r := &Result{TaskID: t.ID, Kept: !h.stateless && !w.chance(2)}
	if t.WantState {
		r.State = s.encode(h.build)
	}
	for _, c := range t.Commands {
		r.Decisions = append(r.Decisions, h.decide(t, s, c))
	}
	if r.Revision = s.Revision; !r.Kept {
		delete(h.sessions, t.Key)
	}
	if w.chance(1) {
		r.Revision++
	}
	return r
}

func (h *actor) copy(t *Task) *sessionState {
	s := h.sessions[t.Key]
	switch t.Base {
	case Cold:
		s = &sessionState{session: t.Session}
		if t.Carried != nil {
			var err error
			if s.tally, err = readTally(t.Carried); err != nil || s.Revision != t.CarriedAt || t.Carried.Version > h.build {
				h.w.t.Fatalf("carried %s at %d: %v", t.Carried.Data, t.CarriedAt, err)
			}
		}
		if t.Session != 0 {
			h.sessions[t.Key] = s
		}
	default:
		if t.Base == Warm {
			h.w.counts["warm"]++
		}
		if s == nil || s.session != t.Session || h.w.chance(2) {
			return nil
		}
	}
	for _, b := range t.Events {
		var e gestav1.RecordedEvent
		if err := proto.Unmarshal(b, &e); err != nil {
			h.w.t.Fatal(err)
		}
		// A cold load skips the events before a tombstone, even if earlier parts were sent before it was written.
		next := e.Revision == s.Revision+1 || e.Event.Type == event.Tombstone && t.Base == Cold
		if !next && (s.Revision > 0 || t.Base != Cold) {
			h.w.t.Fatalf("event of revision %d on %d", e.Revision, s.Revision)
		}
		if e.Event.SchemaVersion >= h.build {
			h.w.t.Fatalf("build %d is given an event of version %d", h.build, e.Event.SchemaVersion)
		}
		s.Revision = e.Revision - 1
		s.fold(e.Event.Type, e.Event.Id)
	}
	if t.Session != 0 && s.Revision != t.Revision {
		h.w.t.Fatalf("a task for revision %d, and the session %d of %s (base %d) is at %d", t.Revision, t.Session, t.Key, t.Base, s.Revision)
	}
	return s
}

func (h *actor) decide(t *Task, s *sessionState, c *Command) Decision {
	w := h.w
	if w.cluster != nil {
		w.checkFields(h, c)
	}
	if w.chance(1) {
		return Decision{Verdict: Later, After: time.Duration(w.rand.IntN(1000)) * time.Millisecond}
	}
	if w.chance(1) {
		return Decision{Verdict: Failed, Message: "panic"}
	}
	d := Decision{Verdict: Accepted}
	n, version := map[string]int{"do": 1, "two": 2, "gift": 1}[c.Name], uint32(0)
	if c.Name == "gift" {
		version = 1
	}
	for i := range n {
		if t.EveryState && i > 0 {
			d.EarlierStates = append(d.EarlierStates, *s.encode(h.build))
		}
		typ := "did"
		if w.chance(1) {
			typ = "undeclared"
		}
		data, _ := json.Marshal(eventData{Command: c.ID, On: s.Sum, After: s.Revision})
		b, _ := proto.Marshal(&gestav1.Event{Type: typ, SchemaVersion: version, Data: data})
		d.Events = append(d.Events, b)
		s.fold(typ, fmt.Sprintf("%s/%d", c.ID, i))
	}
	if c.Name == "end" {
		d.Delete = true
		s.fold(event.Tombstone, "")
	}
	if c.Name == "no" {
		return Decision{Verdict: Rejected, Code: "no"}
	}
	d.Reply = &event.Payload{Data: []byte(fmt.Sprint(s.Sum))}
	if c.ReturnState || t.EveryState || t.StateAt > 0 && s.Revision >= t.StateAt {
		d.State = s.encode(h.build)
	}
	return d
}
