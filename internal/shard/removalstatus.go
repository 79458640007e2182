package shard

import "time"

// RemovalStatus describes the deletions that are recorded in the log but not yet carried out in this replica's files.
type RemovalStatus struct {
	// Events counts the hidden events that are still in files. They are deleted when a rewrite is worthwhile or
	// required.
	Events uint64
	// Oldest is the recorded time of the oldest urgent removal, a trim or an erasure, that is not yet applied to this
	// replica's files. It is zero if there is none.
	Oldest time.Time
	// Freed is the number of bytes freed since the shard was opened.
	Freed int64
}

// RemovalStatus reports how far this replica's files lag behind the removal records.
func (s *Shard) RemovalStatus() RemovalStatus {
	r := s.removalBacklog()
	r.Freed = s.maint.freedBytes.Load()
	return r
}

// removalBacklog returns a RemovalStatus without Freed.
func (s *store) removalBacklog() (r RemovalStatus) {
	l := s.removed.load()
	if l.at == 0 || s.acquire() != nil {
		return r
	}
	defer s.release()
	oldest := uint64(0)
	if l.Entry > s.disk.Log.First() {
		oldest = l.at
	}
	for i := range l.hidden {
		list := &l.hidden[i]
		r.Events += list.Offsets.Len()
		if due := l.newestFor(list.Segment); l.awaitsErasure(list.Segment) && (oldest == 0 || due < oldest) {
			oldest = due
		}
	}
	if oldest == 0 {
		return r
	}
	if es, err := s.disk.Log.Entries(oldest, oldest+1, 1); err == nil {
		if p, err := preludeOf(es[0]); err == nil {
			r.Oldest = time.Unix(0, p.Recorded)
		}
	}
	return r
}

// PendingRemovals reports why removed events may still be in the files. open is set if compaction must wait, because
// the newest removal record is in a segment that is not sealed yet. erases is set if any erasure is outstanding.
func (s *store) PendingRemovals() (open, erases bool) {
	l := s.removed.load()
	return len(l.hidden) > 0 && l.at >= s.disk.Log.SealedBefore(0), len(l.erasing) > 0
}
