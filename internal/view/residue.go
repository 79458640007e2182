package view

import "github.com/gesta-db/gesta/internal/retention"

// wipeScope is what a wipe covers: everything that was deleted before it began.
type wipeScope struct {
	residue bool
	drops   int // a prefix of file.dropped
	purged  map[*lane]uint64
	record  []wipedLane
}

// begin returns the scope of the next wipe, or nil if none can be complete yet. A later deletion sets file.residue again.
func (w *wiper) begin() (scope *wipeScope) {
	f := w.file
	w.tables.update(func() {
		if len(f.discarded) > 0 || f.pages.Pending() > 0 || w.tables.file != f {
			return
		}
		scope = &wipeScope{residue: f.residue, drops: len(f.dropped), purged: map[*lane]uint64{}}
		f.residue = false
		for _, t := range w.tables.all {
			for _, shard := range t.shards {
				l := t.lanes[shard]
				if !l.started {
					continue
				}
				record := wipedLane{Topic: t.plan.topic, Shard: shard, History: l.history}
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
		progress := retention.ViewProgress{View: view, Topic: t.plan.topic, Shard: shard, FromEvents: !t.plan.withState}
		progress.History = t.progress.Cursors[shard].History
		if !t.foreign { // the removals of another history are unrelated
			progress.UpTo = l.wiped
		}
		all = append(all, progress)
	}
	return all
}

// clearSearch removes deleted terms from a table's full-text index, and from one that is being built.
func (f *file) clearSearch(t *table) error {
	f.mu.Lock()
	names := t.searchTables()
	f.mu.Unlock()
	for _, search := range names {
		if err := f.clearSearchTable(t, search); err != nil {
			return err
		}
	}
	return nil
}
