package event

import (
	"unsafe"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/limits"
)

// CommitSpec describes an append in Go values, as the input of New. Fields with the zero value are omitted.
type CommitSpec struct {
	// Streams lists the appends. There must be at least one, and no stream may occur twice.
	Streams []AppendSpec
	// CommandID is the idempotency key of the whole request. It is scoped to the first stream.
	CommandID string
	// NoCreate rejects the commit if a topic does not exist yet.
	NoCreate bool
	// AllowRecreate allows appending after a tombstone, for copying streams that were recreated.
	AllowRecreate bool
	// Traceparent is added to events that have none in their metadata. It is ignored if it is malformed or would exceed
	// the limits, so tracing never makes an append fail.
	Traceparent string

	// Request is the RequestDigest of the command that the commit was decided on, or nil for a direct append.
	Request *[32]byte
	// Reply is the response to the command and to its duplicates. It requires CommandID.
	Reply *Payload
	// State is the snapshot of the first stream after the commit.
	State *State
	// ExpectedID is the ID of the event at the first stream's expected revision, if the decision depends on that exact
	// event. It becomes Append.ExpectedID.
	ExpectedID string
}

// AppendSpec describes the events that a commit adds to one stream.
type AppendSpec struct {
	Topic, Key string
	Expect     Expect
	// Events must not be empty. Events without an ID are assigned one as in DecodeAppendRequest.
	Events []Event
	// ExtraMetadata, if not nil, holds additional metadata for each event. Its names must differ from the event's own.
	ExtraMetadata [][]Pair
}

// Event is an event as its producer supplies it.
type Event = eventwire.Event

// New builds a commit from Go values. The result, validation and errors are the same as those of DecodeAppendRequest
// for the equivalent request. New copies the events, so the caller may reuse their memory. The commit takes ownership
// of Request, Reply and State.
func New(spec *CommitSpec, lim *limits.Limits, newID func() string) (*Commit, error) {
	traceparent := eventwire.CheckTraceparent(spec.Traceparent)
	return buildWithTraceFallback(traceparent, func(traceparent []byte) (*Commit, error) {
		m := newBuilder(lim, newID, traceparent)
		defer m.release()
		return m.make(spec)
	})
}

// make builds the commit that spec describes.
func (m *builder) make(spec *CommitSpec) (*Commit, error) {
	events, size := spec.measure()
	list, err := m.begin(len(spec.Streams), events, size)
	if err != nil {
		return nil, err
	}
	if err := m.copyNames(spec); err != nil {
		return nil, err
	}
	for i := range spec.Streams {
		m.stream = i
		if list, err = m.copyEvents(&spec.Streams[i], list); err != nil {
			return nil, err
		}
	}
	if err := m.checkCommit(); err != nil {
		return nil, err
	}
	return m.commit, m.copyDecision(spec)
}

// generatedIDBytes is the space reserved for a generated event ID.
const generatedIDBytes = 32

// pairOverhead is an upper bound for the encoded size of a metadata entry beyond its name and value.
const pairOverhead = 16

// measure returns the number of events and the estimated size of the commit's bytes.
func (spec *CommitSpec) measure() (events, size int) {
	size = len(spec.CommandID)
	for i := range spec.Streams {
		s := &spec.Streams[i]
		events += len(s.Events)
		size += len(s.Topic) + len(s.Key)
		for j := range s.Events {
			if size += eventwire.SizeEvent(&s.Events[j]); s.Events[j].ID == "" {
				size += generatedIDBytes
			}
		}
		for _, further := range s.ExtraMetadata {
			for _, p := range further {
				size += len(p.Name) + len(p.Value) + pairOverhead
			}
		}
	}
	return events, size
}

// copyNames validates and copies everything except the events.
func (m *builder) copyNames(spec *CommitSpec) error {
	for i := range spec.Streams {
		m.stream = i
		s, to := &spec.Streams[i], &m.commit.Streams[i]
		if s.Expect.Kind > Exact {
			return m.reject("expectation", unknownState(uint64(s.Expect.Kind)))
		}
		if to.Expect.Kind = s.Expect.Kind; s.Expect.Kind == Exact {
			to.Expect.Revision = s.Expect.Revision
		}
		if err := m.setStream(to, unsafeBytes(s.Topic), unsafeBytes(s.Key)); err != nil {
			return err
		}
	}
	m.stream = -1
	if m.commit.NoCreate = spec.NoCreate; spec.AllowRecreate {
		m.commit.allowRecreation()
	}
	if spec.CommandID == "" {
		return nil
	}
	return m.setCommandID(unsafeBytes(spec.CommandID))
}

// copyEvents validates and encodes a stream's events into the start of list, and returns the rest of list.
func (m *builder) copyEvents(s *AppendSpec, list []Prepared) (rest []Prepared, err error) {
	for i := range s.Events {
		m.event = i
		p := m.fieldsOf(&s.Events[i])
		if s.ExtraMetadata != nil {
			for _, one := range s.ExtraMetadata[i] {
				p.metadata = append(p.metadata, pair{unsafeBytes(one.Name), unsafeBytes(one.Value)})
			}
		}
		if err := m.prepare(&p, &list[i]); err != nil {
			return nil, err
		}
	}
	return m.endStream(list, len(s.Events))
}

// fieldsOf returns an event's fields. They alias e.
func (m *builder) fieldsOf(e *Event) eventFields {
	p := eventFields{
		id: unsafeBytes(e.ID), typ: unsafeBytes(e.Type), schemaVersion: uint64(e.SchemaVersion),
		contentType: unsafeBytes(e.ContentType), data: e.Data, source: unsafeBytes(e.Source),
		metadata: m.metadata[:0], tags: m.tags[:0],
	}
	if !e.Time.IsZero() {
		p.hasTime, p.seconds, p.nanos = true, e.Time.Unix(), int64(e.Time.Nanosecond())
	}
	for name, value := range e.Metadata {
		p.metadata = append(p.metadata, pair{unsafeBytes(name), unsafeBytes(value)})
	}
	for _, tag := range e.Tags {
		p.tags = append(p.tags, unsafeBytes(tag))
	}
	return p
}

// copyDecision validates and sets the fields of a commit that results from a command.
func (m *builder) copyDecision(spec *CommitSpec) error {
	c, s := m.commit, &m.commit.Streams[0]
	if c.Request, c.Reply, s.State = spec.Request, spec.Reply, spec.State; spec.ExpectedID != "" {
		if s.Expect.Kind != Exact {
			return m.reject("rests_on", invalid("requires an exact expected revision on the first stream"))
		}
		s.ExpectedID = []byte(spec.ExpectedID)
	}
	if c.Reply != nil {
		if spec.CommandID == "" {
			return m.reject("reply", invalid("requires command_id, because the reply is stored under that ID and returned when the command is retried"))
		}
		if err := CheckPayload("reply", c.Reply, "reply_bytes", m.lim.ReplyBytes); err != nil {
			return err
		}
		c.Bytes += len(c.Reply.Data)
	}
	if s.State != nil {
		if err := CheckPayload("state", &s.State.Payload, "state_bytes", m.lim.StateBytes); err != nil {
			return err
		}
		c.Bytes += len(s.State.Data)
	}
	return nil
}

// unsafeBytes returns the bytes of a string without copying. They must not be modified.
func unsafeBytes(text string) []byte { return unsafe.Slice(unsafe.StringData(text), len(text)) }
