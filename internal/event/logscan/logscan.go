// Package logscan iterates over a read of the log. An [event.ReadSpec] selects the events, their order and the
// consistency:
//
//	for e, err := range logscan.Events(ctx, log.Read, spec) {
//		if err != nil {
//			return err
//		}
//		...
//	}
//
// Each loop opens its own reader, and closes it however the loop ends. An error is yielded once, unchanged, as the last
// element. A loop that runs to its end without one has therefore seen the whole read. [IfExists] accepts a missing
// topic, and [Resume] a trimmed position.
//
// Cancellation ends a scan after the current batch. A deadline is left to the reader, where it limits waiting and the
// evaluation of expressions, so a timeout against unavailable shards does not fail a long scan of a local replica. A
// caller with a time budget checks it between [Batches].
package logscan

import (
	"bytes"
	"context"
	"io"
	"iter"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// ReadFunc starts a read. It is usually the Read method of a shard or the router.
type ReadFunc func(context.Context, event.ReadSpec) (event.Reader, error)

// IfExists returns a ReadFunc for which a missing topic has no events. Once a read has started, errs.NotFound remains an
// error, because the rest of the events have not been seen.
func IfExists(read ReadFunc) ReadFunc {
	return func(ctx context.Context, spec event.ReadSpec) (event.Reader, error) {
		r, err := read(ctx, spec)
		if errs.CodeOf(err) == errs.NotFound {
			return emptyReader{}, nil
		}
		return r, err
	}
}

type emptyReader struct{}

func (emptyReader) Next(context.Context) (event.Batch, error) { return event.Batch{}, io.EOF }

func (emptyReader) Close() {}

// Event is a recorded event.
type Event struct {
	eventwire.View
	// Encoded is the gesta.v1.RecordedEvent into which the view points.
	Encoded []byte
}

// Clone returns a copy of e that may be retained.
func (e *Event) Clone() *Event {
	c := &Event{Encoded: bytes.Clone(e.Encoded)}
	_ = eventwire.ViewRecorded(c.Encoded, &c.View) // the same bytes were parsed for e
	return c
}

// Decode returns all fields of e. The result may be retained.
func (e *Event) Decode() (*eventwire.Recorded, error) {
	var r eventwire.Recorded
	if err := eventwire.DecodeRecorded(e.Encoded, &r); err != nil {
		return nil, err
	}
	return &r, nil
}

// Batches returns the batches of a read, including empty ones, which report progress. A batch is valid only during its
// iteration.
func Batches(ctx context.Context, read ReadFunc, spec event.ReadSpec) iter.Seq2[event.Batch, error] {
	return func(yield func(event.Batch, error) bool) {
		r, err := read(ctx, spec)
		if err != nil {
			yield(event.Batch{}, err)
			return
		}
		defer r.Close()
		for {
			b, err := r.Next(ctx)
			if err == io.EOF { // an error that wraps io.EOF is a failure, such as a short file
				return
			}
			if err != nil {
				yield(event.Batch{}, err)
				return
			}
			if !yield(b, nil) {
				return
			}
			if ctx.Err() == context.Canceled {
				yield(event.Batch{}, ctx.Err())
				return
			}
		}
	}
}

// Resume is like Batches, but restarts once at the oldest retained event if the read fails with errs.Trimmed. It suits
// forward reads of system topics, whose events retention copies forward or keeps for as long as they are needed.
func Resume(ctx context.Context, read ReadFunc, spec event.ReadSpec) iter.Seq2[event.Batch, error] {
	retained := spec
	retained.From = event.Point{Kind: event.Start}
	return func(yield func(event.Batch, error) bool) {
		trimmed := false
		for b, err := range Batches(ctx, read, spec) {
			trimmed = errs.CodeOf(err) == errs.Trimmed
			if !trimmed && !yield(b, err) {
				return
			}
		}
		if trimmed {
			Batches(ctx, read, retained)(yield)
		}
	}
}

// Events returns the events of a read. An event is valid only during its iteration.
func Events(ctx context.Context, read ReadFunc, spec event.ReadSpec) iter.Seq2[*Event, error] {
	return func(yield func(*Event, error) bool) {
		for b, err := range Batches(ctx, read, spec) {
			if err != nil {
				yield(nil, err)
				return
			}
			for e, err := range EventsOf(b) {
				if !yield(e, err) || err != nil {
					return
				}
			}
		}
	}
}

// EventsOf returns the events of a batch. An event is valid only during its iteration.
func EventsOf(b event.Batch) iter.Seq2[*Event, error] {
	return func(yield func(*Event, error) bool) {
		var e Event
		for _, encoded := range b.Events {
			e.Encoded = encoded
			if err := eventwire.ViewRecorded(encoded, &e.View); err != nil {
				yield(nil, err)
				return
			}
			if !yield(&e, nil) {
				return
			}
		}
	}
}

// First returns a copy of the first event of a read, or nil if there is none.
func First(ctx context.Context, read ReadFunc, spec event.ReadSpec) (*Event, error) {
	spec.Limit = 1
	for e, err := range Events(ctx, read, spec) {
		if err != nil {
			return nil, err
		}
		return e.Clone(), nil
	}
	return nil, nil
}

// Newest is like First, but reads backward from the end of the log.
func Newest(ctx context.Context, read ReadFunc, spec event.ReadSpec) (*Event, error) {
	spec.From = event.Point{Kind: event.End}
	spec.Backwards = true
	return First(ctx, read, spec)
}
