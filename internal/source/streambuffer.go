package source

import (
	"sync"

	"github.com/gesta-db/gesta/internal/event"
)

// streamBuffer is scratch memory for grouping events by stream. The commit copies the events, so the buffer can be
// reused for the next large commit.
type streamBuffer struct {
	streams       []event.AppendSpec
	events        []event.Event
	extraMetadata [][]event.Pair
	index         map[stream]int32 // index of each stream; nil if there is only one event
	streamIndexes []int32          // stream index of each event
	counts        []int32          // number of events in each stream
}

// minPooledEvents is the number of events from which buffers are pooled. For fewer events, allocating a small buffer is
// faster than clearing a pooled one.
const minPooledEvents = 512

var bufferPool = sync.Pool{New: func() any { return &streamBuffer{index: map[stream]int32{}} }}

func newStreamBuffer(events int) *streamBuffer {
	switch {
	case events >= minPooledEvents:
		return bufferPool.Get().(*streamBuffer)
	case events > 1:
		return &streamBuffer{index: make(map[stream]int32, events)}
	}
	return &streamBuffer{}
}

// release clears a large buffer, so that it retains no references, and returns it to the pool.
func (r *streamBuffer) release() {
	if len(r.streamIndexes) < minPooledEvents {
		return
	}
	clear(r.streams)
	clear(r.events)
	clear(r.extraMetadata)
	clear(r.index)
	r.streams, r.events, r.extraMetadata, r.streamIndexes, r.counts = r.streams[:0], r.events[:0], r.extraMetadata[:0], r.streamIndexes[:0], r.counts[:0]
	bufferPool.Put(r)
}

// add records the stream of the next event.
func (r *streamBuffer) add(e *Event) {
	name := stream{e.Topic, e.Key}
	at, known := r.index[name]
	if !known {
		at = int32(len(r.streams))
		if r.index != nil {
			r.index[name] = at
		}
		s := event.AppendSpec{Topic: e.Topic, Key: e.Key}
		if e.Revision > 0 {
			s.Expect = event.Expect{Kind: event.Exact, Revision: e.Revision}
		}
		r.streams, r.counts = append(r.streams, s), append(r.counts, 0)
	}
	r.streamIndexes = append(r.streamIndexes, at)
	r.counts[at]++
}

// allocate reserves a slice for each stream, with capacity for that stream's events.
func (r *streamBuffer) allocate() {
	if cap(r.events) < len(r.streamIndexes) {
		r.events, r.extraMetadata = make([]event.Event, len(r.streamIndexes)), make([][]event.Pair, len(r.streamIndexes))
	}
	r.events, r.extraMetadata = r.events[:len(r.streamIndexes)], r.extraMetadata[:len(r.streamIndexes)]
	from := 0
	for i, n := range r.counts {
		r.streams[i].Events, r.streams[i].ExtraMetadata = r.events[from:from:from+int(n)], r.extraMetadata[from:from:from+int(n)]
		from += int(n)
	}
}

// sortByLastEvent orders the streams by their last event. No event can be added afterwards.
func (r *streamBuffer) sortByLastEvent() {
	sorted := make([]event.AppendSpec, 0, len(r.streams))
	for _, at := range r.streamIndexes {
		if r.counts[at]--; r.counts[at] == 0 {
			sorted = append(sorted, r.streams[at])
		}
	}
	copy(r.streams, sorted)
}
