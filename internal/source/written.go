package source

import (
	"context"
	"iter"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
)

// Written is what a shard's log has of a source's events, for sources that must end streams of which the other system says
// nothing more.
type Written interface {
	// End is an offset: what is in the log lies before it, and what is written later does not.
	End(ctx context.Context) (uint64, error)
	// Streams lists those of a topic whose keys begin with a prefix and whose newest event is the source's own and lies before an
	// offset, by key.
	Streams(ctx context.Context, topic, prefix string, before uint64) iter.Seq2[Stream, error]
}

// Stream is where a stream ends.
type Stream struct {
	Key string
	// Revision and Type are those of its newest event.
	Revision uint64
	Type     string
}

// heads is what a shard says of its streams.
type heads interface {
	Head(ctx context.Context, topic, key []byte) (event.Head, position.Position, error)
	Streams(topic, prefix, after []byte, hasAfter bool, limit int) (streams []event.StreamHead, more bool, err error)
	Load(ctx context.Context, spec event.LoadSpec) (event.Loaded, error)
}

// written is what a shard has of one source.
type written struct {
	heads
	source string
}

func (w written) End(ctx context.Context) (uint64, error) {
	_, at, err := w.Head(ctx, []byte(event.Cursors), nil)
	return at.Offset + 1, err
}

// listed is how many streams are listed at once.
const listed = 1000

func (w written) Streams(ctx context.Context, topic, prefix string, before uint64) iter.Seq2[Stream, error] {
	return func(yield func(Stream, error) bool) {
		_, _, err := w.Head(ctx, []byte(topic), []byte(prefix)) // so that all is counted which was acknowledged
		var after []byte
		for begun, more := false, err == nil; more; begun = true {
			found, rest, err := w.heads.Streams([]byte(topic), []byte(prefix), after, begun, listed)
			for i := 0; i < len(found) && err == nil; i++ {
				if found[i].Offset >= before {
					continue
				}
				s, own, failed := w.newest(ctx, topic, found[i])
				if err = failed; err == nil && own && !yield(s, nil) {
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

// newest looks at the event in which a stream ends, and whether the source has written it.
func (w written) newest(ctx context.Context, topic string, head event.StreamHead) (s Stream, own bool, err error) {
	l, err := w.Load(ctx, event.LoadSpec{Topic: []byte(topic), Key: head.Key, After: head.Revision - 1, AtMost: head.Revision, Bytes: 1})
	if err != nil || len(l.Events) == 0 {
		return s, false, err
	}
	var e eventwire.Recorded
	if err := eventwire.DecodeRecorded(l.Events[len(l.Events)-1], &e); err != nil {
		return s, false, err
	}
	return Stream{Key: string(head.Key), Revision: head.Revision, Type: e.Type}, e.Source == w.source, nil
}
