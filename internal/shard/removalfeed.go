package shard

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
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

// Locate returns the position of the last event that was recorded at or before a time. final is set if a later event has
// been applied, so that the position cannot change. Unless stale is set, it considers everything that was acknowledged
// before the call.
func (s *Shard) Locate(ctx context.Context, t time.Time, stale bool) (p position.Position, final bool, err error) {
	end, _, err := s.End(ctx, stale)
	if err != nil {
		return p, false, err
	}
	if err := s.acquire(); err != nil {
		return p, false, err
	}
	defer s.release()
	next, err := s.ix.AtTime(t.UnixNano() + 1)
	if err != nil {
		return p, false, s.reportCorruption(err)
	}
	return s.position(min(next-1, end.Offset)), next <= end.Offset, nil
}

// Grown returns a channel that is closed when the next event is applied.
func (s *Shard) Grown() <-chan struct{} {
	_, grown, _ := s.tail.end()
	return grown
}

// NextRemoval returns the events that were removed after the removal record at an entry index: those before r.Offset
// and those in r.Lists. Both may include events that were removed earlier. It returns the lists of at most one record,
// so the caller continues after upTo until that is LastRemoval. r.Topics covers all removals.
// r.ListRefs names the lists after upTo, which may hold events that were removed before it.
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
	r = event.Removal{Settings: r.Settings, Offset: l.Offset, Topics: l.Topics, Lists: r.Lists}
	for _, ref := range l.ListRefs {
		if ref.Removal > upTo {
			r.ListRefs = append(r.ListRefs, ref)
		}
	}
	return r, upTo, nil
}

// RemovedTopics returns the topics of the newest removal record, which the caller must not modify, and its Raft term. The
// term is 0 if there is no such record.
func (s *store) RemovedTopics() (topics []event.TopicRemoval, term uint64, err error) {
	if err := s.acquire(); err != nil {
		return nil, 0, err
	}
	defer s.release()
	l := s.removed.load()
	if l.at == 0 {
		return nil, 0, nil
	}
	term, err = s.disk.Log.Term(l.at)
	return l.Topics, term, err
}

// NewestRetained returns the offset of a topic's newest event up to an offset that has not been removed, or 0.
func (s *store) NewestRetained(topic []byte, upTo uint64) (uint64, error) {
	if err := s.acquire(); err != nil {
		return 0, err
	}
	defer s.release()
	removals := s.removed.load()
	it := s.ix.Topic(topic, upTo, true)
	defer it.Close()
	var postings [16]index.Posting
	for {
		n, err := it.Next(postings[:])
		if err != nil || n == 0 {
			return 0, s.reportCorruption(err)
		}
		for _, p := range postings[:n] {
			if !removals.isRemoved(p.Offset) {
				return p.Offset, nil
			}
		}
	}
}
