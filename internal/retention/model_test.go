package retention

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/test/testkit"
)

// modelEvent is an event in the model.
type modelEvent struct {
	id string // empty for a tombstone
	// folded is the stream's state after this event. carried is set if its commit stores that state as a snapshot.
	folded      string
	hasSnapshot bool
	// superseded means that the event may be compacted. removed means that it must be hidden once the jobs have run.
	superseded, removed bool
}

// modelStream is a stream that starts at revision 1.
type modelStream struct {
	topic, key string
	all        []modelEvent
}

func (s *modelStream) String() string { return s.topic + "/" + s.key }

// model compares the events that a shard returns with everything that was written, while events are compacted, deleted,
// erased, expired and retried.
type model struct {
	*fixture
	r       *rand.Rand
	streams []*modelStream
	// beats holds the revisions written to each stream of a topic with an age limit, which shares the segments.
	beats [3][]uint64
	ids   int
	done  []string
}

func (m *model) logStep(format string, args ...any) {
	m.done = append(m.done, fmt.Sprintf(format, args...))
}

func (m *model) fail(format string, args ...any) {
	m.t.Helper()
	m.t.Fatalf("%s\nafter\n%s", fmt.Sprintf(format, args...), strings.Join(m.done, "\n"))
}

func foldID(state, id string) string {
	h := fnv.New64a()
	_, _ = h.Write([]byte(state + " " + id))
	return fmt.Sprintf("%x", h.Sum64())
}

func (s *modelStream) folded() string {
	if len(s.all) == 0 {
		return ""
	}
	return s.all[len(s.all)-1].folded
}

// wrote records an event and marks the events that it supersedes.
func (s *modelStream) wrote(id string, carried bool) {
	one := modelEvent{id: id, hasSnapshot: carried}
	if id != "" {
		one.folded = foldID(s.folded(), id)
	}
	s.all = append(s.all, one)
	last := len(s.all) - 1
	if s.topic == "states" {
		for states := 0; last >= 0; last-- {
			if s.all[last].hasSnapshot {
				if states++; states == 2 {
					break
				}
			}
		}
	}
	for i := 0; i < last && s.topic != "all"; i++ {
		s.all[i].superseded = true
	}
}

func (m *model) eventOf(id string) *event.Event {
	return &event.Event{ID: id, Type: "put", Data: []byte(strings.Repeat(id, 60))}
}

// write appends a commit with a few events.
func (m *model) write(s *modelStream) {
	n, withSnapshot := 1+m.r.IntN(3), s.topic == "states" && m.r.IntN(4) == 0
	m.logStep("write %d events to %s after revision %d, with a snapshot: %t", n, s, len(s.all), withSnapshot)
	var c *event.Commit
	for i := range n {
		m.ids++
		id := fmt.Sprintf("e%d.", m.ids)
		if next := event.NewSystem(s.topic, s.key, event.Expect{}, m.eventOf(id), nil); c == nil {
			c = next
		} else {
			c.Streams[0].Events, c.Bytes = append(c.Streams[0].Events, next.Streams[0].Events...), c.Bytes+next.Bytes
		}
		s.wrote(id, withSnapshot && i == n-1)
	}
	if withSnapshot {
		c.Streams[0].State = &event.State{Version: 3, Payload: event.Payload{Type: "order", Data: []byte(s.folded())}}
	}
	m.append(c)
}

// beat appends an event to the topic with an age limit, and checks that its revision is new.
func (m *model) beat() {
	m.ids++
	key := m.r.IntN(len(m.beats))
	o, err := m.w.Log.Append(m.t.Context(), event.NewSystem("beats", fmt.Sprint(key), event.Expect{}, m.eventOf(fmt.Sprintf("e%d.", m.ids)), nil))
	if m.logStep("write to beats/%d: %+v, %v", key, o.Streams, err); err != nil {
		m.fail("an append failed")
	}
	if was := m.beats[key]; len(was) > 0 && o.Streams[0].FirstRevision <= was[len(was)-1] {
		m.fail("beats/%d reuses a revision after %v", key, was)
	}
	m.beats[key] = append(m.beats[key], o.Streams[0].FirstRevision)
}

// checkBeats checks that each stream of the topic with an age limit has its newest events, and returns their number.
func (m *model) checkBeats() (n int) {
	for key, all := range m.beats {
		left := m.revisions("beats", fmt.Sprint(key))
		if n += len(left); len(left) > len(all) || !slices.Equal(left, all[len(all)-len(left):]) {
			m.fail("beats/%d has revisions %v of %v", key, left, all)
		}
	}
	return n
}

// retry retries an old event. It is written again if it has been removed.
func (m *model) retry(s *modelStream) {
	if len(s.all) == 0 {
		return
	}
	one := s.all[m.r.IntN(len(s.all))]
	if one.id == "" {
		return
	}
	o, err := m.w.Log.Append(m.t.Context(), event.NewSystem(s.topic, s.key, event.Expect{}, m.eventOf(one.id), nil))
	if m.logStep("repeat %s of %s: %t, %v", one.id, s, o.Duplicate, err); err != nil {
		m.fail("a retry failed")
	}
	if !o.Duplicate {
		s.wrote(one.id, false)
	}
}

// remove deletes or erases a stream.
func (m *model) remove(s *modelStream) {
	w := eraseRequest{Topic: s.topic, Key: s.key, Erase: m.r.IntN(2) == 0}
	w.Now = w.Erase && m.r.IntN(2) == 0
	e := m.mustErase(w)
	m.logStep("remove %s: %+v", s, e)
	if e.End == 0 && len(s.all) == 0 {
		return
	}
	if int(e.End) > len(s.all) {
		s.wrote("", false)
	}
	if int(e.End) != len(s.all) {
		m.fail("the stream ends with revision %d", len(s.all))
	}
	for i := range s.all[:len(s.all)-1] {
		s.all[i].removed = true
	}
}

