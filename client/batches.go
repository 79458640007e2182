package client

import (
	"io"
	"iter"
)

// Batch is a run of consecutive events and the position after them.
type Batch struct {
	// Events is empty if the server has examined only events that the filter excludes.
	Events []*Recorded
	// Position is the checkpoint to store after processing Events. A read from "pos:" + Position continues there.
	Position string
}

// Batches yields the remaining events in the batches in which they arrive, and then closes the reader. Unlike All, it
// reports progress while a filter matches nothing. It stops after yielding an error. With [ReadOptions.Reuse], the events
// of a batch are valid until the next batch.
func (r *Reader) Batches() iter.Seq2[Batch, error] {
	return func(yield func(Batch, error) bool) {
		defer r.Close()
		for {
			b, err := r.nextBatch()
			if err == io.EOF || !yield(b, err) || err != nil {
				return
			}
		}
	}
}

// nextBatch returns the rest of the current frame, or the next frame that has events or a new position.
func (r *Reader) nextBatch() (Batch, error) {
	before := r.Position()
	for r.err == nil {
		switch {
		case r.closed.Load():
			r.fail(errReaderClosed)
		case r.unread:
			var b Batch
			for e := r.decode(false); e != nil; e = r.decode(false) {
				b.Events = append(b.Events, e)
			}
			if b.Position = r.Position(); r.err == nil && (len(b.Events) > 0 || b.Position != before) {
				return b, nil
			}
		default:
			if err := r.fill(); err != nil {
				r.fail(err)
			}
		}
	}
	return Batch{}, r.err
}
