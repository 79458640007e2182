package retention

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// written is an event as the model knows it.
type written struct {
	id string // empty: a tombstone
	// folded is what the stream amounts to with it, and carried says that its commit has that as a state.
	folded  string
	carried bool
	// replaced: it may be gone. removed: no reader is given it, once the jobs had their turn.
	replaced, removed bool
}

// modelStream is a stream that begins with revision 1.
type modelStream struct {
	topic, key string
	all        []written
}

func (s *modelStream) String() string { return s.topic + "/" + s.key }

// model holds what a shard gives its readers against all that was written, while events are replaced, deleted, erased
// and sent again.
type model struct {
	*lone
	r       *rand.Rand
	streams []*modelStream
	ids     int
	done    []string
}

func (m *model) did(format string, args ...any) {
	m.done = append(m.done, fmt.Sprintf(format, args...))
}

func (m *model) wrong(format string, args ...any) {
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

// wrote takes in an event, and notes which may go for its sake.
func (s *modelStream) wrote(id string, carried bool) {
	one := written{id: id, carried: carried}
	if id != "" {
		one.folded = foldID(s.folded(), id)
	}
	s.all = append(s.all, one)
	last := len(s.all) - 1
	if s.topic == "states" {
		for states := 0; last >= 0; last-- {
			if s.all[last].carried {
				if states++; states == 2 {
					break
				}
			}
		}
	}
	for i := 0; i < last && s.topic != "all"; i++ {
		s.all[i].replaced = true
	}
}

func (m *model) eventOf(id string) *event.Event {
	return &event.Event{ID: id, Type: "put", Data: []byte(strings.Repeat(id, 60))}
}

// write appends a commit of some events.
func (m *model) write(s *modelStream) {
	n, carryForward := 1+m.r.IntN(3), s.topic == "states" && m.r.IntN(4) == 0
	m.did("write %d events to %s, behind %d, with a state: %t", n, s, len(s.all), carryForward)
	var c *event.Commit
	for i := range n {
		m.ids++
		id := fmt.Sprintf("e%d.", m.ids)
		if next := event.NewSystem(s.topic, s.key, event.Expect{}, m.eventOf(id), nil); c == nil {
			c = next
		} else {
			c.Streams[0].Events, c.Bytes = append(c.Streams[0].Events, next.Streams[0].Events...), c.Bytes+next.Bytes
		}
		s.wrote(id, carryForward && i == n-1)
	}
	if carryForward {
		c.State = &event.State{Version: 3, Payload: event.Payload{Type: "order", Data: []byte(s.folded())}}
	}
	m.append(c)
}

// repeat sends an old event again. It is written again where it is gone.
func (m *model) repeat(s *modelStream) {
	if len(s.all) == 0 {
		return
	}
	one := s.all[m.r.IntN(len(s.all))]
	if one.id == "" {
		return
	}
	o, err := m.s.Append(m.t.Context(), event.NewSystem(s.topic, s.key, event.Expect{}, m.eventOf(one.id), nil))
	if m.did("repeat %s of %s: %t, %v", one.id, s, o.Repeated, err); err != nil {
		m.wrong("a repeat fails")
	}
	if !o.Repeated {
		s.wrote(one.id, false)
	}
}

// remove deletes or erases a stream.
func (m *model) remove(s *modelStream) {
	w := eraseRequest{Topic: s.topic, Key: s.key, Erase: m.r.IntN(2) == 0}
	w.Now = w.Erase && m.r.IntN(2) == 0
	e := m.eraseRequest(w)
	m.did("remove %s: %+v", s, e)
	if e.End == 0 && len(s.all) == 0 {
		return
	}
	if int(e.End) > len(s.all) {
		s.wrote("", false)
	}
	if int(e.End) != len(s.all) {
		m.wrong("the stream ends with revision %d", len(s.all))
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
		w.Reads = &event.States{Type: "order", Versions: []uint32{3}}
	}
	e, _, err := m.w.execute(m.t.Context(), &w)
	if m.did("remove event %s of %s: %+v, %v", one.id, s, e, err); err == nil && e.First > 0 {
		for i := e.First - 1; i < e.End-1; i++ {
			s.all[i].removed = s.all[i].removed || s.all[i].id == one.id
		}
	}
}

// restart has a new leader.
func (m *model) restart() {
	m.did("restart")
	if err := m.s.Close(); err != nil {
		m.wrong("%v", err)
	}
	rules := m.w.Rules
	m.open()
	m.w.Rules = rules
}

// check reads and loads every stream. Removed: what is to be removed must be.
func (m *model) check(removed bool) {
	m.t.Helper()
	for _, s := range m.streams {
		there := map[uint64]bool{}
		for _, revision := range m.revisions(s.topic, s.key) {
			there[revision] = true
		}
		for i, one := range s.all {
			switch at := uint64(i + 1); {
			case there[at] && one.removed && removed:
				m.wrong("%s has revision %d, which was removed", s, at)
			case !there[at] && !one.removed && (!one.replaced || i == len(s.all)-1):
				m.wrong("%s has lost revision %d", s, at)
			}
		}
		if h, err := m.s.Revision([]byte(s.topic), []byte(s.key)); err != nil || int(h) != len(s.all) {
			m.wrong("%s ends with revision %d, and not %d: %v", s, h, len(s.all), err)
		}
		if len(s.all) > 0 && s.topic != "newest" {
			m.load(s, len(s.all))
			m.load(s, 1+m.r.IntN(len(s.all)))
		}
	}
}

// load folds a stream up to a revision: it leads to what was there, or to nothing.
func (m *model) load(s *modelStream, at int) {
	m.t.Helper()
	state, spec := "", event.LoadSpec{
		Topic: []byte(s.topic), Key: []byte(s.key), AtMost: uint64(at), Bytes: 2000,
		Accept: event.States{Type: "order", Versions: []uint32{3}},
	}
	for more := true; more; {
		l, err := m.s.Load(m.t.Context(), spec)
		if errs.CodeOf(err) == errs.Trimmed && (at < len(s.all) || s.topic == "all") {
			return
		}
		if err != nil {
			m.wrong("%s cannot be loaded at revision %d: %v", s, at, err)
		}
		if l.Carried != nil {
			state = string(l.Carried.Data)
		}
		for _, recorded := range l.Events {
			var v eventwire.View
			if err := eventwire.ViewRecorded(recorded, &v); err != nil {
				m.wrong("%v", err)
			}
			if state = foldID(state, string(v.ID)); string(v.Type) == event.Tombstone {
				state = ""
			}
		}
		spec.After, more = l.Revision, l.More
	}
	if want := s.all[at-1].folded; state != want || int(spec.After) != at {
		m.wrong("%s leads to %q at revision %d, and not to %q at %d", s, state, spec.After, want, at)
	}
}

// TestModel does at random what can be done to keys, with restarts in between.
func TestModel(t *testing.T) {
	for seed := range uint64(2) {
		m := &model{lone: newLone(t), r: rand.New(rand.NewPCG(seed, 0))}
		for _, topic := range []string{"newest", "states", "all"} {
			for key := range 3 {
				m.streams = append(m.streams, &modelStream{topic: topic, key: fmt.Sprint(key)})
			}
		}
		at := m.clock.Now().Add(10_000 * time.Hour)
		m.w.Rules["newest"] = Rule{Newest: true, After: time.Hour, Said: at}
		m.w.Rules["states"] = Rule{State: State{Type: "order", Version: 3}, Spares: 1, After: time.Hour, Said: at}
		for range 300 {
			s := m.streams[m.r.IntN(len(m.streams))]
			switch n := m.r.IntN(100); {
			case n < 78:
				m.write(s)
			case n < 82:
				m.remove(s)
			case n < 85:
				m.removeEvent(s)
			case n < 90:
				m.repeat(s)
			case n < 92:
				m.restart()
				m.check(false)
			default:
				after := []time.Duration{time.Second, 10 * time.Minute, 2 * time.Hour, 13 * time.Hour}[m.r.IntN(4)]
				m.did("a round after %s", after)
				m.lone.round(after)
				m.check(true)
			}
		}
	}
}
