package source

import (
	"context"
	"iter"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
)

// StreamLister lists the streams that a source has written on a shard. Connectors use it to delete the streams of rows
// that no longer exist upstream.
type StreamLister interface {
	// End returns an offset that is greater than that of every committed event and not greater than that of any future
	// event.
	End(ctx context.Context) (uint64, error)
	// Streams iterates in key order over the streams of a topic that have the given key prefix and whose latest event
	// was written by the source before the given offset.
	Streams(ctx context.Context, topic, prefix string, before uint64) iter.Seq2[Stream, error]
	// ForeignStreams is like Streams, for the streams whose latest event the source did not write.
	ForeignStreams(ctx context.Context, topic, prefix string, before uint64) iter.Seq2[Stream, error]
}

// Stream describes the head of a stream.
type Stream struct {
	Key string
	// Revision and Type describe the stream's latest event.
	Revision uint64
	Type     string
}

// StreamLoader reads single streams of a shard.
type StreamLoader interface {
	Head(ctx context.Context, topic, key []byte) (event.Head, position.Position, error)
	Load(ctx context.Context, spec event.LoadSpec) (event.LoadResult, error)
}

// streamReader reads and lists the streams of a shard.
type streamReader interface {
	StreamLoader
	Streams(topic, prefix, after []byte, hasAfter bool, limit int) (streams []event.StreamHead, more bool, err error)
}

// streamLister implements StreamLister for one source.
type streamLister struct {
	streamReader
	source string
}

// End implements StreamLister.
func (w streamLister) End(ctx context.Context) (uint64, error) {
	_, at, err := w.Head(ctx, []byte(event.Cursors), nil)
	return at.Offset + 1, err
}

// listPageSize is the number of streams listed per call.
const listPageSize = 1000

// Streams implements StreamLister.
func (w streamLister) Streams(ctx context.Context, topic, prefix string, before uint64) iter.Seq2[Stream, error] {
	return w.list(ctx, topic, prefix, before, true)
}

// ForeignStreams implements StreamLister.
func (w streamLister) ForeignStreams(ctx context.Context, topic, prefix string, before uint64) iter.Seq2[Stream, error] {
	return w.list(ctx, topic, prefix, before, false)
}

func (w streamLister) list(ctx context.Context, topic, prefix string, before uint64, wantOwn bool) iter.Seq2[Stream, error] {
	return func(yield func(Stream, error) bool) {
		// Head serves as a read barrier, so that all acknowledged writes are visible.
		_, _, err := w.Head(ctx, []byte(topic), []byte(prefix))
		var after []byte
		for begun, more := false, err == nil; more; begun = true {
			found, rest, err := w.streamReader.Streams([]byte(topic), []byte(prefix), after, begun, listPageSize)
			for i := 0; i < len(found) && err == nil; i++ {
				if found[i].Offset >= before {
					continue
				}
				s, own, failed := w.latestEvent(ctx, topic, found[i])
				if err = failed; err == nil && own == wantOwn && !yield(s, nil) {
					return
				}
			}
			if err != nil {
				yield(Stream{}, err)
				return
			}
			if more = rest && len(found) > 0; more {
				after = found[len(found)-1].Key
			}
		}
		if err != nil {
			yield(Stream{}, err)
		}
	}
}

// latestEvent describes the latest event of a stream and reports whether this source wrote it.
func (w streamLister) latestEvent(ctx context.Context, topic string, head event.StreamHead) (s Stream, own bool, err error) {
	l, err := w.Load(ctx, event.LoadSpec{Topic: []byte(topic), Key: head.Key, After: head.Revision - 1, MaxRevision: head.Revision, MaxBytes: 1})
	if err != nil || len(l.Events) == 0 {
		return s, false, err
	}
	var e eventwire.Recorded
	if err := eventwire.DecodeRecorded(l.Events[len(l.Events)-1], &e); err != nil {
		return s, false, err
	}
	return Stream{Key: string(head.Key), Revision: head.Revision, Type: e.Type}, e.Source == w.source, nil
}
