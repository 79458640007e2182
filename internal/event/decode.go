package event

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
)

// DecodeAppendRequest builds a commit from an encoded gesta.v1.AppendRequest. It performs all validation that does not
// need the log, and copies its input, so the caller may reuse b. Use New to build a commit from Go values.
//
// An event without an ID is assigned one. If there is a command ID, it is derived from that, so that a retried command
// produces the same commit. Otherwise it comes from newID, which must return unique IDs within the limits.
//
// errs.Invalid and errs.TooLarge errors name the field (for example "streams[0].events[3].type", also in the "field"
// detail) and the limit. An unknown field is errs.Unsupported, because ignoring it could change the meaning of the
// request.
func DecodeAppendRequest(b []byte, lim *limits.Limits, newID func() string) (*Commit, error) {
	return decode(b, lim, newID, nil)
}

// decode implements DecodeAppendRequest and DecodeTraced. traceparent may be nil.
func decode(b []byte, lim *limits.Limits, newID func() string, traceparent []byte) (*Commit, error) {
	m := newBuilder(lim, newID, traceparent)
	defer m.release()
	return m.decode(b)
}

// FromProto is like DecodeAppendRequest for a message that is already decoded.
func FromProto(m *gestav1.AppendRequest, lim *limits.Limits, newID func() string) (*Commit, error) {
	b, err := proto.Marshal(m)
	if err != nil {
		return nil, errs.New(errs.Invalid, "cannot encode request: %w", err)
	}
	return DecodeAppendRequest(b, lim, newID)
}

// decode builds the commit from an encoded gesta.v1.AppendRequest.
func (m *builder) decode(b []byte) (*Commit, error) {
	streams, events, err := m.count(b)
	if err != nil {
		return nil, err
	}
	list, err := m.begin(streams, events, len(b))
	if err != nil {
		return nil, err
	}
	if err := m.decodeNames(b); err != nil {
		return nil, err
	}
	if err := m.decodeEvents(b, list); err != nil {
		return nil, err
	}
	if err := m.checkCommit(); err != nil {
		return nil, err
	}
	return m.commit, m.decodeStates(b)
}

// count returns the numbers of streams and events, so that the limits can be checked before allocating.
func (m *builder) count(b []byte) (streams, events int, err error) {
	for f := (wire.Field{}); len(b) > 0; {
		rest, ok := f.Next(b)
		if !ok {
			return 0, 0, m.reject("", malformedField())
		}
		if b = rest; f.Is(1, wire.Bytes) {
			streams++
			events += countEvents(f.Bytes)
		}
	}
	return streams, events, nil
}

// countEvents returns the number of events in the encoded append of one stream.
func countEvents(b []byte) (n int) {
	for f := (wire.Field{}); len(b) > 0; {
		rest, ok := f.Next(b)
		if !ok {
			return n
		}
		if b = rest; f.Is(4, wire.Bytes) {
			n++
		}
	}
	return n
}

// decodeNames decodes everything except the events.
func (m *builder) decodeNames(b []byte) (err error) {
	n, recreate := 0, false
	for f := (wire.Field{}); len(b) > 0 && err == nil; {
		b, _ = f.Next(b) // count has already checked the framing
		switch {
		case f.Is(1, wire.Bytes):
			m.stream = n
			err = m.decodeStream(f.Bytes, &m.commit.Streams[n])
			n++
		case f.Is(2, wire.Bytes):
			m.stream = -1
			err = m.setCommandID(f.Bytes)
		case f.Is(3, wire.Varint):
			m.commit.NoCreate = f.Value != 0
		case f.Is(4, wire.Varint):
			recreate = f.Value != 0
		case f.Is(5, wire.Bytes):
			m.stream = -1
			err = m.decodeGuard(f.Bytes)
		case f.Is(6, wire.Bytes):
			m.stream = -1
			err = m.decodeCondition(f.Bytes)
		default:
			m.stream = -1
			err = m.reject("", unknownField(&f))
		}
	}
	if recreate {
		m.commit.allowRecreation()
	}
	return err
}

