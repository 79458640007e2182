package maintain

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/retention/receipt"
	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/sqlite"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// secure_delete overwrites deleted rows and freed pages, and the page layer clears the unallocated space from which a
// rebalancing once moved them. Copies remain in the write-ahead log and in the records of full-text indexes. A wipe
// truncates the log after every removal, if readers allow it. Only for an erasure does it end those readers, and clear
// the full-text indexes.

const (
	wipeInterval = 250 * time.Millisecond
	// wipePauseFactor times the duration of a step is the pause before it is repeated.
	wipePauseFactor = 10
	// truncationRetryInterval is the pause after readers have prevented a truncation that is not urgent.
	truncationRetryInterval = 5 * time.Second
	// readerTimeout is how long overlapping queries may prevent an urgent truncation before they are ended.
	readerTimeout = 35 * time.Second
	// maxLogBytes is the size from which the truncation is urgent even without an erasure.
	maxLogBytes = 256 << 20
)

// errOverdue ends the queries that keep deleted data in the file.
var errOverdue = errs.New(errs.Unavailable, "the query was ended so that deleted data can leave the file of the views; retry")

// wiper clears one file after removals.
type wiper struct {
	o      *Options
	writer *tables.Writer
	file   *dbfile.File
	// erasureWaits is set while the receipt of an erasure waits for a wipe.
	erasureWaits *atomic.Bool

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
				"file", w.file.Path, "error", err)
		}
		_ = retry.Sleep(ctx, wipeInterval)
	}
}

// findErasures sets erasureWaits, and returns the tables whose full-text indexes an erasure waits for.
func (w *wiper) findErasures(ctx context.Context) (due []*tables.Table) {
	unwiped, uncleared := w.writer.Unwiped()
	clear(w.erasures.updated)
	delaysReceipt := func(p receipt.ViewProgress) bool { return w.erasures.waitFor(ctx, p) }
	w.erasureWaits.Store(slices.ContainsFunc(unwiped, delaysReceipt))
	for t, lanes := range uncleared {
		if slices.ContainsFunc(lanes, delaysReceipt) {
			due = append(due, t)
		}
	}
	return due
}

// clearSearches clears the full-text indexes of tables. That reads them entirely, so it is followed by a pause.
func (w *wiper) clearSearches(due []*tables.Table) (err error) {
	began := time.Now()
	if began.Before(w.nextSearch) {
		return nil
	}
	for _, t := range due {
		err = errors.Join(err, w.writer.ClearSearch(t))
	}
	w.nextSearch = time.Now().Add(wipePauseFactor * time.Since(began))
	return err
}

// wipe truncates the log if it may have deleted data, and records which removals the file then reflects.
func (w *wiper) wipe(ctx context.Context) error {
	f := w.file
	scope := w.writer.BeginWipe()
	if scope == nil {
		return nil
	}
	if scope.NeedsTruncation {
		truncated, err := w.truncateLog(w.erasureWaits.Load())
		if !truncated {
			w.writer.AbortWipe()
			return err
		}
	}
	// On a full disk, the record cannot be saved. The data has left the file nevertheless, so the receipt must not
	// wait.
	if err := w.writer.EndWipe(scope); err != nil && ctx.Err() == nil {
		w.o.Logger.Warn("cannot record which erasures the views have applied; a restart will confirm them again",
			"file", f.Path, "error", err)
	}
	if scope.Drops == 0 {
		return nil
	}
	if err := f.ReleaseSpace(ctx); err != nil && ctx.Err() == nil {
		w.o.Logger.Warn("cannot return the disk space of dropped views; other views will reuse it",
			"file", f.Path, "error", err)
	}
	return nil
}

// limitLog shortens a log that readers have kept from being reused.
func (w *wiper) limitLog() error {
	f := w.file
	if f.LogBytes() > maxLogBytes {
		_, err := w.truncateLog(true)
		return err
	}
	if !w.erasureWaits.Load() {
		w.blockedSince = time.Time{}
	}
	f.CheckpointAbove(dbfile.CheckpointBytes) // no commit may follow the end of those readers
	return nil
}

// truncateLog makes at most one attempt to copy the write-ahead log into the file and to empty it.
func (w *wiper) truncateLog(urgent bool) (truncated bool, err error) {
	if !urgent && time.Now().Before(w.nextTruncation) {
		return false, nil
	}
	var began time.Time
	err = w.file.WithConn(func(db *dbfile.Conn) error {
		began = time.Now()
		return db.TruncateLog(urgent)
	})
	if !errors.Is(err, sqlite.ErrBusy) {
		w.nextTruncation = time.Now().Add(wipePauseFactor * time.Since(began))
		w.blockedSince = time.Time{}
		return err == nil, err
	}
	w.nextTruncation = time.Now().Add(truncationRetryInterval)
	if urgent && w.blockedSince.IsZero() {
		w.blockedSince = began
	}
	// Queries that overlap without a pause would keep the log, and thus an erasure, waiting forever. Nothing waits
	// after an expiry or the drop of a view, so those alone end no query.
	if urgent && time.Since(w.blockedSince) > readerTimeout {
		w.file.Readers.Interrupt(errOverdue)
	}
	return false, nil
}
