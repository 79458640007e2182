package entity

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/test/testkit"
)

// pastModel is a Core with one stream and one handler. The state is a hash of the revisions folded and of a salt, so
// changing the salt changes the fold of every event.
type pastModel struct {
	*harness
	incomplete       bool   // see StateType.incomplete
	marked           bool   // the handler marks the states that it returns as incomplete
	snapshotInterval uint64 // the snapshot interval; 0 means never
	version          uint32
	salt             uint64
	stateless        bool
	started, follows bool // see Hello.Started and Call.Follows
	migrations       Migrations
	partSize         int // events per load

	head, trimmed uint64 // events up to trimmed are gone
	firstRevision uint64 // the first revision after the topic was deleted and created again
	tombstones    map[uint64]bool
	snapshots     map[uint64]*event.State

	partial        map[uint64]uint64 // states of tasks that arrive in pieces
	loaded, folded int               // events
}

func newPastModel(t *testing.T, every uint64, stateless bool) *pastModel {
	m := &pastModel{harness: newHarness(t, &gestav1.EntityKind{}), snapshotInterval: every, version: 1, stateless: stateless, partSize: 4096,
		tombstones: map[uint64]bool{}, snapshots: map[uint64]*event.State{}, partial: map[uint64]uint64{}}
	m.reattach()
	return m
}

// reattach replaces the handler with one that has the model's current settings.
func (m *pastModel) reattach() {
	policy := &gestav1.SnapshotPolicy{Policy: &gestav1.SnapshotPolicy_Every{Every: uint32(m.snapshotInterval)}}
	if m.snapshotInterval == 0 {
		policy.Policy = &gestav1.SnapshotPolicy_Never{Never: true}
	}
	m.core.Detach(m.att, "redeployed")
	m.att = m.attach(&gestav1.EntityKind{NewLife: true, Snapshots: policy, State: &gestav1.StateType{Name: "S", Version: m.version, Incomplete: m.incomplete}})
	m.core.entities.kinds["k"].bindings[0].stateless = m.stateless
	m.core.entities.kinds["k"].bindings[0].conf.Started = m.started
}

func (m *pastModel) step(state, revision uint64) uint64 { return state*1_000_003 + revision + m.salt }

func (m *pastModel) encode(state uint64) *event.State {
	return &event.State{Version: m.version, Payload: event.Payload{Type: "S", Data: strconv.AppendUint(nil, state, 10)}}
}

func decodePast(s *event.State) (state uint64) {
	if s != nil {
		state, _ = strconv.ParseUint(string(s.Data), 10, 64)
	}
	return state
}

// base returns the newest tombstone or accepted snapshot at or below a revision.
func (m *pastModel) base(atMost uint64, accept event.SnapshotSelector) (uint64, *event.State) {
	for r := atMost; r > m.trimmed && r >= m.firstRevision; r-- {
		if s := m.snapshots[r]; m.tombstones[r] || s != nil && accept.Has(s.Type, s.Version) {
			return r, s
		}
	}
	return 0, nil
}

// foldTo returns the state at a revision, starting from the newest accepted snapshot.
func (m *pastModel) foldTo(at uint64, accept event.SnapshotSelector) uint64 {
	base, snapshot := m.base(at, accept)
	state := decodePast(snapshot)
	for r := max(base+1, m.firstRevision); r <= at; r++ {
		state = m.step(state, r)
	}
	return state
}

func (m *pastModel) readable() event.SnapshotSelector {
	return event.SnapshotSelector{Type: "S", Versions: []uint32{m.version}}
}

// write appends events as commands do: it builds on the newest snapshot, whichever fold wrote it.
func (m *pastModel) write(n int) {
	state := m.foldTo(m.head, m.readable())
	last, _ := m.base(m.head, m.readable())
	for range n {
		m.head++
		if state = m.step(state, m.head); m.snapshotInterval > 0 && m.head >= last+m.snapshotInterval {
			m.snapshots[m.head], last = m.encode(state), m.head
		}
	}
}

// load implements Log.Load.
func (m *pastModel) load(spec event.LoadSpec) (event.LoadResult, error) {
	upTo := min(spec.MaxRevision, m.head)
	got := event.LoadResult{Head: event.Head{Revision: m.head}, Base: spec.After}
	if spec.After == 0 {
		atMost := upTo
		if spec.Below > 0 {
			atMost = min(atMost, spec.Below-1)
		}
		got.Base, got.Snapshot = m.base(atMost, spec.Accept)
	}
	if got.Base < m.trimmed || upTo <= m.trimmed {
		return event.LoadResult{}, errs.New(errs.Trimmed, "trimmed")
	}
	if upTo < m.firstRevision {
		return event.LoadResult{}, errs.New(errs.NotFound, "the stream begins later")
	}
	got.Revision, got.Deleted = got.Base, m.tombstones[got.Base] && got.Base == upTo
	if got.Revision+1 < m.firstRevision {
		if spec.After > 0 {
			return event.LoadResult{}, errs.New(errs.Trimmed, "trimmed")
		}
		got.Revision = m.firstRevision - 1
	}
	for n := 0; got.Revision < upTo; n++ {
		if got.More = n >= min(m.partSize, spec.MaxBytes); got.More {
			break
		}
		got.Revision++
		e := &eventwire.Event{ID: "e", Type: "E"}
		if got.Deleted = m.tombstones[got.Revision]; got.Deleted {
			e.Type, got.Base, got.Snapshot, got.Events = event.Tombstone, got.Revision, nil, nil
		}
		recorded := eventwire.AppendRecorded(nil, eventwire.AppendEvent(nil, e), got.Revision, got.Revision, []byte("k"), []byte("a"), 0)
		if got.Revision == m.firstRevision {
			recorded = eventwire.AppendBegins(recorded)
		}
		got.Events = append(got.Events, recorded)
		m.loaded++
	}
	got.Position = position.Position{Offset: got.Revision}
	return got, nil
}

