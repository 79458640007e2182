package tables

import (
	"slices"

	"github.com/gesta-db/gesta/internal/retention/receipt"
	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/indexes"
)

// Wipe is what a wipe covers: everything that was deleted before it began.
type Wipe struct {
	// NeedsTruncation is set if the write-ahead log may have deleted data, so that the wipe must truncate it.
	NeedsTruncation bool
	// Drops is the number of entries in Set.Erased for dropped tables and indexes, whose space can then be released.
	Drops  int
	purged map[*Lane]uint64
	record []wipedLane
}

// BeginWipe returns the scope of the next wipe, or nil if none can be complete yet. The caller must pass it to EndWipe or
// call AbortWipe. A later deletion sets residue again.
func (w *Writer) BeginWipe() (scope *Wipe) {
	w.set.Update(func() {
		// An erasure deletes nothing from a dropped table that is still being emptied. Its receipt would say erased while
		// that table still has the data.
		if len(w.discarded) > 0 || w.set.writer != w {
			return
		}
		scope = &Wipe{NeedsTruncation: w.residue, Drops: len(w.dropped), purged: map[*Lane]uint64{}}
		w.residue = false
		for _, t := range w.set.all {
			for _, shard := range t.Shards {
				l := t.Lanes[shard]
				if !l.started {
					continue
				}
				record := wipedLane{Topic: t.Plan.Topic, Shard: shard, History: l.history}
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

// AbortWipe records that the write-ahead log could not be truncated.
func (w *Writer) AbortWipe() {
	w.set.Update(func() { w.residue = true })
}

// EndWipe records that the file has nothing of what a wipe covers. That takes effect even if it returns an error, which
// only means that a restart will not remember it.
func (w *Writer) EndWipe(scope *Wipe) error {
	err := w.saveWipe(scope.record)
	w.set.Update(func() {
		w.dropped = w.dropped[scope.Drops:]
		for l, removal := range scope.purged {
			l.wiped = removal
		}
	})
	return err
}

// Unwiped returns those entries of Erased that a wipe would advance. uncleared has, by table, those that also need
// ClearSearch first.
func (w *Writer) Unwiped() (unwiped []receipt.ViewProgress, uncleared map[*Table][]receipt.ViewProgress) {
	uncleared = map[*Table][]receipt.ViewProgress{}
	w.set.Inspect(func() {
		unwiped = slices.Clone(w.dropped)
		for _, t := range w.set.all {
			for _, p := range t.erased(t.Def.Name) {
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

// ClearSearch removes deleted terms from a table's full-text index, if it has one, and from one that is being built.
func (w *Writer) ClearSearch(t *Table) error {
	var s scan
	var before progress
	var names []string
	w.File.Inspect(func() {
		s, names = t.beginScan(), t.searchTables()
		w.set.Inspect(func() { before = t.progress.clone() })
	})
	for _, search := range names {
		exists := func() bool { return slices.Contains(t.searchTables(), search) }
		if err := indexes.ClearSearch(w.File, search, exists); err != nil {
			return err
		}
	}
	return w.endScan(s, nil, func(db *dbfile.Conn) error {
		w.set.Update(func() {
			w.residue = true
			t.progress.Cleared = before.Removals
			for shard, l := range t.Lanes {
				l.cleared = before.Cursors[shard].Purged
			}
		})
		return t.setProgress(db, "cleared", before.Removals)
	})
}

// Erased reports which removals the open file reflects. The caller holds the read lock.
func (s *Set) Erased() (all []receipt.ViewProgress) {
	if s.writer != nil {
		all = append(all, s.writer.dropped...)
	}
	for _, t := range s.all {
		all = append(all, t.erased(t.Def.Name)...)
	}
	return all
}

// clearedUpTo returns the last removal of a shard whose data has left the table's rows and its full-text index. The
// caller holds the read lock.
func (t *Table) clearedUpTo(shard uint32) uint64 {
	l := t.Lanes[shard]
	if t.progress.isSearchCleared() || len(t.searchTables()) == 0 {
		return max(l.wiped, l.cleared, t.progress.Cursors[shard].Purged)
	}
	return max(l.wiped, l.cleared)
}

// erased reports which removals the table's pages reflect. view is empty if the table has been dropped. The caller holds
// the read lock.
func (t *Table) erased(view string) (all []receipt.ViewProgress) {
	for shard, l := range t.Lanes {
		if !l.started {
			continue
		}
		progress := receipt.ViewProgress{View: view, Topic: t.Plan.Topic, Shard: shard, FromEvents: !t.Plan.WithState}
		progress.History = t.progress.Cursors[shard].History
		// The removals of another history are unrelated. A recovery reuses entry indexes, so a table that has wiped
		// removal 90 of the old log would confirm a new erasure at 80.
		if !t.foreign {
			progress.UpTo = l.wiped
		}
		all = append(all, progress)
	}
	return all
}