// removeEvent erases one event.
func (m *model) removeEvent(s *modelStream) {
	if len(s.all) == 0 {
		return
	}
	one := s.all[m.r.IntN(len(s.all))]
	if one.id == "" {
		return
	}
	w := eraseRequest{Topic: s.topic, Key: s.key, Event: one.id, Erase: true}
	if s.topic == "states" {
		w.Reads = &event.SnapshotSelector{Type: "order", Versions: []uint32{3}}
	}
	e, _, err := m.w.execute(m.t.Context(), &w)
	if m.logStep("remove event %s of %s: %+v, %v", one.id, s, e, err); err == nil && e.First > 0 {
		for i := e.First - 1; i < e.End-1; i++ {
			s.all[i].removed = s.all[i].removed || s.all[i].id == one.id
		}
	}
}

// restart simulates a new leader.
func (m *model) restart() {
	m.logStep("restart")
	if err := m.s.Close(); err != nil {
		m.fail("%v", err)
	}
	policies := m.w.Rules
	m.open()
	m.w.Rules = policies
}

// check reads and loads every stream. If removed is set, all requested removals must have taken effect.
func (m *model) check(removed bool) {
	m.t.Helper()
	m.checkBeats()
	for _, s := range m.streams {
		there := map[uint64]bool{}
		for _, revision := range m.revisions(s.topic, s.key) {
			there[revision] = true
		}
		for i, one := range s.all {
			switch at := uint64(i + 1); {
			case there[at] && one.removed && removed:
				m.fail("%s has revision %d, which was removed", s, at)
			case !there[at] && !one.removed && (!one.superseded || i == len(s.all)-1):
				m.fail("%s has lost revision %d", s, at)
			}
		}
		if h, err := m.s.Revision([]byte(s.topic), []byte(s.key)); err != nil || int(h) != len(s.all) {
			m.fail("%s ends with revision %d, and not %d: %v", s, h, len(s.all), err)
		}
		if len(s.all) > 0 && s.topic != "newest" {
			m.load(s, len(s.all))
			m.load(s, 1+m.r.IntN(len(s.all)))
		}
	}
}

// load folds a stream up to a revision. The result must be the original state, or unavailable.
func (m *model) load(s *modelStream, at int) {
	m.t.Helper()
	state, spec := "", event.LoadSpec{
		Topic: []byte(s.topic), Key: []byte(s.key), MaxRevision: uint64(at), MaxBytes: 2000,
		Accept: event.SnapshotSelector{Type: "order", Versions: []uint32{3}},
	}
	for more := true; more; {
		l, err := m.s.Load(m.t.Context(), spec)
		if errs.CodeOf(err) == errs.Trimmed && (at < len(s.all) || s.topic == "all") {
			return
		}
		if err != nil {
			m.fail("%s cannot be loaded at revision %d: %v", s, at, err)
		}
		if l.Snapshot != nil {
			state = string(l.Snapshot.Data)
		}
		for _, recorded := range l.Events {
			var v eventwire.View
			if err := eventwire.ViewRecorded(recorded, &v); err != nil {
				m.fail("%v", err)
			}
			if state = foldID(state, string(v.ID)); string(v.Type) == event.Tombstone {
				state = ""
			}
		}
		spec.After, more = l.Revision, l.More
	}
	if want := s.all[at-1].folded; state != want || int(spec.After) != at {
		m.fail("%s folds to %q at revision %d, want %q at %d", s, state, spec.After, want, at)
	}
}

// TestModel runs random operations on streams, with restarts in between.
func TestModel(t *testing.T) {
	testkit.Slow(t, "runs many random operations")
	for seed := range uint64(2) {
		m := &model{fixture: newFixture(t), r: rand.New(rand.NewPCG(seed, 0))}
		for _, topic := range []string{"newest", "states", "all"} {
			for key := range 3 {
				m.streams = append(m.streams, &modelStream{topic: topic, key: fmt.Sprint(key)})
			}
		}
		at := m.clock.Now().Add(10_000 * time.Hour)
		m.w.Rules["newest"] = Policy{Newest: true, After: time.Hour, ForcedAt: at}
		m.w.Rules["states"] = Policy{State: State{Type: "order", Version: 3}, Spares: 1, After: time.Hour, ForcedAt: at}
		m.w.Rules["beats"] = Policy{Age: time.Hour, ForcedAt: at}
		for range 300 {
			if m.r.IntN(3) == 0 {
				m.beat()
			}
			s := m.streams[m.r.IntN(len(m.streams))]
			switch n := m.r.IntN(100); {
			case n < 78:
				m.write(s)
			case n < 82:
				m.remove(s)
			case n < 85:
				m.removeEvent(s)
			case n < 90:
				m.retry(s)
			case n < 92:
				m.restart()
				m.check(false)
			default:
				after := []time.Duration{time.Second, 10 * time.Minute, 2 * time.Hour, 13 * time.Hour}[m.r.IntN(4)]
				m.logStep("a round after %s", after)
				m.fixture.round(after)
				m.check(true)
			}
		}
		for range 4 {
			m.fixture.round(2 * day)
		}
		if m.check(true); m.checkBeats() > 0 {
			m.fail("expired events remain")
		}
	}
}
