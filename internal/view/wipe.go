package view

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// secure_delete overwrites deleted rows and freed pages, and the page layer clears the unallocated space from which a
// rebalancing once moved them. Copies remain in the write-ahead log and in the records of full-text indexes. A wipe
// truncates the log after every removal, if readers allow it. Only for an erasure does it end those readers, and clear
// the full-text indexes.

const (
	wipeInterval = 250 * time.Millisecond
	// wipePauseFactor times the duration of a step is the pause before it is repeated.
	wipePauseFactor = 10
	// pagesPerCommit limits how long a wipe delays a query that waits for the writer.
	pagesPerCommit = 64
	// checkpointWait is how long one attempt to truncate the log blocks the writer.
	checkpointWait = 50 * time.Millisecond
	// yieldInterval is how often that attempt checks for waiting runners.
	yieldInterval = 5 * time.Millisecond
	// truncationRetryInterval is the pause after readers have prevented a truncation that is not urgent.
	truncationRetryInterval = 5 * time.Second
	// readerTimeout is how long overlapping queries may prevent an urgent truncation before they are ended.
	readerTimeout = 35 * time.Second
	// maxLogBytes is the size from which the truncation is urgent even without an erasure.
	maxLogBytes = 256 << 20
)

// wiper clears one file after removals, and advances lane.wiped.
type wiper struct {
	o       *Options
	tables  *tableSet
	readers *readers
	file    *file

	erasures *dueErasures
	// nextSearch is the earliest time to clear full-text indexes, and nextTruncation that of a truncation that is not
	// urgent.
	nextSearch, nextTruncation time.Time
	// blockedSince is since when readers have prevented an urgent truncation, or zero.
	blockedSince time.Time
}

func (w *wiper) run(ctx context.Context) {
	w.erasures = loadDueErasures(w.o, w.file)
	for ctx.Err() == nil {
		err := errors.Join(w.clearSearches(w.findErasures(ctx)), w.wipe(ctx), w.limitLog())
		if err != nil && ctx.Err() == nil {
			w.o.Logger.Error("cannot clear deleted data from the file of the views; retrying",
				"file", w.file.path, "error", err)
		}
		_ = retry.Sleep(ctx, wipeInterval)
	}
}

// findErasures sets file.erasureWaits, and returns the tables whose full-text indexes an erasure waits for.
func (w *wiper) findErasures(ctx context.Context) (tables []*table) {
	var unwiped []retention.ViewProgress
	uncleared := map[*table][]retention.ViewProgress{}
	w.tables.inspect(func() {
		unwiped = slices.Clone(w.file.dropped)
		for _, t := range w.tables.all {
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
	clear(w.erasures.updated)
	delaysReceipt := func(p retention.ViewProgress) bool { return w.erasures.waitFor(ctx, p) }
	w.file.erasureWaits.Store(slices.ContainsFunc(unwiped, delaysReceipt))
	for t, lanes := range uncleared {
		if slices.ContainsFunc(lanes, delaysReceipt) {
			tables = append(tables, t)
		}
	}
	return tables
}

// clearSearches clears the full-text indexes of tables. That reads them entirely, so it is followed by a pause.
func (w *wiper) clearSearches(tables []*table) (err error) {
	began := time.Now()
	if began.Before(w.nextSearch) {
		return nil
	}
	for _, t := range tables {
		err = errors.Join(err, w.clearSearch(t))
	}
	w.nextSearch = time.Now().Add(wipePauseFactor * time.Since(began))
	return err
}

// clearSearch clears the full-text index of a table, if it has one, and advances lane.cleared.
func (w *wiper) clearSearch(t *table) error {
	f := w.file
	var before progress
	f.mu.Lock()
	alterations := t.statistics.alterations
	w.tables.inspect(func() { before = t.progress.clone() })
	f.mu.Unlock()
	if err := f.clearSearch(t); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if t.dropped || t.statistics.alterations != alterations { // the index may have been replaced during the pass
		return nil
	}
	w.tables.update(func() {
		f.residue = true
		t.progress.Cleared = new(before.Removals)
		for shard, l := range t.lanes {
			l.cleared = before.Cursors[shard].Purged
		}
	})
	return f.setProgress(t, "cleared", before.Removals)
}

// wipe truncates the log if it may have deleted data, and records which removals the file then reflects.
func (w *wiper) wipe(ctx context.Context) error {
	f := w.file
	scope := w.begin()
	if scope == nil {
		return nil
	}
	if scope.residue {
		truncated, err := w.truncateLog(f.erasureWaits.Load())
		if !truncated {
			w.tables.update(func() { f.residue = true })
			return err
		}
	}
	// A full disk must not keep an erasure from completing.
	if err := f.saveWipe(scope.record); err != nil && ctx.Err() == nil {
		w.o.Logger.Warn("cannot record which erasures the views have applied; a restart will confirm them again",
			"file", f.path, "error", err)
	}
	w.tables.update(func() {
		f.dropped = f.dropped[scope.drops:]
		for l, removal := range scope.purged {
			l.wiped = removal
		}
	})
	if scope.drops == 0 {
		return nil
	}
	if err := f.releaseSpace(ctx); err != nil && ctx.Err() == nil {
		w.o.Logger.Warn("cannot return the disk space of dropped views; other views will reuse it",
			"file", f.path, "error", err)
	}
	return nil
}

// limitLog shortens a log that readers have kept from being reused.
func (w *wiper) limitLog() error {
	f := w.file
	if f.logBytes() > maxLogBytes {
		_, err := w.truncateLog(true)
		return err
	}
	if !f.erasureWaits.Load() {
		w.blockedSince = time.Time{}
	}
	f.checkpointAbove(checkpointBytes) // no commit may follow the end of those readers
	return nil
}

// truncateLog makes at most one attempt to copy the write-ahead log into the file and to empty it.
func (w *wiper) truncateLog(urgent bool) (truncated bool, err error) {
	if !urgent && time.Now().Before(w.nextTruncation) {
		return false, nil
	}
	f := w.file
	f.mu.Lock()
	began := time.Now()
	err = f.truncateLog(urgent)
	f.mu.Unlock()
	if isUnusable(err) {
		f.damage.Store(new(err))
	}
	if !errors.Is(err, sqlite.ErrBusy) {
		w.nextTruncation = time.Now().Add(wipePauseFactor * time.Since(began))
		w.blockedSince = time.Time{}
		return err == nil, err
	}
	w.nextTruncation = time.Now().Add(truncationRetryInterval)
	if urgent && w.blockedSince.IsZero() {
		w.blockedSince = began
	}
	if urgent && time.Since(w.blockedSince) > readerTimeout {
		w.readers.interrupt(errOverdue)
	}
	return false, nil
}
