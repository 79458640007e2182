package entity

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/entity/statebatch"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestSimulationOfDecidedStates adds readers to the simulations. Each buffered state must equal the plain fold.
func TestSimulationOfDecidedStates(t *testing.T) {
	testkit.Slow(t, "checks many random cases")
	for name, extend := range map[string]func(*simulation){
		"commands":     func(*simulation) {},
		"transactions": (*simulation).enableTransactions,
		"cluster":      (*simulation).enableCluster,
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *simulation) {
				extend(w)
				w.stateReader = &stateReader{w: w}
			}, "buffered", "buffered after a snapshot", "awaited outcomes")
		})
	}
}

// stateReader reads the newest states of random entities.
type stateReader struct {
	w     *simulation
	reads []*bufferRead
}

func (r *stateReader) step() {
	w := r.w
	key := w.key()
	records := w.stream(key).records
	version := 1 + w.rand.Uint32N(2)
	q := statebatch.Query{Kind: kindOf(key), Shard: 1, Version: &version, EveryEvent: true}
	for i := max(len(records)-4, 0); i < len(records); i++ {
		q.Events = append(q.Events, statebatch.Event{Key: []byte(key), Revision: uint64(i + 1), Offset: records[i].offset})
	}
	core := w.nodes[w.rand.IntN(len(w.nodes))]
	read := &bufferRead{query: q, end: statebatch.Mark{History: 1}, done: make(chan struct{})}
	core.folds.readBuffer(read)
	if len(records) > 0 && w.chance(5) { // verifies a session
		call := &Call{Request: Request{Kind: q.Kind, Key: key}, InBatch: true, Received: w.now, Deadline: w.now.Add(time.Second)}
		w.calls[call] = nil
		core.Fold(call, uint64(len(records)))
	}
	w.applyStep()
	r.reads = slices.DeleteFunc(append(r.reads, read), r.check)
}

// check compares the results of a read with the log, and reports whether the read has finished.
func (r *stateReader) check(read *bufferRead) bool {
	w := r.w
	if len(read.states) < len(read.query.Events) {
		w.counts["awaited outcomes"]++
		return false
	}
	for i, s := range read.states {
		if s == nil {
			continue
		}
		w.counts["buffered"]++
		if s.verifiedFrom > 1 {
			w.counts["buffered after a snapshot"]++
		}
		e := read.query.Events[i]
		want := w.stream(string(e.Key)).at(e.Revision)
		if got, err := readTally(&s.state); err != nil || got != want || s.state.Version != *read.query.Version {
			w.t.Fatalf("%s has the state %+v in version %d, want %+v in %d: %v",
				e.Key, got, s.state.Version, want, *read.query.Version, err)
		}
	}
	return true
}

// bufferHarness runs one entity, whose offsets equal its revisions.
type bufferHarness struct {
	*harness
	end          statebatch.Mark
	version      uint32 // that the reader needs
	size         int    // of the next state
	losesSession bool   // before each command
}

func newBufferHarness(t *testing.T) *bufferHarness {
	kind := &gestav1.EntityKind{State: &gestav1.StateType{Name: "S", Version: 1}}
	return &bufferHarness{harness: newHarness(t, kind), version: 1, size: 10}
}

// decide has a command accepted, and returns its commit and whether the task has requested the state.
func (s *bufferHarness) decide() (_ *event.Call, requested bool) {
	s.send("a")
	if s.losesSession && s.tasks[0].Base == Hot {
		s.core.Result(s.att, &Result{TaskID: s.tasks[0].ID, Missing: true})
		s.settle()
		s.tasks = s.tasks[1:]
	}
	task := s.tasks[0]
	s.tasks = nil
	d := Decision{Verdict: Accepted, Events: [][]byte{eventwire.AppendEvent(nil, &eventwire.Event{Type: "E"})}}
	if task.StateAt == task.Revision+1 || task.EveryState {
		d.State = &event.State{Version: 1, Payload: event.Payload{Type: "S", Data: make([]byte, s.size)}}
	}
	s.core.Result(s.att, &Result{TaskID: task.ID, Kept: true, Revision: task.Revision + 1, Decisions: []Decision{d}})
	s.core.Grant(s.att, 1)
	return s.core.Take().Commits[0], d.State != nil
}

func (s *bufferHarness) store(commit *event.Call) {
	s.end.Offset++
	commit.Outcome.Position = position.Position{Shard: 1, Offset: s.end.Offset}
	s.core.Committed(commit)
	s.settle()
}

func (s *bufferHarness) write() (requested bool) {
	commit, requested := s.decide()
	s.store(commit)
	return requested
}

// read reports whether the newest state is buffered.
func (s *bufferHarness) read() bool {
	newest := statebatch.Event{Key: []byte("a"), Revision: s.end.Offset, Offset: s.end.Offset}
	q := statebatch.Query{Kind: "k", Shard: 1, Version: &s.version, Events: []statebatch.Event{newest}}
	r := &bufferRead{query: q, end: s.end, done: make(chan struct{})}
	s.core.folds.readBuffer(r)
	s.settle()
	return r.states[0] != nil
}

