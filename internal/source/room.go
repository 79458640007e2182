package source

import (
	"sync"

	"github.com/gesta-db/gesta/internal/event"
)

// room is memory in which events are put into their streams. The commit copies them, so the next large one is made in the same memory.
type room struct {
	streams []event.AppendSpec
	events  []event.Event
	further [][]event.Pair
	places  map[stream]int32 // nil: there is one event
	at      []int32          // which of the streams each event is of
	counts  []int32          // how many events each stream has
}

// large is from how many events on the memory is kept. Emptying it takes longer than making a small one.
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

// giveBack lets others use the memory, which holds on to nothing then.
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

// place notes the stream of the next event.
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

// divide gives each stream the memory for its events.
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
