package shard

import (
	"bytes"
	"slices"
	"sync/atomic"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/seglog"
)

// resolver performs the lookups that validation needs but must not do itself, because they may read the disk. It runs
// outside the core, concurrently with it.
type resolver struct {
	log        *seglog.Log
	ix         *index.Index
	tail       *tailCache
	tombstones *tombstoneCache
	removed    *removalState
	claims     claimCache
	recentFrom *atomic.Uint64 // see Core.recentFrom
	check      func(c *event.Commit, minSchemas uint64) (event.SchemaCheck, error)
	aliases    func(topic []byte, types [][]byte) [][]byte
}

// newResolver returns a resolver that shares a core's log, index and caches.
func newResolver(c *Core) *resolver {
	return &resolver{
		log: c.log, ix: c.ix, tail: c.tail, tombstones: &c.tombstones, removed: c.removed, recentFrom: &c.recentFrom,
		check: c.cfg.CheckSchemas, aliases: c.cfg.TypeAliases,
	}
}

// resolve looks up a task's stream heads and any earlier uses of its IDs, checks its schemas, searches for events that
// fail its conditions, and stores the results in the task. Calling it again continues the searches, and repeats the rest.
func (r *resolver) resolve(t *task) error {
	if err := r.checkSchemas(t); err != nil {
		return err
	}
	if err := r.searchConditions(t); err != nil {
		return err
	}
	if err := r.resolveClaims(t); err != nil {
		return err
	}
	t.generation = r.ix.Generation()
	t.checked, t.found, t.prior = t.checked[:0], t.found[:0], nil
	if t.ids == nil {
		hashIDs(t)
	}
	commit := t.call.Commit
	t.sealedOnly = !commit.AlreadyStored && !r.ix.HasActiveID(t.ids)
	t.heads = slices.Grow(t.head1[:0], commit.NumChecked())
	n := 0
	for i := range commit.NumChecked() {
		s := commit.Checked(i)
		h, err := r.head(t, i)
		if err != nil {
			return err
		}
		t.heads = append(t.heads, h)
		if commit.AlreadyStored || len(s.Events) == 0 {
			continue
		}
		for j := range s.Events {
			if err := r.findID(t, s, n, j); err != nil {
				return err
			}
			n++
		}
		if k := s.Expect.Kind; k == event.Exact || k == event.None {
			if err := r.findExpected(t, s, n-len(s.Events), h.Revision); err != nil {
				return err
			}
		}
	}
	if t.command {
		if err := r.findCommand(t); err != nil {
			return err
		}
	}
	if commit.Transaction != nil {
		if err := r.findTransaction(t); err != nil {
			return err
		}
	}
	return r.resolveTombstones(t)
}

// head returns the newest applied event of a task's i-th stream. If that event is in memory, sealed segments need not
// be searched: either it is still there at validation, or the generation has changed.
func (r *resolver) head(t *task, i int) (index.Head, error) {
	s := t.call.Commit.Checked(i)
	if h, ok := r.ix.ActiveHead(s.Topic, s.Key); ok {
		return h, nil
	}
	h, _, err := r.ix.SealedHead(s.Topic, s.Key)
	if err != nil || len(s.ExpectedID) == 0 {
		return h, err
	}
	var buf [4]uint64
	ids, err := r.ix.SealedIDs(t.bases[i].id, buf[:0])
	t.bases[i].sealed = slices.Contains(ids, h.Offset)
	return h, err
}

// candidates appends to buf the offsets of the events whose ID has the given hash. Hashes can collide, so the caller
// must compare each ID in full. sealedOnly skips the active tables.
func (r *resolver) candidates(hash uint64, sealedOnly bool, buf []uint64) ([]uint64, error) {
	offsets, err := r.ix.SealedIDs(hash, buf)
	if err != nil || sealedOnly {
		return offsets, err
	}
	return r.ix.ActiveIDs(hash, offsets), nil
}