func TestDecidedStatesAreRequestedOnlyIfRead(t *testing.T) {
	s := newBufferHarness(t)
	expect := func(want bool, when string) {
		t.Helper()
		if got := s.write(); got != want {
			t.Fatalf("%s: the task requests the state: %t, want %t", when, got, want)
		}
	}
	expect(false, "without a reader")
	s.version = 2
	s.read()
	expect(false, "with a reader of another version")
	s.version = 1
	s.read()
	s.wait(2 * demandTimeout)
	expect(true, "after a pause")
	s.wait(2 * demandTimeout)
	expect(false, "after the reader has left")
	s.read()
	for range readsToSwitch {
		for range maxDecisionsPerRead + 1 {
			expect(true, "after it has returned")
		}
		s.read()
	}
	for range readsToSwitch {
		expect(false, "after it has skipped most states")
		s.read()
	}
	s.size = maxDecidedBytes + 1
	expect(true, "once it reads each state")
	expect(false, "after a large state")
}

// A view reads only the last state of each batch, before a subscription reads all of them.
func TestSparseReaderDoesNotHideAnother(t *testing.T) {
	s := newBufferHarness(t)
	s.read()
	for round := range 2 * readsToSwitch {
		q := statebatch.Query{Kind: "k", Shard: 1, Version: &s.version, EveryEvent: true}
		for range maxDecisionsPerRead + 1 {
			if !s.write() {
				t.Fatalf("round %d: the task does not request the state, which the subscription needs", round)
			}
			q.Events = append(q.Events, statebatch.Event{Key: []byte("a"), Revision: s.end.Offset, Offset: s.end.Offset})
		}
		s.read()
		s.core.folds.readBuffer(&bufferRead{query: q, end: s.end, done: make(chan struct{})})
		s.settle()
	}
}

func TestBufferedStateIsWithdrawn(t *testing.T) {
	for name, change := range map[string]func(s *bufferHarness){
		"removal":         func(s *bufferHarness) { s.end.Removal++ },
		"new history":     func(s *bufferHarness) { s.end.History++ },
		"another version": func(s *bufferHarness) { s.version++ },
		"age":             func(s *bufferHarness) { s.wait(maxBufferAge + time.Second) },
		"new handler": func(s *bufferHarness) {
			s.attach(&gestav1.EntityKind{State: &gestav1.StateType{Name: "S", Version: 1}})
			s.core.Detach(s.att, "replaced")
		},
		"new migrations": (*bufferHarness).changeMigrations,
		"removal before the outcome arrives": func(s *bufferHarness) {
			commit, _ := s.decide()
			s.end.Removal++
			s.read()
			s.store(commit)
		},
	} {
		s := newBufferHarness(t)
		s.read()
		s.write()
		before := s.read()
		change(s)
		if after := s.read(); !before || after {
			t.Errorf("%s: buffered before: %t, and after: %t; want only before", name, before, after)
		}
	}
}

func (s *bufferHarness) changeMigrations() {
	conf := s.att.bindings[0].conf
	conf.Events = map[string]EventType{"E": {Versions: []uint32{0}}}
	conf.migrations = func() Migrations { return saltedMigrations{} }
}

func TestSessionFromSnapshotNeedsVerification(t *testing.T) {
	sized := func(size int) *event.State {
		return &event.State{Version: 1, Payload: event.Payload{Type: "S", Data: make([]byte, size)}}
	}
	fold := func(s *bufferHarness, result *event.State) {
		f := &fold{call: &Call{Request: Request{Key: "a"}}, kind: s.core.entities.kind("k"), cacheEntry: &foldCacheEntry{}}
		s.core.folds.compareDecided(f, &Outcome{Revision: 2, Position: position.Position{Shard: 1, Offset: 2}, State: result})
	}
	reloadAt := func(s *bufferHarness, revision uint64) {
		s.losesSession = true
		s.events = make([][]byte, revision)
		s.end.Offset = revision
	}
	for _, c := range []struct {
		name   string
		folded int
		then   func(s *bufferHarness)
		want   bool
	}{
		{"equal states", 10, func(*bufferHarness) {}, true},
		{"stale snapshot", 11, func(*bufferHarness) {}, false},
		{"new migrations", 10, (*bufferHarness).changeMigrations, false},
		{"reloaded from the same snapshot", 10, func(s *bufferHarness) { reloadAt(s, 1) }, true},
		{"reloaded from another writer's snapshot", 10, func(s *bufferHarness) { reloadAt(s, 5) }, false},
	} {
		s := newBufferHarness(t)
		s.events = make([][]byte, 1)
		s.snapshot = sized(10)
		s.end.Offset = 1
		s.read()
		s.write()
		if s.read() {
			t.Fatal("the state of an unverified session was used, want a fold")
		}
		fold(s, sized(c.folded))
		c.then(s)
		s.write()
		if got := s.read(); got != c.want {
			t.Errorf("%s: the next state is used: %t, want %t", c.name, got, c.want)
		}
	}
}

func TestStateBufferIsBounded(t *testing.T) {
	var b stateBuffer
	const fitting = maxBufferBytes / maxDecidedBytes
	state := event.State{Payload: event.Payload{Data: make([]byte, maxDecidedBytes)}}
	for i := range uint64(3 * fitting) {
		at := position.Position{Offset: i}
		b.add(at, &decidedState{&stateOrigin{key: fmt.Sprint(i)}, 1, state}, time.Unix(0, 0))
		if len(b.states) > fitting || b.get(at, fmt.Append(nil, i), 1) == nil {
			t.Fatalf("%d states, want at most %d including the newest", len(b.states), fitting)
		}
	}
}
