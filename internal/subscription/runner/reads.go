package runner

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/subscription"
)

// firstEvent returns the first event of a read. Its offset and revision are 0 if there is none.
func firstEvent(ctx context.Context, log Log, spec event.ReadSpec) (subscription.Event, error) {
	e, err := logscan.First(ctx, log.Read, spec)
	if err != nil || e == nil {
		return subscription.Event{}, err
	}
	return subscription.Event{Recorded: e.Encoded, View: e.View, ReadAt: time.Now()}, nil
}

// firstLocalOffset returns the offset of a read's first event, or 0 if there is none. The result may be stale.
func firstLocalOffset(ctx context.Context, log Log, spec event.ReadSpec) (uint64, error) {
	spec.Stale = true
	first, err := firstEvent(ctx, log, spec)
	return first.View.Offset, err
}

// streamFrom returns a read of a stream that starts at a revision. Its result may be stale.
func streamFrom(topic, key []byte, revision uint64) event.ReadSpec {
	return event.ReadSpec{Scope: event.ScopeStream, Topic: topic, Key: key, From: event.Point{Kind: event.Number, Number: revision}, Stale: true}
}

// copyEvents copies the events that keep accepts out of the reader's buffer, which the reader reuses. A nil keep
// accepts all events.
func copyEvents(recorded [][]byte, keep func(*eventwire.View) bool) ([]subscription.Event, error) {
	kept, size := make([][]byte, 0, len(recorded)), 0
	var v eventwire.View
	for _, r := range recorded {
		if keep != nil {
			if err := eventwire.ViewRecorded(r, &v); err != nil {
				return nil, err
			}
		}
		if keep == nil || keep(&v) {
			kept, size = append(kept, r), size+len(r)
		}
	}
	events, room, now := make([]subscription.Event, len(kept)), make([]byte, 0, size), time.Now()
	for i, r := range kept {
		room = append(room, r...)
		e := &events[i]
		e.ReadAt, e.Recorded = now, room[len(room)-len(r):len(room):len(room)]
		if err := eventwire.ViewRecorded(e.Recorded, &e.View); err != nil {
			return nil, err
		}
	}
	return events, nil
}
