package shard

import (
	"bytes"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/seglog"
)

// fillPostings fills the batch with the events that the index lists for a stream, a topic or a filter. It returns true
// if there are no more for now.
func (r *reader) fillPostings() (bool, error) {
	for !r.full() || r.midEntry() {
		if r.next <= r.scanUpTo {
			if _, err := r.fillLog(r.scanUpTo); err != nil {
				return false, err
			}
			continue
		}
		if len(r.fetched) == 0 {
			if more, err := r.fetch(); err != nil || !more {
				return true, err
			}
			if len(r.fetched) == 0 {
				r.lastEntry = 0
			}
			continue
		}
		p := r.fetched[0]
		r.fetched, r.lastEntry = r.fetched[1:], p.Loc.Entry
		if err := r.posting(p); err != nil {
			return false, err
		}
	}
	return false, nil
}

// midEntry reports whether the next event may belong to the same entry as the end of the batch. As in a log scan, an
// entry is always read whole, so that a commit is never split across batches.
func (r *reader) midEntry() bool {
	return !r.spec.Backwards && !r.limitReached() && r.lastEntry != 0 && (len(r.fetched) == 0 || r.fetched[0].Loc.Entry == r.lastEntry)
}

// fetch loads the next postings into r.fetched, up to the newest offset known to the reader. If there are none, it
// advances the reader past that offset and returns false.
func (r *reader) fetch() (bool, error) {
	r.swaps = r.s.swaps.Load()
	if r.filtered() {
		return r.fetchFiltered()
	}
	if r.postings == nil {
		if err := r.openPostings(); err != nil || r.postings == nil {
			return false, err
		}
	}
	n, err := r.postings.Next(r.postingBuffer())
	if err != nil {
		return false, err
	}
	r.fetched = r.at[:n]
	if !r.spec.Backwards {
		for n > 0 && r.at[n-1].Offset > r.end {
			n--
		}
		if r.fetched = r.at[:n]; n == 0 {
			r.dropPostings()
			r.next = r.end + 1
		}
	}
	return n > 0, nil
}

// postingBuffer returns r.at for the next fetch. It is small until the read has turned out to be long.
func (r *reader) postingBuffer() []index.Posting {
	size := minPostings
	if r.examined >= minPostings {
		size = maxPostings
	}
	if len(r.at) < size {
		r.at = make([]index.Posting, size)
	}
	return r.at
}

// fetchFiltered is fetch for a filtered read. If a part of the log has no match, the reader advances past it.
func (r *reader) fetchFiltered() (bool, error) {
	if r.finder == nil {
		r.finder = find(r.s.ix, r.query(), r.first(), r.spec.Backwards)
	}
	n, more, err := r.finder.Next(r.postingBuffer())
	if err != nil {
		return false, err
	}
	if r.spec.Backwards {
		if r.fetched = r.at[:n]; n == 0 {
			r.next = r.finder.At() + 1
		}
		return more, nil
	}
	for n > 0 && r.at[n-1].Offset > r.end {
		n--
	}
	if r.fetched = r.at[:n]; n > 0 {
		return true, nil
	}
	if r.scanUpTo = min(r.finder.ScanEnd(), r.end); r.next <= r.scanUpTo {
		return true, nil
	}
	if more = more && r.finder.At() <= r.end; more {
		r.next = r.finder.At()
		return true, nil
	}
	r.dropPostings()
	r.next = r.end + 1
	return false, nil
}

// first returns the first offset to examine.
func (r *reader) first() uint64 {
	if r.spec.Backwards {
		return r.next - 1
	}
	return r.next
}

// openPostings opens the iterator over the postings of the read's topic or stream, at the reader's position. It leaves
// r.postings nil if a backward read has nothing left.
func (r *reader) openPostings() error {
	if r.spec.Scope == event.ScopeTopic {
		r.postings = r.s.ix.Topic(r.spec.Topic, r.first(), r.spec.Backwards)
		return nil
	}
	revision := r.revision
	if r.revision = 0; revision == 0 {
		var err error
		if revision, err = r.s.revisionAt(r.spec.Topic, r.spec.Key, r.next); err != nil {
			return err
		}
		if r.spec.Backwards {
			if revision--; revision == 0 {
				return nil
			}
		}
	}
	r.postings = r.s.ix.ReadStream(r.spec.Topic, r.spec.Key, revision, r.spec.Backwards)
	return nil
}

// dropPostings closes the index iterators and discards the fetched postings. They are reopened on demand.
func (r *reader) dropPostings() {
	if r.postings != nil {
		r.postings.Close()
		r.postings = nil
	}
	r.finder, r.fetched = nil, nil
	// Postings opened later must start at the reader's position then, not at its starting point.
	r.revision = 0
}

// posting reads the event of a posting and adds it to the batch if it matches. It skips a removed event without
// reading it, because a segment with few of them is never rewritten.
func (r *reader) posting(p index.Posting) error {
	if l := r.s.removed.load(); l.isRemoved(p.Offset) {
		return r.skipRemoved(l, p.Offset)
	}
	payload, inMemory, err := r.recordOf(p)
	if isRemovedError(err) {
		r.advancePast(p.Offset)
		return nil
	}
	if err != nil {
		return err
	}
	v := &r.view
	if err := eventwire.ViewRecorded(payload, v); err != nil {
		return err
	}
	if v.Offset != p.Offset || r.postings != nil && !bytes.Equal(v.Topic, r.spec.Topic) {
		return errs.New(errs.Corrupt, "index of shard %d maps offset %d to the wrong event; stop the node, delete its index directory and restart it", r.s.o.Number, p.Offset)
	}
	return r.consider(payload, v, !inMemory)
}

// recordOf reads the event of a posting. It locates the event again if a segment was compacted since the posting was
// fetched.
func (r *reader) recordOf(p index.Posting) (payload []byte, inMemory bool, err error) {
	if r.swaps != r.s.swaps.Load() {
		if p.Loc, err = r.s.ix.Locate(p.Offset); err != nil {
			return nil, false, err
		}
	}
	if r.commit.offset != 0 {
		if err := r.skipToRecord(p.Loc); err != nil {
			return nil, false, err
		}
	}
	kind, payload, inMemory, err := r.record(p.Loc)
	r.commit.passRecord(p.Loc, kind, payload)
	return payload, inMemory, err
}

// record returns the kind and payload of the record at loc, whose size is only a hint. inMemory is set if the
// payload came from the tail cache; otherwise the next disk read overwrites it.
func (r *reader) record(loc index.Loc) (kind event.Kind, payload []byte, inMemory bool, err error) {
	if data, ok := r.s.tail.entry(loc.Entry); ok {
		w := seglog.WalkRecords(data[loc.Off:])
		if !w.Next() {
			return 0, nil, false, errs.New(errs.Corrupt, "entry %d of shard %d has no record at byte %d", loc.Entry, r.s.o.Number, loc.Off)
		}
		return event.Kind(w.Kind()), w.Payload(), true, nil
	}
	stored, payload, err := r.file().Record(loc.Entry, loc.Off, loc.Size)
	return event.Kind(stored), payload, false, err
}
