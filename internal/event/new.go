package event

import (
	"unsafe"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/limits"
)

// CommitSpec says in Go values what to append; New makes the commit of it. The zero value of each field leaves it out.
type CommitSpec struct {
	// Streams are the appends: at least one, no stream twice.
	Streams []AppendSpec
	// CommandID names the whole request for idempotency, within the first stream's scope.
	CommandID string
	// NoCreate refuses the commit when a topic does not exist yet.
	NoCreate bool
	// NewLife writes behind a deletion too, for copies of streams that had begun a new life.
	NewLife bool
	// Traceparent is what events without one in their metadata get. One that is malformed, or does not fit within the
	// limits, is passed over: being traced never makes an append fail.
	Traceparent string

	// Request is RequestDigest of the command that the commit was decided on; nil: the events are what was asked for.
	Request *[32]byte
	// Reply is what the command's caller is answered, and repeats of its CommandID, without which there is none.
	Reply *Payload
	// State is what the first stream's events amount to after the commit.
	State *State
	// RestsOn is the id of the event at the revision that the first stream expects, when the commit was decided on that
	// very event.
	RestsOn string
}

// AppendSpec is what a commit adds to one stream.
type AppendSpec struct {
	Topic, Key string
	Expect     Expect
	// Events are at least one. One without an id gets one, as DecodeAppendRequest says.
	Events []Event
	// Further has, for each of the events, metadata of other names than its own; nil: there are none.
	Further [][]Pair
}

// Event is a fact as its producer states it.
type Event = eventwire.Event

// New makes a commit of Go values: the very commit that DecodeAppendRequest makes of the same append on the wire, under
// the same limits and rules, and refused with the same errors. It copies the events, so the caller may use their memory
// again; Request, Reply and State are the commit's from then on.
func New(spec *CommitSpec, lim *limits.Limits, newID func() string) (*Commit, error) {
	traceparent := eventwire.CheckTraceparent(spec.Traceparent)
	return orUntraced(traceparent, func(traceparent []byte) (*Commit, error) {
		m := newMaker(lim, newID, traceparent)
		defer m.release()
		return m.make(spec)
	})
}

func (m *maker) make(spec *CommitSpec) (*Commit, error) {
	events, size := spec.measure()
	list, err := m.begin(len(spec.Streams), events, size)
	if err != nil {
		return nil, err
	}
	if err := m.takeNames(spec); err != nil {
		return nil, err
	}
	for i := range spec.Streams {
		m.stream = i
		if list, err = m.takeEvents(&spec.Streams[i], list); err != nil {
			return nil, err
		}
	}
	if err := m.checkWhole(); err != nil {
		return nil, err
	}
	return m.commit, m.takeDecision(spec)
}

// idRoom is what an event takes that gets its id here.
const idRoom = 32

// pairRoom is what an entry of metadata takes beside its name and value, at most.
const pairRoom = 16

// measure gives the number of events, and how many bytes the commit is about to keep.
func (spec *CommitSpec) measure() (events, size int) {
	size = len(spec.CommandID)
	for i := range spec.Streams {
		s := &spec.Streams[i]
		events += len(s.Events)
		size += len(s.Topic) + len(s.Key)
		for j := range s.Events {
			if size += eventwire.SizeEvent(&s.Events[j]); s.Events[j].ID == "" {
				size += idRoom
			}
		}
		for _, further := range s.Further {
			for _, p := range further {
				size += len(p.Name) + len(p.Value) + pairRoom
			}
		}
	}
	return events, size
}

// takeNames takes everything but the events.
func (m *maker) takeNames(spec *CommitSpec) error {
	for i := range spec.Streams {
		m.stream = i
		s, to := &spec.Streams[i], &m.commit.Streams[i]
		if s.Expect.Kind > Exact {
			return m.refuse("expectation", unknownState(uint64(s.Expect.Kind)))
		}
		if to.Expect.Kind = s.Expect.Kind; s.Expect.Kind == Exact {
			to.Expect.Revision = s.Expect.Revision
		}
		if err := m.name(to, raw(s.Topic), raw(s.Key)); err != nil {
			return err
		}
	}
	m.stream = -1
	if m.commit.NoCreate = spec.NoCreate; spec.NewLife {
		m.commit.allowNewLife()
	}
	if spec.CommandID == "" {
		return nil
	}
	return m.setCommandID(raw(spec.CommandID))
}

func (m *maker) takeEvents(s *AppendSpec, list []Prepared) (rest []Prepared, err error) {
	for i := range s.Events {
		m.event = i
		p := m.partsOf(&s.Events[i])
		if s.Further != nil {
			for _, one := range s.Further[i] {
				p.metadata = append(p.metadata, pair{raw(one.Name), raw(one.Value)})
			}
		}
		if err := m.prepare(&p, &list[i]); err != nil {
			return nil, err
		}
	}
	return m.endStream(list, len(s.Events))
}

// partsOf are an event's fields where they lie in its Go value.
func (m *maker) partsOf(e *Event) parts {
	p := parts{
		id: raw(e.ID), typ: raw(e.Type), schemaVersion: uint64(e.SchemaVersion),
		contentType: raw(e.ContentType), data: e.Data, source: raw(e.Source),
		metadata: m.metadata[:0], tags: m.tags[:0],
	}
	if !e.Time.IsZero() {
		p.timed, p.seconds, p.nanos = true, e.Time.Unix(), int64(e.Time.Nanosecond())
	}
	for name, value := range e.Metadata {
		p.metadata = append(p.metadata, pair{raw(name), raw(value)})
	}
	for _, tag := range e.Tags {
		p.tags = append(p.tags, raw(tag))
	}
	return p
}

// takeDecision takes what a commit has beside its events when it was decided on a command.
func (m *maker) takeDecision(spec *CommitSpec) error {
	c := m.commit
	if c.Request, c.Reply, c.State = spec.Request, spec.Reply, spec.State; spec.RestsOn != "" {
		if c.Streams[0].Expect.Kind != Exact {
			return m.refuse("rests_on", invalid("requires an exact expected revision on the first stream"))
		}
		c.RestsOn = []byte(spec.RestsOn)
	}
	if c.Reply != nil {
		if spec.CommandID == "" {
			return m.refuse("reply", invalid("requires command_id, because it is stored to answer duplicate commands"))
		}
		if err := CheckPayload("reply", c.Reply, "reply_bytes", m.lim.ReplyBytes); err != nil {
			return err
		}
		c.Bytes += len(c.Reply.Data)
	}
	if c.State != nil {
		if err := CheckPayload("state", &c.State.Payload, "state_bytes", m.lim.StateBytes); err != nil {
			return err
		}
		c.Bytes += len(c.State.Data)
	}
	return nil
}

// raw gives a text's bytes without copying them; nobody writes to them.
func raw(text string) []byte { return unsafe.Slice(unsafe.StringData(text), len(text)) }
