package shard

import (
	"bytes"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
)

// Span is the range of revisions [First, End) of a stream.
type Span struct {
	Topic, Key []byte
	First, End uint64
	// ID, if not empty, restricts the span to events with this ID. An ID can occur more than once if it was reused
	// after the deduplication window.
	ID []byte
}

// Extent summarizes the events of a span: their number, the last one's revision, and the offsets and recorded times of
// the first and the last.
type Extent struct {
	Events, To              uint64
	FirstOffset, LastOffset uint64
	First, Last             time.Time
}

// SelectSpan adds a span's events to a selection until it has limit events. It includes removed events that may still
// be in the files. It returns the revision at which to resume, which is the span's end once all are selected.
func (s *Shard) SelectSpan(x *Selection, p Span, limit int) (next uint64, err error) {
	next = p.First
	err = s.eachInSpan(p, func(at index.Posting) bool {
		if x.Len() >= limit {
			return false
		}
		x.Add(s, p.Topic, at)
		next = at.Revision + 1
		return true
	})
	if err != nil || x.Len() >= limit {
		return next, err
	}
	return p.End, nil
}

// Extent returns the extent of a span's retained events. It returns errs.Trimmed if they leave the files during the call.
func (s *store) Extent(p Span) (Extent, error) { return s.extent(p, false) }

// StoredExtent is like Extent, but includes the removed events that are still in the files.
func (s *store) StoredExtent(p Span) (Extent, error) { return s.extent(p, true) }

func (s *store) extent(p Span, withRemoved bool) (e Extent, err error) {
	removals := s.removed.load()
	err = s.eachInSpan(p, func(at index.Posting) bool {
		if !withRemoved && removals.isRemoved(at.Offset) {
			return true
		}
		if e.Events++; e.Events == 1 {
			e.FirstOffset = at.Offset
		}
		e.LastOffset, e.To = at.Offset, at.Revision
		return true
	})
	if err != nil || e.Events == 0 {
		return e, err
	}
	if e.First, err = s.recordedAt(e.FirstOffset); err != nil {
		return e, err
	}
	e.Last, err = s.recordedAt(e.LastOffset)
	return e, err
}

// recordedAt returns the recorded time of the event at an offset.
func (s *store) recordedAt(offset uint64) (time.Time, error) {
	if err := s.acquire(); err != nil {
		return time.Time{}, err
	}
	defer s.release()
	v, err := s.resolver.view(offset)
	if isRemovedError(err) {
		return time.Time{}, errs.New(errs.Trimmed, "the event at offset %d has been deleted", offset)
	}
	return time.Unix(0, v.Recorded), s.reportCorruption(err)
}

// eachInSpan calls f with the postings of a span until f returns false.
func (s *store) eachInSpan(p Span, f func(index.Posting) bool) error {
	if err := s.acquire(); err != nil {
		return err
	}
	defer s.release()
	if len(p.ID) > 0 {
		return s.reportCorruption(s.eachWithID(p, f))
	}
	it := s.ix.Stream(p.Topic, p.Key, p.First, false)
	defer it.Close()
	var buf [256]index.Posting
	for {
		n, err := it.Next(buf[:])
		if err != nil || n == 0 {
			return s.reportCorruption(err)
		}
		for _, at := range buf[:n] {
			if at.Revision >= p.End || !f(at) {
				return nil
			}
		}
	}
}

// eachWithID is eachInSpan for a span that is restricted to one ID.
func (s *store) eachWithID(p Span, f func(index.Posting) bool) error {
	offsets, err := s.ix.FindIDs(p.Topic, p.Key, index.IDHash(p.Topic, p.Key, p.ID), nil)
	if err != nil {
		return err
	}
	slices.Sort(offsets)
	for _, offset := range offsets {
		var v eventwire.View
		loc, err := s.ix.Locate(offset)
		if err == nil {
			v, err = s.resolver.view(offset)
		}
		if isRemovedError(err) { // the file may have been rewritten meanwhile
			continue
		}
		if err != nil {
			return err
		}
		if v.Revision < p.First || v.Revision >= p.End || !bytes.Equal(v.ID, p.ID) || !bytes.Equal(v.Topic, p.Topic) || !bytes.Equal(v.Key, p.Key) {
			continue
		}
		if !f(index.Posting{Offset: offset, Revision: v.Revision, Loc: loc}) {
			return nil
		}
	}
	return nil
}

// NewestSnapshot returns a stream's newest snapshot of the given types and its revision, which is 0 if there is none. A
// nil state with a nonzero revision is a tombstone, which supersedes all earlier events.
func (s *store) NewestSnapshot(topic, key []byte, of event.SnapshotSelector) (revision uint64, state *event.State, err error) {
	if err := s.acquire(); err != nil {
		return 0, nil, err
	}
	defer s.release()
	h, err := s.removed.load().head(s.ix, topic, key)
	if err != nil {
		return 0, nil, s.reportCorruption(err)
	}
	l := loader{r: reader{s: s}, spec: event.LoadSpec{Topic: topic, Key: key, Accept: of}, upTo: h.Revision}
	err = l.findSnapshot()
	return l.Base, l.Snapshot, s.reportCorruption(err)
}