// decodeStream decodes the fields of a stream's append other than its events.
func (m *builder) decodeStream(b []byte, s *Append) error {
	var topic, key []byte
	var first uint64
	for f := (wire.Field{}); len(b) > 0; {
		rest, ok := f.Next(b)
		if !ok {
			return m.reject("", malformedField())
		}
		b = rest
		switch {
		case f.Is(1, wire.Bytes):
			topic = f.Bytes
		case f.Is(2, wire.Bytes):
			key = f.Bytes
		case f.Is(3, wire.Bytes):
			if bad := s.Expect.scan(f.Bytes); bad != nil {
				return m.reject("expectation", bad)
			}
		case f.Is(4, wire.Bytes):
		case f.Is(5, wire.Varint):
			first = f.Value
		case f.Is(6, wire.Bytes):
			m.states++
		default:
			return m.reject("", unknownField(&f))
		}
	}
	if err := m.setFirstRevision(s, first); err != nil {
		return err
	}
	return m.setStream(s, topic, key)
}

// scan decodes a gesta.v1.Expectation. An empty one accepts any state.
func (e *Expect) scan(b []byte) *problem {
	for f := (wire.Field{}); len(b) > 0; {
		rest, ok := f.Next(b)
		switch {
		case !ok:
			return malformedField()
		case f.Is(1, wire.Varint):
			*e = Expect{Kind: Exact, Revision: f.Value}
		case f.Is(2, wire.Varint):
			kind, known := states[f.Value]
			if !known {
				return unknownState(f.Value)
			}
			*e = Expect{Kind: kind}
		default:
			return unknownField(&f)
		}
		b = rest
	}
	return nil
}

func unknownState(state uint64) *problem {
	return invalid("has unknown state %d; use any, none, exists or a revision", state)
}

// states maps the values of gesta.v1.StreamState to kinds of condition.
var states = map[uint64]ExpectKind{
	uint64(gestav1.StreamState_STREAM_STATE_UNSPECIFIED): Any,
	uint64(gestav1.StreamState_STREAM_STATE_ANY):         Any,
	uint64(gestav1.StreamState_STREAM_STATE_NONE):        None,
	uint64(gestav1.StreamState_STREAM_STATE_EXISTS):      Exists,
}

// decodeEvents decodes the events of all streams into list.
func (m *builder) decodeEvents(b []byte, list []Prepared) error {
	m.stream = 0
	for f := (wire.Field{}); len(b) > 0; {
		if b, _ = f.Next(b); !f.Is(1, wire.Bytes) {
			continue
		}
		n, err := m.decodeStreamEvents(f.Bytes, list)
		if err != nil {
			return err
		}
		if list, err = m.endStream(list, n); err != nil {
			return err
		}
		m.stream++
	}
	return nil
}

// decodeStreamEvents decodes the events of one stream's append into list and returns their number.
func (m *builder) decodeStreamEvents(b []byte, list []Prepared) (n int, err error) {
	for f := (wire.Field{}); len(b) > 0; {
		if b, _ = f.Next(b); !f.Is(4, wire.Bytes) {
			continue
		}
		m.event = n
		p := eventFields{metadata: m.metadata[:0], tags: m.tags[:0]} // on the stack
		name, bad := p.scan(f.Bytes)
		if bad != nil {
			return n, m.reject(name, bad)
		}
		if err := m.prepare(&p, &list[n]); err != nil {
			return n, err
		}
		n++
	}
	return n, nil
}

// unknownField returns the errs.Unsupported problem for a field that this version does not know.
func unknownField(f *wire.Field) *problem {
	const text = "has unknown field %d (wire type %d); upgrade the server, or omit the field"
	return &problem{code: errs.Unsupported, text: fmt.Sprintf(text, f.Number, f.Type)}
}
