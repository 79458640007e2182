package feed

import (
	"context"
	"errors"

	"github.com/gesta-db/gesta/internal/event"
)

// maxBacklogBytes limits the lists of one Backlog.
const maxBacklogBytes = 8 << 20

// Backlog combines consecutive removal records.
type Backlog struct {
	// Before is the offset of the first retained event, or 0.
	Before uint64
	// Lists has the removed events of each affected segment.
	Lists map[uint64]*event.Offsets
	// UpTo is the last of the records.
	UpTo uint64
	// Required is the record that the reader must reach. Until then, it may lack events that were removed before UpTo,
	// because a replica skips the lists that a later record repeats.
	Required uint64
}

// IsComplete reports whether the reader has received all events that were removed up to UpTo.
func (b *Backlog) IsComplete() bool { return b.UpTo >= b.Required }

// Backlog returns the events that were removed after a removal record. Until the result is complete, the caller continues
// with its UpTo and Required.
func (f *Feed) Backlog(ctx context.Context, shard uint32, after, required uint64) (Backlog, error) {
	b := Backlog{UpTo: after, Required: required, Lists: map[uint64]*event.Offsets{}}
	for size := 0; !b.IsComplete() && size < maxBacklogBytes; {
		next, err := ask(ctx, f, methodRemovals, nextRemovals, request{Shard: shard, After: b.UpTo})
		if err != nil {
			return b, err
		}
		if next.UpTo == b.UpTo {
			return b, errors.New("the replica has not applied the newest removal yet")
		}
		r, err := event.DecodeRemoval(next.Record)
		if err != nil {
			return b, err
		}
		for _, list := range r.Lists {
			b.Lists[list.Segment] = &list.Offsets
			size += list.Offsets.Bytes()
		}
		b.Before = max(b.Before, r.Offset)
		b.UpTo = next.UpTo
		for _, later := range r.ListRefs { // the next request may reach a replica that lacks them
			b.Required = max(b.Required, later.Removal)
		}
	}
	return b, nil
}
