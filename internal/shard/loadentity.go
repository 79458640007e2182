package shard

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strconv"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/seglog"
)

// Command returns the newest outcome of a command ID in a stream, and the digest of that request. ok is false if the ID
// does not occur within the deduplication window. It sees only applied entries, so it does not find a command in
// flight. It reads only memory unless an ID with the same hash exists. A transaction's ID has the topic
// event.TransactionScope and no key.
func (s *store) Command(topic, key, id []byte) (o event.Outcome, digest [32]byte, ok bool, err error) {
	if err := s.acquire(); err != nil {
		return o, digest, false, err
	}
	defer s.release()
	var buf [4]uint64
	if offsets, err := s.resolver.candidates(index.CommandHash(topic, key, id), false, buf[:0]); err != nil || len(offsets) == 0 {
		return o, digest, false, s.reportCorruption(err) // the common case
	}
	return s.findCommand(topic, key, id)
}

// findCommand is the slow path of Command. It reads the log, because the index contains the hash of the ID.
func (s *store) findCommand(topic, key, id []byte) (o event.Outcome, digest [32]byte, ok bool, err error) {
	t := task{call: &event.Call{Commit: &event.Commit{CommandID: id, Streams: []event.Append{{Topic: topic, Key: key}}, Request: &digest}}}
	find := s.resolver.findCommand
	if string(topic) == event.TransactionScope {
		t.call.Commit.Transaction, find = &event.Transaction{}, s.resolver.findTransaction
	}
	hashIDs(&t)
	if err := find(&t); err != nil || t.prior == nil {
		return o, digest, false, s.reportCorruption(err)
	}
	last, _, _ := s.tail.end()
	w := s.DedupWindow()
	if last-t.prior.Position.Offset >= w.IDWindowEvents || s.o.Clock.Now().UnixNano()-t.priorTime >= int64(w.IDWindow) {
		return o, digest, false, nil
	}
	o = *t.prior
	o.Position, o.Duplicate = s.position(o.Position.Offset), true
	return o, t.priorDigest, true, nil
}

// HasCommand reports whether a stream contains the result of a command ID, regardless of the deduplication window. The
// command may have been part of a transaction.
func (s *store) HasCommand(topic, key, id []byte) (bool, error) {
	if err := s.acquire(); err != nil {
		return false, err
	}
	defer s.release()
	offsets, err := s.ix.FindIDs(topic, key, index.CommandHash(topic, key, id), nil)
	for i := 0; err == nil && i < len(offsets); i++ {
		var found *storedCommand
		if found, err = s.resolver.command(offsets[i]); found != nil && bytes.Equal(found.ID, id) {
			return true, nil
		}
	}
	if end := bytes.LastIndexByte(id, '/'); err == nil && end > 0 {
		found, err := s.resolver.hasTransaction(topic, key, id[:end])
		return found, s.reportCorruption(err)
	}
	return false, s.reportCorruption(err)
}

// Revision returns a stream's newest revision that is applied on this replica.
func (s *store) Revision(topic, key []byte) (uint64, error) {
	if err := s.acquire(); err != nil {
		return 0, err
	}
	defer s.release()
	h, err := s.removed.load().head(s.ix, topic, key)
	return h.Revision, s.reportCorruption(err)
}

// Lookup fills in each lookup with its stream's newest revision and the outcomes of its command IDs. It is
// linearizable, and uses a single read barrier for all of them.
func (s *Shard) Lookup(ctx context.Context, lookups []*event.Lookup) error {
	if err := s.Barrier(ctx); err != nil {
		return err
	}
	for _, l := range lookups {
		if err := s.lookup(l); err != nil {
			return err
		}
	}
	return nil
}

// lookup fills in l with its stream's newest revision, and with the outcomes of those of its command IDs that are in
// the deduplication window.
func (s *store) lookup(l *event.Lookup) (err error) {
	if l.Head, err = s.Revision(l.Topic, l.Key); err != nil {
		return err
	}
	for i, id := range l.IDs {
		if id == "" {
			continue
		}
		o, digest, ok, err := s.Command(l.Topic, l.Key, []byte(id))
		if err != nil {
			return err
		}
		if ok {
			l.Results = append(l.Results, event.CommandResult{Index: i, Outcome: o, Digest: digest})
		}
	}
	return nil
}

