package view

import (
	"slices"

	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/indexes"
)

// wipeScope is what a wipe covers: everything that was deleted before it began.
type wipeScope struct {
	// residue is set if the write-ahead log may have deleted data, so that the wipe must truncate it.
	residue bool
	// drops is the number of entries of Erased that describe dropped tables and indexes.
	drops  int
	purged map[*lane]uint64
	record []wipedLane
}

// beginWipe returns the scope of the next wipe, or nil if none can be complete yet. The caller must pass it to EndWipe or
// call AbortWipe. A later deletion sets residue again.
func (w *writer) beginWipe() (scope *wipeScope) {
	w.set.update(func() {
		if len(w.discarded) > 0 || w.file.HasPendingPages() || w.set.writer != w {
			return
		}
		scope = &wipeScope{residue: w.residue, drops: len(w.dropped), purged: map[*lane]uint64{}}
		w.residue = false
		for _, t := range w.set.all {
			for _, shard := range t.shards {
				l := t.lanes[shard]
				if !l.started {
					continue
				}
				record := wipedLane{Topic: t.plan.Topic, Shard: shard, History: l.history}
				if !t.foreign {
					record.UpTo = t.clearedUpTo(shard)
					record.Purged = t.progress.Cursors[shard].Purged
					scope.purged[l] = record.UpTo
				}
				scope.record = append(scope.record, record)
			}
		}
	})
	return scope
}

// abortWipe records that the write-ahead log could not be truncated.
func (w *writer) abortWipe() {
	w.set.update(func() { w.residue = true })
}

// endWipe records that the file has nothing of what a wipe covers. That takes effect even if it returns an error, which
// only means that a restart will not remember it.
func (w *writer) endWipe(scope *wipeScope) error {
	err := w.saveWipe(scope.record)
	w.set.update(func() {
		w.dropped = w.dropped[scope.drops:]
		for l, removal := range scope.purged {
			l.wiped = removal
		}
	})
	return err
}

// unwiped returns those entries of Erased that a wipe would advance. uncleared has, by table, those that also need
// ClearSearch first.
func (w *writer) unwiped() (unwiped []retention.ViewProgress, uncleared map[*table][]retention.ViewProgress) {
	uncleared = map[*table][]retention.ViewProgress{}
	w.set.inspect(func() {
		unwiped = slices.Clone(w.dropped)
		for _, t := range w.set.all {
			for _, p := range t.erased(t.def.Name) {
				purged := t.progress.Cursors[p.Shard].Purged
				if p.UpTo < purged {
					unwiped = append(unwiped, p)
				}
				p.UpTo = t.clearedUpTo(p.Shard)
				if p.UpTo < purged {
					uncleared[t] = append(uncleared[t], p)
				}
			}
		}
	})
	return unwiped, uncleared
}

// clearSearch removes deleted terms from a table's full-text index, if it has one, and from one that is being built.
func (w *writer) clearSearch(t *table) error {
	var s scan
	var before progress
	var names []string
	w.file.Inspect(func() {
		s, names = t.beginScan(), t.searchTables()
		w.set.inspect(func() { before = t.progress.clone() })
	})
	for _, search := range names {
		exists := func() bool { return slices.Contains(t.searchTables(), search) }
		if err := indexes.ClearSearch(w.file, search, exists); err != nil {
			return err
		}
	}
	return w.endScan(s, nil, func(db *dbfile.Conn) error {
		w.set.update(func() {
			w.residue = true
			t.progress.Cleared = new(before.Removals)
			for shard, l := range t.lanes {
				l.cleared = before.Cursors[shard].Purged
			}
		})
		return t.setProgress(db, "cleared", before.Removals)
	})
}

// erased reports which removals the open file reflects. The caller holds the read lock.
func (s *tableSet) erased() (all []retention.ViewProgress) {
	if s.writer != nil {
		all = append(all, s.writer.dropped...)
	}
	for _, t := range s.all {
		all = append(all, t.erased(t.def.Name)...)
	}
	return all
}

// clearedUpTo returns the last removal of a shard whose data has left the table's rows and its full-text index. The
// caller holds tableSet.mu.
func (t *table) clearedUpTo(shard uint32) uint64 {
	l := t.lanes[shard]
	if t.progress.isSearchCleared() || len(t.searchTables()) == 0 {
		return max(l.wiped, l.cleared, t.progress.Cursors[shard].Purged)
	}
	return max(l.wiped, l.cleared)
}

// erased reports which removals the table's pages reflect. view is empty if the table has been dropped. The caller holds
// tableSet.mu.
func (t *table) erased(view string) (all []retention.ViewProgress) {
	for shard, l := range t.lanes {
		if !l.started {
			continue
		}
		progress := retention.ViewProgress{View: view, Topic: t.plan.Topic, Shard: shard, FromEvents: !t.plan.WithState}
		progress.History = t.progress.Cursors[shard].History
		if !t.foreign { // the removals of another history are unrelated
			progress.UpTo = l.wiped
		}
		all = append(all, progress)
	}
	return all
}
