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
// a deadline. next is the offset after which to continue, or 0 at the end of the topic.
func (b BackupLog) Erasures(after uint64, limit int) (found []event.Erasure, next uint64, err error) {
	err = b.read(func() error {
		it := b.ix.Topic([]byte(event.Erasures), after+1, false)
		defer it.Close()
		var postings [64]index.Posting
		for limit > 0 {
			n, err := it.Next(postings[:min(limit, len(postings))])
			if n == 0 || err != nil {
				next = 0
				return err
			}
			for _, p := range postings[:n] {
				e, err := b.erasureAt(p.Loc)
				if err != nil {
					return err
				}
				if !e.Due.IsZero() {
					found = append(found, e)
				}
			}
			limit, next = limit-n, postings[n-1].Offset
		}
		return nil
	})
	return found, next, err
}

// erasureAt decodes an event of the topic event.Erasures. It returns the zero value for the retention worker's
// checkpoint, which has no key, and for an event whose segment was deleted.
func (b BackupLog) erasureAt(loc index.Loc) (event.Erasure, error) {
	if loc.Entry < b.log.First() {
		return event.Erasure{}, nil
	}
	_, payload, err := b.log.ReadRecord(loc.Entry, loc.Off, loc.Size, nil)
	if err != nil {
		return event.Erasure{}, err
	}
	var r eventwire.Recorded
	if err := eventwire.DecodeRecorded(payload, &r); err != nil || r.Key == "" {
		return event.Erasure{}, err
	}
	e, err := event.ParseErasure(r.Key, r.Data)
	if e.Offset == 0 { // the tombstone precedes the request in the same commit
		e.Offset = r.Offset - 1
	}
	return e, err
}
