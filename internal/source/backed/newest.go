package backed

import (
	"context"
	"math"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// streamReader reads a shard's streams.
type streamReader interface {
	Load(ctx context.Context, spec event.LoadSpec) (event.LoadResult, error)
	Streams(topic, prefix, after []byte, hasAfter bool, limit int) (streams []event.StreamHead, more bool, err error)
}

// loadNewest returns a stream's newest event as an encoded RecordedEvent, or nil if it has none.
func loadNewest(ctx context.Context, log streamReader, topic, key []byte) ([]byte, error) {
	spec := event.LoadSpec{Topic: topic, Key: key, After: math.MaxInt64, MaxBytes: 1}
	l, err := log.Load(ctx, spec)
	if err != nil || l.Head.Revision == 0 {
		return nil, err
	}
	spec.After = l.Head.Revision - 1
	if l, err = log.Load(ctx, spec); err != nil || len(l.Events) == 0 {
		return nil, err
	}
	return l.Events[0], nil
}

// newestEvents returns the function for Target.Newest.
func newestEvents(ctx context.Context, log Log, topic string) func([]byte) (eventwire.Event, error) {
	reader, is := log.(streamReader)
	if !is {
		return nil
	}
	return func(key []byte) (eventwire.Event, error) {
		var e eventwire.Recorded
		encoded, err := loadNewest(ctx, reader, []byte(topic), key)
		switch {
		case errs.CodeOf(err) == errs.Trimmed: // the event has been deleted
			err = nil
		case encoded != nil:
			err = eventwire.DecodeRecorded(encoded, &e)
		}
		return e.Event, err
	}
}