// handle folds a task, or a piece of one.
func (m *pastModel) handle(t *Task) {
	state := decodePast(t.Carried)
	if t.Follows {
		state = m.partial[t.ID]
	}
	for _, e := range t.Events {
		var v eventwire.View
		if err := eventwire.ViewRecorded(e, &v); err != nil {
			m.Fatal(err)
		}
		if state = m.step(state, v.Revision); string(v.Type) == event.Tombstone {
			state = 0
		}
		m.folded++
	}
	if m.partial[t.ID] = state; !t.More {
		encoded := m.encode(state)
		if m.marked {
			encoded.Type += incompleteSuffix
			encoded.Data = append([]byte("0"), encoded.Data...) // differs from a snapshot
		}
		m.core.Result(m.att, &Result{TaskID: t.ID, State: encoded})
		m.core.Grant(m.att, 1)
	}
}

// read requests the state at a revision and runs the Core until it is idle. It resets the counters first.
func (m *pastModel) read(at uint64) *Call {
	m.loaded, m.folded = 0, 0
	c := &Call{Request: Request{Kind: "k", Key: "a"}, Received: m.now, Deadline: m.now.Add(time.Minute)}
	c.Follows = m.follows
	m.core.Fold(c, at)
	for range 10_000 {
		step := m.core.Take()
		if len(step.Loads)+len(step.Send) == 0 {
			return c
		}
		for _, l := range step.Loads {
			l.Result, l.Err = m.load(l.Spec)
			l.migrations = m.migrations
			m.core.Loaded(l)
		}
		for _, a := range step.Send {
			for _, t := range a.take().Tasks {
				m.handle(t)
			}
			m.core.Sent(a)
		}
	}
	m.Fatalf("the read of revision %d does not terminate", at)
	return nil
}

// expect reads a revision and compares the result with the plain fold of the events.
func (m *pastModel) expect(at uint64) {
	m.Helper()
	c := m.read(at)
	if m.tombstones[at] {
		if errs.CodeOf(c.Err) != errs.Gone {
			m.Fatalf("revision %d is a tombstone, but the read returned %v", at, c.Err)
		}
		return
	}
	want := m.foldTo(at, event.SnapshotSelector{})
	if c.Err != nil || c.Outcome.Revision != at || decodePast(c.Outcome.State) != want {
		m.Fatalf("revision %d: got state %d at revision %d (%v), want %d", at, decodePast(c.Outcome.State), c.Outcome.Revision, c.Err, want)
	}
}

// saltedMigrations stands for a set of migrations; only its identity matters.
type saltedMigrations struct {
	Migrations
	salt uint64
}

// changeFold changes the fold without a new state version, by new code or by new migrations.
func (m *pastModel) changeFold(byMigration bool) {
	m.salt++
	switch {
	case byMigration:
		m.migrations = saltedMigrations{salt: m.salt}
	case m.stateless: // the code behind the URL is replaced, and the handler stays attached
		m.now = m.now.Add(statelessScanWindow)
		m.core.At(m.now)
	default:
		m.reattach()
	}
}

func TestPastStatesMatchPlainFold(t *testing.T) {
	for seed := range uint64(testkit.Scale(300)) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			intervals := []uint64{0, 1, 3, 10}
			m := newPastModel(t, intervals[r.IntN(4)], r.IntN(3) == 0)
			m.write(25)
			// Commands that run after an unversioned change build on old snapshots. Only the early snapshot reveals
			// that, so the model writes after such a change only while the stream has a usable early snapshot.
			hasEarly, changed := m.snapshotInterval > 0, false
			at := uint64(1)
			for range 150 {
				switch n := r.IntN(100); {
				case n < 10 && (hasEarly || !changed):
					m.write(1 + r.IntN(40))
				case n < 14:
					m.changeFold(r.IntN(3) == 0)
					changed = true
				case n < 16:
					m.salt, m.version, m.snapshotInterval = m.salt+1, m.version+1, intervals[r.IntN(4)]
					m.reattach()
					hasEarly, changed = false, false
				case n < 18 && !changed:
					m.snapshotInterval = intervals[r.IntN(4)]
					m.reattach()
					hasEarly = false
				case n < 20:
					m.head++
					m.tombstones[m.head] = true
				case n < 24:
					m.partSize = 1 + r.IntN(50)
				case n < 60:
					at = at%m.head + 1
					m.expect(at)
				default:
					at = 1 + r.Uint64N(m.head)
					m.expect(at)
				}
			}
		})
	}
}

