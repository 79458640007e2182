package subscription

import (
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
)

// Removes reports whether the event is a tombstone that deletes its stream's history. Such an event has no data, and is
// delivered regardless of the subscription's types, tags and filter.
func (e *Event) Removes() bool { return deletesHistory(&e.View) }

// deletesHistory reports whether an event is a tombstone that deletes its stream's history.
func deletesHistory(v *eventwire.View) bool {
	return string(v.Type) == event.Tombstone && event.RemovesHistory(v.Event)
}

// copyEvents copies the events that keep accepts out of the reader's buffer, which the reader reuses. A nil keep
// accepts all events. last is the offset of the last event in recorded, whether or not it was accepted.
func copyEvents(recorded [][]byte, keep func(*eventwire.View) bool) (events []Event, last uint64, err error) {
	if len(recorded) == 0 {
		return nil, 0, nil
	}
	var v eventwire.View
	if err := eventwire.ViewRecorded(recorded[len(recorded)-1], &v); err != nil {
		return nil, 0, err
	}
	last = v.Offset
	if keep != nil {
		if recorded, err = filterRecorded(recorded, keep); err != nil {
			return nil, 0, err
		}
	}
	size := 0
	for _, r := range recorded {
		size += len(r)
	}
	room, now := make([]byte, 0, size), time.Now()
	events = make([]Event, len(recorded))
	for i, r := range recorded {
		room = append(room, r...)
		e := &events[i]
		e.readAt = now
		e.Recorded = room[len(room)-len(r) : len(room) : len(room)]
		if err := eventwire.ViewRecorded(e.Recorded, &e.View); err != nil {
			return nil, 0, err
		}
	}
	return events, last, nil
}

// filterRecorded returns the encoded events that keep accepts.
func filterRecorded(recorded [][]byte, keep func(*eventwire.View) bool) (kept [][]byte, err error) {
	for _, r := range recorded {
		var v eventwire.View
		if err := eventwire.ViewRecorded(r, &v); err != nil {
			return nil, err
		}
		if keep(&v) {
			kept = append(kept, r)
		}
	}
	return kept, nil
}

// foldRecorded applies an event of a checkpoint stream to c.
func (c *Cursor) foldRecorded(recorded []byte) error {
	var r eventwire.Recorded
	if err := eventwire.DecodeRecorded(recorded, &r); err != nil {
		return err
	}
	return c.Fold(r.Data)
}
