package shard

import (
	"bytes"
	"sort"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
)

// seek finds the offset at which a read starts.
func (r *reader) seek() error {
	if err := r.resolve(); err != nil {
		return err
	}
	if l := r.s.removed.load(); !r.spec.Backwards {
		if first := l.firstRetained(&r.spec); r.next < first && r.spec.From.Kind != event.AtPosition {
			r.startTrimmed = l.missedUpTo(&r.spec, r.next) > 0
			if r.next = first; first > l.Offset {
				r.revision = 0 // the index may still list the stream's expired events
			}
		}
		if err := r.checkTrimmed(); err != nil {
			return err
		}
	}
	if r.spec.Backwards && r.next <= 1 {
		r.done = true
	}
	if r.spec.Backwards && r.spec.ReportEnd {
		start := r.s.position(r.next - 1)
		r.start = &start
	}
	r.reported = r.next
	return nil
}

// checkTrimmed skips the part of the log that retention has deleted, if it held no events that this read needs.
// Otherwise it fails the read, so that no event is skipped silently.
func (r *reader) checkTrimmed() error {
	l := r.s.removed.load()
	if r.spec.Backwards {
		return nil
	}
	if err := r.checkMissed(l); err != nil {
		return err
	}
	if first := l.firstRetained(&r.spec); r.next < first {
		r.dropPostings()
		r.next = first
	}
	r.checked = l.at
	return nil
}

// checkMissed returns errs.Trimmed if retention has deleted events that a forward read needs and has not reached.
func (r *reader) checkMissed(l *removalView) error {
	if r.spec.Backwards || l.at == r.checked {
		return nil
	}
	upTo := l.missedUpTo(&r.spec, r.next)
	if upTo == 0 {
		return nil
	}
	first := event.Point{Kind: event.AtPosition, Position: r.s.position(upTo)}
	e := errs.New(errs.Trimmed, "unread events after offset %d have been deleted; the oldest retained event is at offset %d. Resume from there (%s) or from start", r.next-1, upTo+1, first).
		With("field", "from").With("first_offset", strconv.FormatUint(upTo+1, 10)).With("first_kept", first.String())
	if number := newestExpiry(l.Topics); number > 0 {
		e = e.With(event.ExpiryDetail, strconv.FormatUint(number, 10))
	}
	return e
}

// resolve sets the reader's position from the read's starting point, without regard to trimming.
func (r *reader) resolve() error {
	p := r.spec.From
	switch p.Kind {
	case event.Start:
		r.next, r.revision = 1, 1
	case event.End:
		r.next = r.end + 1
	case event.Number:
		return r.fromNumber(p.Number)
	case event.AtPosition:
		return r.fromPosition(p)
	case event.AtID:
		return r.fromID(p.ID)
	case event.AtTime:
		return r.fromTime(p.Time)
	case event.Ago:
		return r.fromTime(r.s.o.Clock.Now().Add(-p.Ago))
	}
	return nil
}

// startAt sets the first event to read, in either direction.
func (r *reader) startAt(offset uint64) {
	if r.next = offset; r.spec.Backwards {
		r.next++
	}
}

// fromNumber starts a stream read at revision n, or a read of the whole shard at offset n.
func (r *reader) fromNumber(n uint64) error {
	switch {
	case r.spec.Scope == event.ScopeTopic:
		return errs.New(errs.Invalid, "cannot start a topic read at a revision; use start, end, a position or a time").With("field", "from")
	case n == 0 && r.spec.Backwards:
		r.next = 1 // nothing precedes the first event; backward paging by number ends here
		return nil
	case r.spec.Scope == event.ScopeAll:
		r.startAt(min(max(n, 1), r.end+1))
		if r.spec.Backwards {
			r.next = min(r.next, r.end+1)
		}
		return nil
	}
	n = max(n, 1)
	p, ok, err := r.s.postingAt(r.spec.Topic, r.spec.Key, n)
	switch {
	case err != nil:
		return err
	case ok && p.Revision > n && r.spec.Backwards:
		r.next = p.Offset // the stream starts at a later revision
		return nil
	case ok:
		r.startAt(p.Offset)
		r.revision = n
	default:
		r.next = r.end + 1
	}
	if !r.spec.Backwards {
		r.minRevision = n
	}
	return nil
}