// The events loaded and folded for a past state are bounded by the snapshot interval, whatever was read before.
func TestPastStateCostIsBoundedBySnapshotInterval(t *testing.T) {
	const every, length = 100, 20_000
	for _, stateless := range []bool{false, true} {
		m := newPastModel(t, every, stateless)
		m.write(length)
		r := rand.New(rand.NewPCG(1, 0))
		revisions := []uint64{length - 1, 1, length}
		for range 50 {
			revisions = append(revisions, 1+r.Uint64N(length))
		}
		for pass := range 2 {
			for i, at := range revisions {
				maxFolded, maxLoaded := 2*every, 3*every // with the check of the base snapshot
				switch {
				case stateless || pass == 0 && i == 0: // with the early check as well
					maxFolded, maxLoaded = 4*every, 5*every
				case pass == 1:
					maxFolded, maxLoaded = every, every
				}
				if m.expect(at); m.folded > maxFolded || m.loaded > maxLoaded {
					t.Fatalf("stateless=%t, pass %d, revision %d: folded %d events and loaded %d, want at most %d and %d",
						stateless, pass, at, m.folded, m.loaded, maxFolded, maxLoaded)
				}
			}
		}
	}
}

// Without usable snapshots, a read continues from the previous result however far behind that is.
func TestPastStateWithoutSnapshotsContinues(t *testing.T) {
	for name, change := range map[string]func(*pastModel){
		"new version":        func(m *pastModel) { m.version++; m.reattach() },
		"unversioned change": func(m *pastModel) { m.changeFold(false) },
	} {
		m := newPastModel(t, 10, false)
		m.write(1000)
		change(m)
		m.expect(500)
		if m.expect(900); m.folded != 400 {
			t.Errorf("%s: folded %d events from revision 500 to 900", name, m.folded)
		}
	}
}

// Once the early events are gone, the remaining snapshots are authoritative even if the fold has changed.
func TestPastStateAfterRetention(t *testing.T) {
	m := newPastModel(t, 10, false)
	m.write(100)
	m.trimmed = 49
	m.changeFold(false)
	for _, at := range []uint64{55, 75, 76, 50, 100} {
		if c := m.read(at); c.Err != nil || decodePast(c.Outcome.State) != m.foldTo(at, m.readable()) {
			t.Errorf("revision %d: %+v, %v", at, c.Outcome.State, c.Err)
		}
	}
	if c := m.read(45); errs.CodeOf(c.Err) != errs.Trimmed {
		t.Errorf("a read below the retained events returned %v", c.Err)
	}
}

// A result from before the topic was deleted is not a base for the recreated stream, even if the revisions are
// adjacent.
func TestPastStateOfRecreatedTopic(t *testing.T) {
	for _, at := range []uint64{24, 25} {
		m := newPastModel(t, 10, false)
		m.write(25)
		m.expect(at)
		m.firstRevision = m.head + 1
		m.write(30)
		m.expect(28)
		m.expect(55)
	}
}

// Without snapshots, a read continues from an earlier result, unless the handler encodes only a part of its state.
func TestIncompleteStateIsFoldedFromEvents(t *testing.T) {
	for _, stateless := range []bool{false, true} {
		m := newPastModel(t, 0, stateless)
		m.write(50)
		m.expect(5)
		if m.expect(6); m.folded != 1 {
			t.Errorf("stateless=%t: folded %d events for the next complete state", stateless, m.folded)
		}
		m.incomplete = true
		m.reattach()
		for _, at := range []uint64{10, 11, 40} {
			if m.expect(at); m.folded != int(at) {
				t.Errorf("stateless=%t: folded %d events for revision %d", stateless, m.folded, at)
			}
		}
		if m.expect(40); m.folded != 0 && !stateless {
			t.Errorf("a repeated read folded %d events", m.folded)
		}
	}
}

// A marked state neither discredits a snapshot nor is the base of a later read, and the caller does not see the mark.
func TestMarkedStateOnlyAnswersItsRead(t *testing.T) {
	m := newPastModel(t, 10, false)
	m.write(50)
	m.marked = true
	m.expect(25)
	m.expect(26)
	if m.folded != 6 {
		t.Errorf("folded %d events, want the 6 after the snapshot", m.folded)
	}
	if got := m.read(27).Outcome.State.Type; got != "S" {
		t.Errorf("the caller received the type %q", got)
	}
}

// A long stream's first snapshot of a state version can only be recomputed from the first event.
func TestFollowingReadChecksTheFirstSnapshotOfALongStream(t *testing.T) {
	m := newPastModel(t, 10, false)
	m.write(6000)
	m.version++
	m.write(4)
	m.started, m.follows = true, true
	m.changeFold(false)
	m.expect(m.head)
}