// findID adds to t.found the stored events that have the same ID as event j of stream s. n is that event's index among
// all events of the task.
func (r *resolver) findID(t *task, s *event.Append, n, j int) error {
	var buf [4]uint64
	offsets, err := r.candidates(t.ids[n], t.sealedOnly, buf[:0])
	if err != nil {
		return err
	}
	for _, offset := range offsets {
		v, err := r.view(offset)
		if isRemovedError(err) {
			continue
		}
		if err != nil {
			return err
		}
		t.checked = append(t.checked, offset)
		if r.removed.load().isDropped(v.Topic, offset) {
			continue
		}
		if e := &s.Events[j]; isIn(s, v.Topic, v.Key) && bytes.Equal(v.ID, e.ID) && event.SameSource(v.Event, e.Bytes) {
			t.found = append(t.found, idMatch{event: n, offset: offset, revision: v.Revision, time: v.Recorded, same: event.SameContent(v.Event, e.Bytes)})
		}
	}
	return nil
}

// findExpected recognizes the retry of an append that expects an exact revision or an empty stream, even outside the
// deduplication window. If the stored events after the expected revision equal those of s, it adds them to t.found.
// first is the index of s's first event in the task, and newest is the stream's revision.
func (r *resolver) findExpected(t *task, s *event.Append, first int, newest uint64) error {
	after := s.Expect.Revision
	if s.Expect.Kind == event.None {
		after = 0
	}
	if n := uint64(len(s.Events)); newest < n || newest-n < after {
		return nil
	}
	it := r.ix.Stream(s.Topic, s.Key, after+1, false)
	defer it.Close()
	var at [16]index.Posting
	var all []idMatch
	for len(all) < len(s.Events) {
		n, err := it.Next(at[:min(len(at), len(s.Events)-len(all))])
		if err != nil {
			return err
		}
		if n == 0 {
			return nil
		}
		for _, p := range at[:n] {
			v, err := r.view(p.Offset)
			if isRemovedError(err) || r.removed.load().isDropped(s.Topic, p.Offset) {
				return nil
			}
			if err != nil {
				return err
			}
			e := &s.Events[len(all)]
			if len(all) == 0 && !startsAt(s, after, v.Revision) || len(all) > 0 && v.Revision != all[len(all)-1].revision+1 || !event.SameContent(v.Event, e.Bytes) {
				return nil
			}
			all = append(all, idMatch{event: first + len(all), offset: p.Offset, revision: v.Revision, time: v.Recorded, same: true, expected: true})
		}
	}
	t.found = append(t.found, all...)
	return nil
}

// startsAt reports whether an append could have written its first event at revision: directly after the expected
// revision or, if it expects no events, at the revision at which the stream was to start.
func startsAt(s *event.Append, expected, revision uint64) bool {
	if expected > 0 {
		return revision == expected+1
	}
	return s.FirstRevision == 0 || s.FirstRevision == revision
}

// isRemovedError reports whether a lookup failed because the event was removed.
func isRemovedError(err error) bool {
	code := errs.CodeOf(err)
	return err != nil && (code == errs.NotFound || code == errs.Trimmed)
}

// view reads the event at an offset. It returns errs.NotFound or errs.Trimmed for a removed event.
func (r *resolver) view(offset uint64) (eventwire.View, error) {
	var v eventwire.View
	loc, err := r.ix.Locate(offset)
	if err != nil {
		return v, err
	}
	if data, ok := r.tail.entry(loc.Entry); ok {
		return v, eventwire.ViewRecorded(recordAt(data, loc), &v)
	}
	_, payload, err := r.log.ReadRecord(loc.Entry, loc.Off, loc.Size, nil)
	if err != nil {
		return v, err
	}
	return v, eventwire.ViewRecorded(payload, &v)
}

// recordAt returns the payload of the record at loc within an entry's data.
func recordAt(data []byte, loc index.Loc) []byte {
	start := loc.Off + seglog.RecordHeader
	return data[start : start+loc.Size : start+loc.Size]
}