// fromPosition starts the read after a position that an earlier read or append returned. It fails if the position is
// not in this log.
func (r *reader) fromPosition(p event.Point) error {
	here := r.s.position(r.end)
	at := p.Position
	if at.Shard != here.Shard || !r.s.o.Lineage.contains(r.s.status.Load().originalHistory, at) {
		e := errs.New(errs.Invalid, "position belongs to another cluster, or to a history that diverged in a recovery or restore; read from start or from a time").With("field", "from")
		if kept, ok := r.s.o.Lineage.forkOffset(at.History); ok {
			e = e.With("kept_offset", strconv.FormatUint(kept, 10))
		}
		return e
	}
	if at.Offset > r.end {
		return errs.New(errs.Invalid, "position is beyond the end of the shard (its last offset is %d); read from start or from a time", r.end).
			With("field", "from").With("kept_offset", strconv.FormatUint(r.end, 10))
	}
	r.next = at.Offset + 1
	return nil
}

// fromTime starts the read at the first event recorded at or after t, or at or before t for a backward read.
func (r *reader) fromTime(t time.Time) error {
	nanos := t.UnixNano()
	if r.spec.Backwards {
		// Start at the newest event recorded at or before that time.
		nanos++
	}
	offset, err := r.s.ix.AtTime(nanos)
	if err != nil {
		return err
	}
	r.next = offset
	return nil
}

// fromID starts a stream read at the event with the given ID.
func (r *reader) fromID(id []byte) error {
	if r.spec.Scope != event.ScopeStream {
		return errs.New(errs.Invalid, "event IDs are unique only within a stream; specify the stream's key, or use another starting point").With("field", "from")
	}
	offsets, err := r.s.ix.FindIDs(r.spec.Topic, r.spec.Key, index.IDHash(r.spec.Topic, r.spec.Key, id), nil)
	if err != nil {
		return err
	}
	for _, offset := range offsets {
		v, err := r.s.resolver.view(offset)
		if isRemovedError(err) || r.s.removed.load().isRemoved(offset) {
			continue
		}
		if err != nil {
			return err
		}
		if bytes.Equal(v.Topic, r.spec.Topic) && bytes.Equal(v.Key, r.spec.Key) && bytes.Equal(v.ID, id) {
			r.startAt(offset)
			r.revision = v.Revision
			return nil
		}
	}
	return errs.New(errs.NotFound, "stream %s/%s has no event with ID %q", r.spec.Topic, r.spec.Key, id)
}

// postingAt returns the posting of a stream's first event at or after a revision.
func (s *store) postingAt(topic, key []byte, revision uint64) (index.Posting, bool, error) {
	it := s.ix.Stream(topic, key, revision, false)
	defer it.Close()
	var one [1]index.Posting
	n, err := it.Next(one[:])
	return one[0], n == 1, err
}

// revisionAt returns the first revision of a stream at or after an offset, or the newest revision plus one if there is
// none.
func (s *store) revisionAt(topic, key []byte, offset uint64) (uint64, error) {
	h, err := s.removed.load().head(s.ix, topic, key)
	if err != nil {
		return 0, err
	}
	var failed error
	isAtOrAfter := func(i int) bool {
		p, ok, err := s.postingAt(topic, key, uint64(i)+1)
		if err != nil {
			failed = err
		}
		return !ok || p.Offset >= offset
	}
	// Most reads start beyond either end of the stream, and need no search.
	n := int(h.Revision)
	switch {
	case n == 0 || isAtOrAfter(0):
		n = 0
	case isAtOrAfter(n - 1):
		n = sort.Search(n-1, isAtOrAfter)
	}
	return uint64(n) + 1, failed
}
