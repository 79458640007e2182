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
	// Complete is set if the backlog ends with the replica's newest list. Otherwise it may lack events that were removed
	// before UpTo, because a replica skips the lists that a later record repeats.
	Complete bool
}

// Backlog returns the events that were removed after a removal record. It is not complete before it has reached the record
// atLeast. The caller continues after UpTo until it is.
func (f *Feed) Backlog(ctx context.Context, shard uint32, after, atLeast uint64) (Backlog, error) {
	b := Backlog{UpTo: after, Lists: map[uint64]*event.Offsets{}}
	for size := 0; !b.Complete && size < maxBacklogBytes; {
		r, upTo, err := f.Removals(ctx, shard, b.UpTo)
		if err != nil {
			return b, err
		}
		if upTo == b.UpTo {
			return b, errors.New("the replica has not applied the newest removal yet")
		}
		for _, list := range r.Lists {
			b.Lists[list.Segment] = &list.Offsets
			size += list.Offsets.Bytes()
		}
		b.Before = max(b.Before, r.Offset)
		b.UpTo = upTo
		b.Complete = upTo >= atLeast && len(r.ListRefs) == 0
	}
	return b, nil
}