// Load reads the snapshot and events that make up an entity's state, as applied on this replica. ctx limits the wait
// for a barrier.
func (s *Shard) Load(ctx context.Context, spec event.LoadSpec) (event.LoadResult, error) {
	if spec.Barrier {
		if err := s.Barrier(ctx); err != nil {
			return event.LoadResult{}, err
		}
	}
	if err := s.acquire(); err != nil {
		return event.LoadResult{}, err
	}
	defer s.release()
	if spec.SnapshotOnly {
		l, err := s.loadSnapshotOnly(&spec)
		return l, s.reportCorruption(err)
	}
	for {
		l, known := loader{r: reader{s: &s.store}, spec: spec}, s.removed.load().at
		err := l.load()
		if errs.CodeOf(err) == errs.Trimmed && s.removed.load().at != known {
			continue // a concurrent removal invalidated the load
		}
		if err != nil {
			return event.LoadResult{}, s.reportCorruption(err)
		}
		return l.LoadResult, nil
	}
}

// loadSnapshotOnly returns the snapshot stored at exactly one revision. Usually there is none, which costs one index
// lookup.
func (s *store) loadSnapshotOnly(spec *event.LoadSpec) (event.LoadResult, error) {
	revision, loc, ok, err := s.ix.State(spec.Topic, spec.Key, spec.MaxRevision)
	if err != nil || !ok || revision != spec.MaxRevision {
		return event.LoadResult{}, err
	}
	l := loader{r: reader{s: s}, spec: *spec}
	c, err := l.state(revision, loc)
	if err != nil || c.Type == event.Tombstone {
		return event.LoadResult{}, err
	}
	c.Data = bytes.Clone(c.Data)
	return event.LoadResult{Base: revision, Snapshot: &c.State}, nil
}

// loader reads the data from which an entity's state is rebuilt: the newest usable snapshot, whose revision is called
// the base, and the events after it.
type loader struct {
	event.LoadResult
	r    reader // reads records from memory or disk
	spec event.LoadSpec
	upTo uint64 // the last revision to load
}

// load fills in l.LoadResult as specified by l.spec.
func (l *loader) load() error {
	h, err := l.r.s.removed.load().head(l.r.s.ix, l.spec.Topic, l.spec.Key)
	if err != nil {
		return err
	}
	l.Head, l.upTo, l.Base = event.Head(h), h.Revision, l.spec.After
	if l.spec.MaxRevision > 0 {
		l.upTo = min(l.upTo, l.spec.MaxRevision)
	}
	if l.spec.After == 0 {
		err = l.findSnapshot()
	} else {
		err = l.checkCachedPast()
	}
	if err != nil {
		return err
	}
	l.Revision = l.Base
	if l.Revision >= l.upTo {
		return l.finishAtBase()
	}
	return l.events()
}

// checkCachedPast fails a load that continues from the caller's copy of a past state, if the log can no longer produce
// that state. The copy may contain the data of an erased event.
func (l *loader) checkCachedPast() error {
	s, spec := l.r.s, &l.spec
	loadsPastState := spec.Accept.Type != "" && spec.After <= l.upTo && l.upTo < l.Head.Revision
	if !loadsPastState || s.removed.load().forTopic(spec.Topic).Offset == 0 {
		return nil
	}
	// An entity's event can be erased only once a snapshot covers it.
	newest, _, ok, err := s.ix.State(spec.Topic, spec.Key, l.Head.Revision)
	if err != nil || !ok || newest <= l.upTo {
		return err
	}
	base, _, ok, err := s.ix.State(spec.Topic, spec.Key, l.upTo)
	if err != nil {
		return err
	}
	if !ok {
		base = 1
	}
	return l.checkRetained(base, spec.After)
}

// checkRetained fails if an event from revision first to last was removed. The stream may start after first.
func (l *loader) checkRetained(first, last uint64) error {
	it := l.r.s.ix.Stream(l.spec.Topic, l.spec.Key, last, true)
	defer it.Close()
	var at [64]index.Posting
	oldest := index.Posting{Revision: last + 1} // the events from this one to last are retained
	for contiguous := true; contiguous; {
		if oldest.Revision <= first {
			return nil
		}
		n, err := it.Next(at[:min(uint64(len(at)), oldest.Revision-first)])
		if err != nil {
			return err
		}
		want := oldest.Revision - uint64(n)
		for _, p := range l.retained(at[:n]) {
			if p.Revision == oldest.Revision-1 {
				oldest = p
			}
		}
		contiguous = n > 0 && oldest.Revision == want
	}
	if oldest.Revision <= last {
		if begins, err := l.isStreamStart(oldest); begins || err != nil {
			return err
		}
	}
	return l.errTrimmed(oldest.Revision)
}

