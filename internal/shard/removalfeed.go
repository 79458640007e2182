package shard

import (
	"context"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
)

// End returns the position of the newest applied event, and the entry index of the newest applied removal record. Unless
// stale is set, they include everything that was acknowledged before the call.
func (s *Shard) End(ctx context.Context, stale bool) (end position.Position, removal uint64, err error) {
	if !stale {
		if err := s.barrierWithTimeout(ctx); err != nil {
			return end, 0, err
		}
	}
	last, _, _ := s.tail.end()
	return s.position(last), s.LastRemoval(), nil
}

// Grown returns a channel that is closed when the next event is applied.
func (s *Shard) Grown() <-chan struct{} {
	_, grown, _ := s.tail.end()
	return grown
}

// NextRemoval returns the events that were removed after the removal record at an entry index: those before r.Offset
// and those in r.Lists. Both may include events that were removed earlier. It returns the lists of at most one record,
// so the caller continues after upTo until that is LastRemoval.
func (s *store) NextRemoval(after uint64) (r event.Removal, upTo uint64, err error) {
	l := s.removed.load()
	if l.at <= after {
		return r, after, nil
	}
	upTo = l.at
	for _, ref := range l.ListRefs {
		if ref.Removal > after {
			upTo = min(upTo, ref.Removal)
		}
	}
	if r, err = s.removalAt(upTo); err != nil {
		return r, after, err
	}
	return event.Removal{Settings: r.Settings, Offset: l.Offset, Lists: r.Lists}, upTo, nil
}
