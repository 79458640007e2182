package client

import (
	"bytes"
	"math"
	"reflect"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/gesta-db/gesta/api/handling"
)

// shadow undoes the changes that Decide makes to a state. Copying the state for each command would be slow, so it only
// records the latest snapshot and the events after it. A second state, which Decide never receives, is folded from them
// when it is needed.
type shadow[S any] struct {
	snapshot *handling.State // nil for the initial state
	events   []shadowEvent
	bytes    int64 // size of events
	// truncated is set once events have been discarded, so that second cannot be built again.
	truncated bool
	second    *S
	folded    int // number of events that second includes
	// unverified is set if a command has been accepted or an event recorded since verifyState.
	unverified bool
}

// shadowEvent is an encoded event.
type shadowEvent struct {
	codec       *valueCodec
	contentType string
	data        []byte
}

const (
	// maxShadowBytes is the size at which the recorded events are folded and discarded.
	maxShadowBytes = 1 << 20
	// shadowEventOverhead is the size of a shadowEvent without its data.
	shadowEventOverhead = 48
)

// reset starts again from a snapshot, or from the initial state if it is nil. s may be nil.
func (s *shadow[S]) reset(snapshot *handling.State) {
	if s == nil {
		return
	}
	*s = shadow[S]{}
	if snapshot != nil {
		s.snapshot = &handling.State{Version: snapshot.Version, Payload: handling.Payload{
			Type:        strings.Clone(snapshot.Type),
			ContentType: strings.Clone(snapshot.ContentType),
			Data:        bytes.Clone(snapshot.Data),
		}}
	}
}

// advance is like reset, for a snapshot of a verified state. It keeps the second state, which has none of the snapshot's
// losses.
func (s *shadow[S]) advance(snapshot *handling.State) {
	second := s.second
	s.reset(snapshot)
	s.second = second
}

// exhausted reports whether the last unmodified state has been used. The entity must then be loaded again.
func (s *shadow[S]) exhausted() bool { return s != nil && s.truncated && s.second == nil }

// length returns the number of events that building a second state would fold. It is the largest int if that is no
// longer possible. s may be nil.
func (s *shadow[S]) length() int {
	switch {
	case s == nil:
		return 0
	case s.truncated:
		return math.MaxInt
	}
	return len(s.events)
}

// weigh returns the estimated memory usage in bytes, given that of a state.
func (s *shadow[S]) weigh(stateBytes int64) int64 {
	if s == nil {
		return 0
	}
	weight := s.bytes
	if s.snapshot != nil {
		weight += int64(len(s.snapshot.Data))
	}
	if s.second != nil {
		weight += stateBytes
	}
	return weight
}

// newShadowEvent returns a copy of an event of a registered type.
func newShadowEvent(codec *valueCodec, contentType string, data []byte) shadowEvent {
	e := shadowEvent{codec: codec, contentType: codec.content, data: bytes.Clone(data)}
	if contentType != codec.content {
		e.contentType = strings.Clone(contentType)
	}
	return e
}

// record adds an event that has been folded into the entity's state.
func (m *model[S, C, E]) record(s *shadow[S], e shadowEvent) error {
	if s.exhausted() {
		return nil
	}
	s.unverified = true
	s.events = append(s.events, e)
	s.bytes += shadowEventOverhead + int64(len(e.data))
	if s.bytes < maxShadowBytes {
		return nil
	}
	err := m.foldShadow(s)
	*s = shadow[S]{second: s.second, truncated: true, unverified: true}
	return err
}

// foldShadow brings the second state up to date.
func (m *model[S, C, E]) foldShadow(s *shadow[S]) error {
	if s.second == nil {
		state, err := m.startingState(s.snapshot)
		if err != nil {
			return err
		}
		s.second = &state
		s.folded = 0
	}
	for _, e := range s.events[s.folded:] {
		v, err := e.codec.read(e.contentType, e.data)
		if err != nil {
			return err
		}
		*s.second = m.Fold(*s.second, v.(E))
	}
	s.folded = len(s.events)
	return nil
}

// undoDecide replaces the copy's state if it is not what the events produce.
func (ew *entityWorker[S, C, E]) undoDecide(w *scratch, h *entityCopy[S]) (err error) {
	if h.shadow == nil {
		return nil
	}
	defer ew.recoverPanic(w, h, "Fold", &err)
	ew.initialWatch.check(w.logger)
	if err := ew.foldShadow(h.shadow); err != nil {
		return err
	}
	if !ew.sameState(h.state, *h.shadow.second) {
		h.state = *h.shadow.second
		h.shadow.second = nil
	}
	return nil
}

func (m *model[S, C, E]) sameState(a, b any) bool {
	if m.state.encoding == asProtobuf {
		return proto.Equal(a.(proto.Message), b.(proto.Message))
	}
	return reflect.DeepEqual(a, b)
}

// inTransaction reports whether a command may be part of a transaction, whose command IDs end in their index.
func inTransaction(c *handling.Command) bool {
	return strings.HasSuffix(strings.TrimRight(c.ID, "0123456789"), "/")
}

// sharesMemory reports whether a copy of a value of type t can be used to modify the original.
func sharesMemory(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Array:
		return sharesMemory(t.Elem())
	case reflect.Struct:
		for f := range t.Fields() {
			if t != timeType && sharesMemory(f.Type) {
				return true
			}
		}
	}
	return nilable(t.Kind())
}
