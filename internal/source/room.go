package source

import (
	"sync"

	"github.com/gesta-db/gesta/internal/event"
)

// streamBuffer is scratch memory for grouping events by stream. The commit copies the events, so the buffer can be
// reused for the next large commit.
type room struct {
	streams []event.AppendSpec
	events  []event.Event
	further [][]event.Pair
	places  map[stream]int32 // index of each stream; nil if there is only one event
	at      []int32          // stream index of each event
	counts  []int32          // number of events in each stream
}

// minPooledEvents is the number of events from which buffers are pooled. For fewer events, allocating a small buffer is
// faster than clearing a pooled one.
const large = 512

var rooms = sync.Pool{New: func() any { return &room{places: map[stream]int32{}} }}

func roomFor(events int) *room {
	switch {
	case events >= large:
		return rooms.Get().(*room)
	case events > 1:
		return &room{places: make(map[stream]int32, events)}
	}
	return &room{}
}

// release clears a large buffer, so that it retains no references, and returns it to the pool.
func (r *room) giveBack() {
	if len(r.at) < large {
		return
	}
	clear(r.streams)
	clear(r.events)
	clear(r.further)
	clear(r.places)
	r.streams, r.events, r.further, r.at, r.counts = r.streams[:0], r.events[:0], r.further[:0], r.at[:0], r.counts[:0]
	rooms.Put(r)
}

// add records the stream of the next event.
func (r *room) place(e *Event) {
	name := stream{e.Topic, e.Key}
	at, known := r.places[name]
	if !known {
		at = int32(len(r.streams))
		if r.places != nil {
			r.places[name] = at
		}
		s := event.AppendSpec{Topic: e.Topic, Key: e.Key}
		if e.Revision > 0 {
			s.Expect = event.Expect{Kind: event.Exact, Revision: e.Revision}
		}
		r.streams, r.counts = append(r.streams, s), append(r.counts, 0)
	}
	r.at = append(r.at, at)
	r.counts[at]++
}

// allocate gives each stream a slice with capacity for its events.
func (r *room) divide() {
	if cap(r.events) < len(r.at) {
		r.events, r.further = make([]event.Event, len(r.at)), make([][]event.Pair, len(r.at))
	}
	r.events, r.further = r.events[:len(r.at)], r.further[:len(r.at)]
	from := 0
	for i, n := range r.counts {
		r.streams[i].Events, r.streams[i].Further = r.events[from:from:from+int(n)], r.further[from:from:from+int(n)]
		from += int(n)
	}
}
