package retention

import (
	"fmt"
	"time"
)

// subscriber reads some topics, and parks streams at the events that it cannot process.
type subscriber struct {
	name     string
	hold     time.Duration
	since    time.Time
	reads    map[string]bool
	position uint64
	parked   map[stream]parkedItem
}

// parkedItem identifies a parked stream or a single parked event.
type parkedItem struct {
	simEvent
	eventOnly bool
}

// wants reports whether the subscriber has not received an event.
func (s *subscriber) wants(f simEvent) bool {
	at, parked := s.parked[f.stream]
	return s.reads[f.topic] && (f.offset > s.position || parked && (f.offset == at.offset || f.offset > at.offset && !at.eventOnly))
}

// waiting returns the subscriber as the server would report it.
func (s *subscriber) waiting(upTo uint64) LaggingReader {
	r := LaggingReader{Kind: "subscription", Name: s.name, Hold: s.hold, Since: s.since, Reads: func(topic string) bool { return s.reads[topic] }, Position: s.position}
	for _, at := range s.parked {
		if at.offset <= upTo {
			r.Parked = append(r.Parked, ParkedEvent{Offset: at.offset, Recorded: at.recorded.UnixNano(), Topic: at.topic, Key: at.key, EventOnly: at.eventOnly})
		}
	}
	return r
}

// subscribe adds or removes a reader.
func (w *simulation) subscribe() {
	if n := len(w.readers); n > 3 {
		w.readers = w.readers[1:]
		return
	}
	w.ids++
	s := &subscriber{
		name: fmt.Sprint("s", w.ids), hold: []time.Duration{time.Hour, 24 * time.Hour, 7 * 24 * time.Hour}[w.IntN(3)], since: w.clock.Now(), reads: map[string]bool{},
		parked: map[stream]parkedItem{},
	}
	for _, topic := range w.topics {
		s.reads[topic] = w.IntN(3) > 0
	}
	w.readers = append(w.readers, s)
	w.logf("%+v is created", s)
}

// advance moves a reader to an event, to a segment boundary or to the end. It parks the streams of some events and
// completes others.
func (w *simulation) advance() {
	if len(w.readers) == 0 {
		w.subscribe()
	}
	s := w.readers[w.IntN(len(w.readers))]
	stats, err := w.s.SegmentStats()
	if err != nil {
		w.t.Fatal(err)
	}
	to, p := w.last, stats[w.IntN(len(stats))]
	switch w.IntN(4) {
	case 0:
		to = p.LastOffset
	case 1:
		to = p.FirstOffset
	case 2:
		to = w.Uint64N(w.last + 1)
	}
	for at := range s.parked {
		if w.IntN(4) == 0 {
			delete(s.parked, at)
		}
	}
	for _, f := range w.retained {
		if _, parked := s.parked[f.stream]; !parked && s.reads[f.topic] && f.offset > s.position && f.offset <= to && w.IntN(40) == 0 {
			s.parked[f.stream] = parkedItem{f, w.IntN(3) == 0}
		}
	}
	s.position = max(s.position, to)
	w.logf("%+v advances", s)
}
