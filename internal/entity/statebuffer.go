package entity

import (
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/entity/statebatch"
)

const (
	// maxBufferBytes and maxBufferAge limit a stateBuffer.
	maxBufferBytes = 16 * limits.MiB
	maxBufferAge   = 30 * time.Second
	// bufferEntryBytes is the approximate size of an entry without its key and data.
	bufferEntryBytes = 320
)

// stateBuffer keeps the decided states of the newest stored events. It only saves work: a fold replaces a missing state.
type stateBuffer struct {
	states map[position.Position]*decidedState
	order  []bufferEntry // oldest first
	bytes  int
	// generation is incremented when the buffer is emptied. A task of an earlier one may precede the removal.
	generation uint64
	marks      map[uint32]statebatch.Mark // by shard, the last one that emptied the buffer
}

type bufferEntry struct {
	at      position.Position
	size    int
	addedAt int64 // Unix nanoseconds
}

// add keeps the state after the stored event at a position.
func (b *stateBuffer) add(at position.Position, s *decidedState, now time.Time) {
	if s.generation != b.generation {
		return
	}
	if b.states == nil {
		b.states = map[position.Position]*decidedState{}
	}
	entry := bufferEntry{at, bufferEntryBytes + len(s.key) + len(s.state.Data), now.UnixNano()}
	b.states[at] = s
	b.order = append(b.order, entry)
	b.bytes += entry.size
	b.evict(now)
}

// evict deletes the oldest states until the buffer is within its limits.
func (b *stateBuffer) evict(now time.Time) {
	oldest := now.UnixNano() - int64(maxBufferAge)
	for len(b.order) > 0 && (b.bytes > maxBufferBytes || b.order[0].addedAt < oldest) {
		delete(b.states, b.order[0].at)
		b.bytes -= b.order[0].size
		b.order = b.order[1:]
	}
	if len(b.order) == 0 {
		b.states, b.order = nil, nil
	}
}

// get returns the state after an event, or nil. The key and revision guard against a write without consecutive offsets.
func (b *stateBuffer) get(at position.Position, key []byte, revision uint64) *decidedState {
	if s := b.states[at]; s != nil && s.key == string(key) && s.revision == revision {
		return s
	}
	return nil
}

// advance empties the buffer unless a shard is known to have had no removal or new history since it was last emptied.
// Erasure, retention, compaction and the deletion of a topic all write removal records.
func (b *stateBuffer) advance(shard uint32, end statebatch.Mark) {
	last, known := b.marks[shard]
	if known && last.History == end.History && last.Removal >= end.Removal {
		return
	}
	*b = stateBuffer{generation: b.generation + 1, marks: b.marks}
	if b.marks == nil {
		b.marks = map[uint32]statebatch.Mark{}
	}
	b.marks[shard] = end
}
