package shard

import (
	"context"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/seglog"
)

// BackupLog is a backup's read-only view of a replica's log. It pins nothing: segments can be compacted or deleted
// between any two calls, unless DelayRemovals postpones that.
type BackupLog struct {
	log   *seglog.Log
	ix    *index.Index
	files seglog.Options
	// read runs a function while the files are open and are not being swapped.
	read func(func() error) error
}

// BackupLog returns the shard's log for a backup.
func (s *store) BackupLog() BackupLog {
	return BackupLog{log: s.disk.Log, ix: s.ix, files: logOptions(s.o.Config, s.o.FS, s.o.Dir, nil), read: func(do func() error) error {
		return s.withReadLock(context.Background(), func() error { return s.reportCorruption(do()) })
	}}
}

// BackupLog returns the shard's log for a backup.
func (s *Stepped) BackupLog() BackupLog {
	return BackupLog{log: s.disk.Log, ix: s.ix, files: logOptions(s.cfg, s.fs, s.dir, nil), read: runDirectly}
}

// DelayRemovals postpones the compaction and deletion of segments for as long as needed returns true for their last
// entry. needed must not block, and must release every entry within a bounded time, because erasures wait for it.
func (s *store) DelayRemovals(needed func(entry uint64) bool) { s.neededByBackup.Store(&needed) }

// awaitsBackup reports whether a backup needs the entries up to the given one, and if so schedules another attempt.
func (k *maintainer) awaitsBackup(entry uint64) bool {
	needed := k.s.neededByBackup.Load()
	if needed == nil || k.outOfSpace.Load() || !(*needed)(entry) {
		return false
	}
	k.delayed.Store(true)
	return true
}

// WaitProposalsApplied waits until every entry that this replica proposed before the call is applied, and returns the
// applied index. It fails unless the replica still leads in term, because a follower's barrier covers only committed
// entries.
func (s *Shard) WaitProposalsApplied(ctx context.Context, term uint64) (applied uint64, err error) {
	if err := s.barrierWithTimeout(ctx); err != nil {
		return 0, err
	}
	st := s.status.Load()
	if !st.Serving || st.Term != term {
		return 0, errs.New(errs.NoLeader, "this node no longer leads shard %d", s.o.Number)
	}
	return st.Applied, nil
}

// Files returns the location of the segment files.
func (b BackupLog) Files() seglog.Options { return b.files }

// Segments lists the segments, oldest first.
func (b BackupLog) Segments() (all []seglog.Segment, err error) {
	err = b.read(func() error {
		all = b.log.Segments()
		return nil
	})
	return all, err
}

// Term returns the term of an entry, or errs.Trimmed if it is no longer known.
func (b BackupLog) Term(entry uint64) (term uint64, err error) {
	err = b.read(func() error {
		term, err = b.log.Term(entry)
		return err
	})
	return term, err
}

// Entries is like seglog.Log.Entries, but returns entries only as they were committed. It returns errs.Trimmed if lo is
// in or before a compacted segment.
func (b BackupLog) Entries(lo, hi, maxBytes uint64) (entries []seglog.Entry, err error) {
	err = b.read(func() error {
		if lo <= b.log.Compacted() {
			return errs.New(errs.Trimmed, "entry %d of shard %d was compacted", lo, b.files.Shard)
		}
		entries, err = b.log.Entries(lo, hi, maxBytes)
		return err
	})
	return entries, err
}

// Erasures examines up to limit events of the topic event.Erasures after an offset, and returns the erasures that have
// a deadline. These include the requests that a record replaces, whose own events may have been compacted. next is the
// offset after which to continue, or 0 at the end of the topic.
func (b BackupLog) Erasures(after uint64, limit int) (found []event.Erasure, next uint64, err error) {
	next, err = b.visitTopic(event.Erasures, after, limit, func(r *eventwire.Recorded) error {
		if r.Key == "" { // the retention worker's checkpoint
			return nil
		}
		record, err := event.ParseErasure(r.Key, r.Data)
		if record.Offset == 0 { // the tombstone precedes the request in the same commit
			record.Offset = r.Offset - 1
		}
		for e := &record; e != nil; e = e.Prior {
			if !e.Due.IsZero() {
				one := *e
				one.Prior = nil
				one.Reported, one.Inputs, one.Outputs = nil, nil, nil // only receipts need them
				found = append(found, one)
			}
		}
		return err
	})
	return found, next, err
}

// OwnerRequests is like Erasures, for the topic event.OwnerErasures. A request appears once for each of its steps.
func (b BackupLog) OwnerRequests(after uint64, limit int) (found []event.OwnerRequest, next uint64, err error) {
	next, err = b.visitTopic(event.OwnerErasures, after, limit, func(r *eventwire.Recorded) error {
		q, err := event.ParseOwnerRequest(r)
		if q != nil {
			found = append(found, *q)
		}
		return err
	})
	return found, next, err
}

// visitTopic visits up to limit events of a topic after an offset. It returns the offset after which to continue, or 0
// at the end of the topic.
func (b BackupLog) visitTopic(
	topic string, after uint64, limit int, visit func(*eventwire.Recorded) error,
) (next uint64, err error) {
	err = b.read(func() error {
		it := b.ix.Topic([]byte(topic), after+1, false)
		defer it.Close()
		var postings [64]index.Posting
		for limit > 0 {
			n, err := it.Next(postings[:min(limit, len(postings))])
			if n == 0 || err != nil {
				next = 0
				return err
			}
			for _, p := range postings[:n] {
				if err := b.visitEvent(p.Loc, visit); err != nil {
					return err
				}
			}
			limit, next = limit-n, postings[n-1].Offset
		}
		return nil
	})
	return next, err
}

// visitEvent visits the event at a location, unless its segment was deleted.
func (b BackupLog) visitEvent(loc index.Loc, visit func(*eventwire.Recorded) error) error {
	if loc.Entry < b.log.First() {
		return nil
	}
	_, payload, err := b.log.ReadRecord(loc.Entry, loc.Off, loc.Size, nil)
	if err != nil {
		return err
	}
	var r eventwire.Recorded
	if err := eventwire.DecodeRecorded(payload, &r); err != nil {
		return err
	}
	return visit(&r)
}