// finishAtBase completes a load that has no events after its snapshot or starting revision. It sets the position, and
// fails if the event at that revision was removed.
func (l *loader) finishAtBase() error {
	if l.Revision == 0 {
		return nil
	}
	p, ok, err := l.r.s.postingAt(l.spec.Topic, l.spec.Key, l.Revision)
	if !ok || err != nil {
		return err
	}
	if p.Revision > l.Revision || l.r.s.removed.load().isRemoved(p.Offset) {
		return l.errTrimmed(max(p.Revision, l.Revision+1))
	}
	if l.Position = l.r.s.position(p.Offset); l.Deleted {
		l.Revision--
		return l.event(p)
	}
	return nil
}

// findSnapshot sets the base to the newest snapshot of a type that the caller accepts, or to a newer tombstone. It
// changes nothing if there is neither.
func (l *loader) findSnapshot() error {
	atMost := l.upTo
	if l.spec.Below > 0 {
		atMost = min(atMost, l.spec.Below-1)
	}
	for atMost > 0 {
		revision, loc, ok, err := l.r.s.ix.State(l.spec.Topic, l.spec.Key, atMost)
		if err != nil || !ok {
			return err
		}
		if exists, err := l.isRetained(revision); err != nil || !exists {
			if atMost = revision - 1; err != nil {
				return err
			}
			continue
		}
		c, err := l.state(revision, loc)
		if err != nil {
			return err
		}
		switch {
		case c.Type == event.Tombstone:
			l.Base, l.Deleted = revision, revision == l.upTo
			return nil
		case l.spec.Accept.Has(c.Type, c.Version):
			c.Data = bytes.Clone(c.Data)
			l.Base, l.Snapshot = revision, &c.State
			return nil
		}
		atMost = revision - 1
	}
	return nil
}

// isRetained reports whether the event at a revision has not been removed. A snapshot is removed with its event.
func (l *loader) isRetained(revision uint64) (bool, error) {
	removals := l.r.s.removed.load()
	if removals.forTopic(l.spec.Topic).Offset == 0 {
		return true, nil // the common case
	}
	p, ok, err := l.r.s.postingAt(l.spec.Topic, l.spec.Key, revision)
	return ok && p.Revision == revision && !removals.isRemoved(p.Offset), err
}

// state reads the snapshot record at loc, and checks that it belongs to this stream and revision.
func (l *loader) state(revision uint64, loc index.Loc) (event.SnapshotRecord, error) {
	_, payload, _, err := l.r.record(loc)
	if err != nil {
		return event.SnapshotRecord{}, err
	}
	c, err := event.DecodeSnapshot(payload)
	if err == nil && (c.Revision != revision || !bytes.Equal(c.Topic, l.spec.Topic) || !bytes.Equal(c.Key, l.spec.Key)) {
		err = errs.New(errs.Corrupt, "index of shard %d has a wrong entry for the snapshot of %s/%s at revision %d; stop the node, delete its index directory and restart it", l.r.s.o.Number, l.spec.Topic, l.spec.Key, revision)
	}
	return c, err
}

// events reads the events after the base, up to l.upTo. If it reaches the size limit first, it sets More.
func (l *loader) events() error {
	it := l.r.s.ix.ReadStream(l.spec.Topic, l.spec.Key, l.Revision+1, false)
	defer it.Close()
	var at [64]index.Posting
	for size := 0; l.Revision < l.upTo; {
		n, err := it.Next(at[:min(uint64(len(at)), l.upTo-l.Revision)])
		if err != nil {
			return err
		}
		if n == 0 && l.r.s.removed.load().isRemoved(l.Head.Offset) { // the stream expired during the load
			return l.errTrimmed(l.Head.Revision + 1)
		}
		if n == 0 {
			return errs.New(errs.Corrupt, "index of shard %d is missing events of stream %s/%s up to revision %d; stop the node, delete its index directory and restart it", l.r.s.o.Number, l.spec.Topic, l.spec.Key, l.upTo)
		}
		left := l.retained(at[:n])
		if len(left) == 0 {
			continue
		}
		if first := left[0].Revision; l.Revision == 0 && first > 1 {
			return l.loadFromStreamStart(left[0])
		}
		for _, p := range left {
			if size > 0 && size+int(p.Loc.Size) > l.spec.MaxBytes {
				l.More = true
				return nil
			}
			if err := l.event(p); err != nil {
				return err
			}
			size += int(p.Loc.Size) + seglog.RecordHeader
		}
	}
	return nil
}

// retained filters out the postings of removed events that are still in the index.
func (l *loader) retained(all []index.Posting) []index.Posting {
	removals := l.r.s.removed.load()
	return slices.DeleteFunc(all, func(p index.Posting) bool { return removals.isRemoved(p.Offset) })
}

