package event

import (
	"fmt"

	"github.com/gesta-db/gesta/api/wire"
)

// An imported history may lack its oldest events and include snapshots of the state that they produced. Its streams
// then start above revision 1, and its commits carry snapshots that no local handler created.

// MaxFirstRevision is the highest revision at which a stream can start. It leaves room for later revisions to remain
// exact integers in JSON.
const MaxFirstRevision = 1 << 52

// setFirstRevision makes an append start its stream at revision first. It does nothing if first is 0.
func (m *builder) setFirstRevision(s *Append, first uint64) error {
	switch {
	case first == 0:
		return nil
	case first > MaxFirstRevision:
		const text = "%d exceeds the maximum of %d"
		return m.reject("first_revision", invalid(text, first, uint64(MaxFirstRevision)))
	case !s.Expect.Met(0):
		const text = "requires existing events, but first_revision starts a new stream; omit one of them"
		return m.reject("expectation", invalid(text))
	}
	if s.Expect = (Expect{Kind: None}); first > 1 {
		s.FirstRevision = first
	}
	return nil
}

// decodeStates decodes the snapshots that accompany the events.
func (m *builder) decodeStates(b []byte) error {
	if m.states == 0 {
		return nil
	}
	states := make([]State, 0, min(m.states, len(m.commit.Streams[0].Events)))
	m.stream = 0
	for f := (wire.Field{}); len(b) > 0; {
		if b, _ = f.Next(b); !f.Is(1, wire.Bytes) {
			continue
		}
		var err error
		if states, err = m.decodeStreamStates(f.Bytes, states); err != nil {
			return err
		}
		m.stream++
	}
	m.stream = 0
	return m.attachStates(states)
}

// decodeStreamStates appends the snapshots in one stream's encoded append to states. Only the first stream may have
// any.
func (m *builder) decodeStreamStates(b []byte, states []State) ([]State, error) {
	for f := (wire.Field{}); len(b) > 0; {
		if b, _ = f.Next(b); !f.Is(6, wire.Bytes) {
			continue
		}
		switch {
		case m.stream > 0:
			const text = "are supported only on the first stream of a commit; append to the other streams separately"
			return nil, m.reject("states", invalid(text))
		case len(states) == len(m.commit.Streams[0].Events):
			return nil, m.rejectStates()
		}
		s, bad := m.scanState(f.Bytes)
		if bad != nil {
			return nil, m.reject(stateField(len(states)), bad)
		}
		states = append(states, s)
	}
	return states, nil
}

// stateField returns the field path of the snapshot with index i.
func stateField(i int) string { return fmt.Sprintf("states[%d]", i) }

// scanState decodes a gesta.v1.CarriedState.
func (m *builder) scanState(b []byte) (s State, bad *problem) {
	for f := (wire.Field{}); len(b) > 0; {
		rest, ok := f.Next(b)
		switch {
		case !ok:
			return s, malformedField()
		case f.Is(1, wire.Bytes):
			s.Type = string(f.Bytes)
		case f.Is(2, wire.Varint):
			s.Version = uint32(f.Value)
		case f.Is(3, wire.Bytes):
			s.ContentType = string(f.Bytes)
		case f.Is(4, wire.Bytes):
			s.Data = m.copyBytes(f.Bytes)
		default:
			return s, unknownField(&f)
		}
		b = rest
	}
	return s, nil
}

// attachStates adds snapshots to the commit: either one per event, or only one after the last event.
func (m *builder) attachStates(states []State) error {
	c, s, events := m.commit, &m.commit.Streams[0], m.commit.Streams[0].Events
	if len(states) != 1 && len(states) != len(events) {
		return m.rejectStates()
	}
	deletes := string(events[len(events)-1].Type) == Tombstone
	for i := range states {
		if err := m.checkState(&states[i], i, deletes && i == len(states)-1); err != nil {
			return err
		}
	}
	last := len(states) - 1
	if s.State = &states[last]; deletes {
		s.State.Type = Tombstone
	}
	if c.Bytes += len(s.State.Data); last > 0 {
		s.EarlierStates = states[:last:last]
		c.Bytes += s.EarlierStatesBytes()
	}
	if c.Bytes > m.lim.CommitBytes {
		return m.reject("states", overLimit("commit_bytes", c.Bytes, m.lim.CommitBytes, "bytes in total, including events"))
	}
	return nil
}

// rejectStates returns the error for a number of snapshots that does not match the events.
func (m *builder) rejectStates() error {
	const text = "must contain one state per event, or only the state after the last event"
	return m.reject("states", invalid(text))
}

// checkState validates a snapshot. After a tombstone there is no state, so the snapshot must be empty.
func (m *builder) checkState(s *State, i int, deleted bool) error {
	switch empty := s.Type == "" && s.Version == 0 && s.ContentType == "" && len(s.Data) == 0; {
	case deleted && !empty:
		return m.reject(stateField(i), invalid("must be empty, because its event deletes the stream"))
	case !deleted && empty:
		return m.reject(stateField(i), invalid("is empty; set its type, or omit states"))
	case s.Type == Tombstone:
		const text = "has the reserved type %s; use another type"
		return m.reject(stateField(i), invalid(text, Tombstone))
	}
	return CheckPayload("streams[0]."+stateField(i), &s.Payload, "state_bytes", m.lim.StateBytes)
}