// errTrimmed returns the error for a state that depends on removed events. first is the oldest remaining revision. A
// state is never folded from the middle of a stream.
func (l *loader) errTrimmed(first uint64) error {
	readable, err := l.firstReadable(first)
	if err != nil {
		return err
	}
	err = errs.New(errs.Trimmed, "cannot load %s/%s at revision %d: events before revision %d have been deleted, and there is no snapshot that includes them and that the handler can read", l.spec.Topic, l.spec.Key, l.upTo, first)
	if readable == 0 {
		return err
	}
	return errs.New(errs.Trimmed, "%w; the earliest available revision is %d", err, readable).With("first_revision", strconv.FormatUint(readable, 10))
}

// maxSkippedSnapshots limits the search through snapshots that the caller cannot read.
const maxSkippedSnapshots = 16

// firstReadable returns the revision of the oldest snapshot at or after from that the caller can read, or 0 if there is
// none.
func (l *loader) firstReadable(from uint64) (uint64, error) {
	for range maxSkippedSnapshots {
		revision, loc, ok, err := l.firstState(from)
		if err != nil || !ok {
			return 0, err
		}
		exists, err := l.isRetained(revision)
		if err != nil {
			return 0, err
		}
		if exists {
			c, err := l.state(revision, loc)
			if err != nil || l.spec.Accept.Has(c.Type, c.Version) {
				return revision, err
			}
		}
		from = revision + 1
	}
	return 0, nil
}

// firstState finds the oldest snapshot at or after a revision, by binary search in the index.
func (l *loader) firstState(from uint64) (revision uint64, loc index.Loc, ok bool, err error) {
	for low, high := from, l.Head.Revision; low <= high; {
		middle := low + (high-low)/2
		at, foundLoc, found, err := l.r.s.ix.State(l.spec.Topic, l.spec.Key, middle)
		if err != nil {
			return 0, loc, false, err
		}
		if found && at >= from {
			revision, loc, ok, high = at, foundLoc, true, at-1
		} else {
			low = middle + 1
		}
	}
	return revision, loc, ok, nil
}

// isStreamStart reports whether an event is flagged as the start of its stream.
func (l *loader) isStreamStart(p index.Posting) (bool, error) {
	_, payload, _, err := l.r.record(p.Loc)
	if err != nil {
		return false, err
	}
	var v eventwire.View
	err = eventwire.ViewRecorded(payload, &v)
	return v.Begins, err
}

// loadFromStreamStart continues a load for a stream that starts above revision 1. A snapshot stored there represents
// all earlier history, so it is used regardless of the accepted types: the events alone would yield a different state.
// If the earlier events were removed instead, the load fails.
func (l *loader) loadFromStreamStart(p index.Posting) error {
	first := p.Revision
	if begins, err := l.isStreamStart(p); err != nil || !begins {
		return cmp.Or(err, l.errTrimmed(first))
	}
	if first > l.upTo {
		return errs.New(errs.NotFound, "stream %s/%s starts at revision %d, so revision %d does not exist", l.spec.Topic, l.spec.Key, first, l.upTo).
			With("first_revision", strconv.FormatUint(first, 10))
	}
	l.Revision = first - 1
	revision, loc, ok, err := l.r.s.ix.State(l.spec.Topic, l.spec.Key, first)
	if err != nil {
		return err
	}
	if ok && revision == first { // an earlier snapshot has expired, but is still in its file
		c, err := l.state(first, loc)
		if err != nil {
			return err
		}
		c.Data = bytes.Clone(c.Data)
		if l.Base, l.Snapshot, l.Revision = first, &c.State, first; first == l.upTo {
			return l.finishAtBase()
		}
	}
	return l.events()
}

// event reads the event of a posting and adds it to the result. The event must have the next revision. A tombstone
// discards everything loaded before it.
func (l *loader) event(p index.Posting) error {
	_, payload, _, err := l.r.record(p.Loc)
	if err != nil {
		return err
	}
	var v eventwire.View
	if err := eventwire.ViewRecorded(payload, &v); err != nil {
		return err
	}
	if v.Revision > l.Revision+1 && l.r.s.removed.load().forTopic(l.spec.Topic).Offset > 0 {
		return l.errTrimmed(v.Revision)
	}
	if v.Offset != p.Offset || v.Revision != l.Revision+1 || !bytes.Equal(v.Key, l.spec.Key) || !bytes.Equal(v.Topic, l.spec.Topic) {
		return errs.New(errs.Corrupt, "index of shard %d maps offset %d to the wrong event; stop the node, delete its index directory and restart it", l.r.s.o.Number, p.Offset)
	}
	l.Revision, l.Position = v.Revision, l.r.s.position(v.Offset)
	if l.Deleted = string(v.Type) == event.Tombstone; l.Deleted {
		l.Base, l.Snapshot, l.Events = v.Revision, nil, nil
	}
	l.Events = append(l.Events, bytes.Clone(payload))
	return nil
}
