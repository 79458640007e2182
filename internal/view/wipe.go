package view

import (
	"bytes"
	"context"
	"encoding/binary"
	"log/slog"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// secure_delete overwrites deleted rows and freed pages. Copies of them remain in two places: the write-ahead log, and the
// unallocated space of pages from which the rows were once moved by a rebalancing. A wipe clears both. Unlike VACUUM, it
// needs no disk space and blocks the writer only briefly.

const (
	wipeInterval = 250 * time.Millisecond
	// wipePauseFactor times the duration of a wipe is the pause after it, because a wipe reads the whole file.
	wipePauseFactor = 10
	// pagesPerCommit limits how long a wipe delays a query that waits for the writer.
	pagesPerCommit = 64
	// checkpointWait is how long one attempt to truncate the log blocks the writer.
	checkpointWait = 50 * time.Millisecond
	// readerTimeout is how long overlapping queries may prevent the truncation before they are ended.
	readerTimeout = 35 * time.Second
	// maxLogBytes is the size from which the log is truncated even without an erasure.
	maxLogBytes = 256 << 20
)

// wiper clears one file after removals, and advances lane.wiped.
type wiper struct {
	logger  *slog.Logger
	tables  *tableSet
	readers *readers
	file    *file
}

// wipeScope is what a wipe covers: everything that was deleted before it began.
type wipeScope struct {
	residue bool
	drops   int // a prefix of file.dropped
	tables  []*table
	purged  map[*lane]uint64
	record  []wipedLane
}

func (w wiper) run(ctx context.Context) {
	f := w.file
	for pause := wipeInterval; retry.Sleep(ctx, pause) == nil; {
		scope := w.begin()
		var err error
		pause = wipeInterval
		if scope.residue {
			began := time.Now()
			for i := 0; i < len(scope.tables) && err == nil; i++ {
				err = f.clearSearch(scope.tables[i])
			}
			if err == nil {
				err = f.clearUnallocated()
			}
			pause = max(pause, wipePauseFactor*time.Since(began))
		}
		if err == nil && (scope.residue || f.logBytes() > maxLogBytes) {
			err = w.truncateLog(ctx)
		}
		if err != nil && ctx.Err() == nil {
			w.logger.Error("cannot clear deleted data from the file of the views; retrying", "file", f.path, "error", err)
		}
		if err == nil { // a full disk must not keep an erasure from completing
			if err := f.saveWipe(scope.record); err != nil && ctx.Err() == nil {
				w.logger.Warn("cannot record which erasures the views have applied; a restart will confirm them again",
					"file", f.path, "error", err)
			}
		}
		w.finish(scope, err)
		if err == nil && scope.drops > 0 {
			if err := f.releaseSpace(ctx); err != nil && ctx.Err() == nil {
				w.logger.Warn("cannot return the disk space of dropped views; other views will reuse it",
					"file", f.path, "error", err)
			}
		}
	}
}

// begin returns the scope of the next wipe. A later deletion sets file.residue again.
func (w wiper) begin() (scope wipeScope) {
	f := w.file
	w.tables.update(func() {
		scope = wipeScope{residue: f.residue, drops: len(f.dropped), tables: w.tables.all, purged: map[*lane]uint64{}}
		f.residue = false
		for _, t := range scope.tables {
			for _, shard := range t.shards {
				l := t.lanes[shard]
				if !l.started {
					continue
				}
				if !t.foreign {
					scope.purged[l] = max(l.wiped, t.progress.Cursors[shard].Purged)
				}
				scope.record = append(scope.record, wipedLane{t.plan.topic, shard, l.history, scope.purged[l]})
			}
		}
	})
	return scope
}

// finish records that a scope has been wiped, or has the wipe repeated after an error.
func (w wiper) finish(scope wipeScope, err error) {
	f := w.file
	w.tables.update(func() {
		if err != nil {
			f.residue = true
			return
		}
		f.dropped = f.dropped[scope.drops:]
		for l, removal := range scope.purged {
			l.wiped = removal
		}
	})
}

// clearUnallocated zeroes the unallocated space of all b-tree pages.
func (f *file) clearUnallocated() error {
	// Page 1 holds only the header and the schema.
	for page, more := 2, true; more; {
		f.mu.Lock()
		err := f.transact(func() (err error) {
			for end := page + pagesPerCommit; more && err == nil && page < end; page++ {
				more, err = f.clearPage(page)
			}
			return err
		}, f.commit)
		f.mu.Unlock()
		if err != nil {
			return err
		}
	}
	return nil
}

func (f *file) clearPage(number int) (exists bool, err error) {
	var cleared []byte
	err = f.query("select data from sqlite_dbpage where pgno = ?", func(row *sqlite.Stmt) error {
		page := row.Column(0).Bytes()
		exists = true
		if gap := unallocated(page); bytes.Count(gap, []byte{0}) < len(gap) {
			cleared = bytes.Clone(page)
			clear(unallocated(cleared))
		}
		return nil
	}, number)
	if err == nil && cleared != nil {
		err = f.exec("update sqlite_dbpage set data = ? where pgno = ?", cleared, number)
	}
	return exists, err
}

// unallocated returns the space between the cell pointers and the cells of a b-tree page, or nil for another page. Other pages
// start with a page number, whose first byte is below 2 because of max_page_count.
func unallocated(page []byte) []byte {
	header := 8
	switch page[0] {
	case 0x02, 0x05: // interior
		header = 12
	case 0x0a, 0x0d: // leaf
	default:
		return nil
	}
	start, end := header+2*int(binary.BigEndian.Uint16(page[3:])), int(binary.BigEndian.Uint16(page[5:]))
	if start > end || end > len(page) {
		return nil
	}
	return page[start:end]
}

// truncateLog copies the write-ahead log into the file and empties it, as soon as no query reads from it.
func (w wiper) truncateLog(ctx context.Context) error {
	f := w.file
	for began := time.Now(); ; {
		f.mu.Lock()
		busy, err := f.integer("pragma wal_checkpoint(truncate)")
		f.mu.Unlock()
		if isUnusable(err) {
			f.damage.Store(&err)
		}
		if err != nil || busy == 0 {
			return err
		}
		if time.Since(began) > readerTimeout {
			w.readers.interrupt(errOverdue)
		}
		if err := retry.Sleep(ctx, wipeInterval); err != nil {
			return err
		}
	}
}

// Erased reports which removals this node's files reflect.
func (s *Store) Erased() (all []retention.ViewProgress) {
	s.tables.inspect(func() {
		if !s.dir.clean.Load() {
			all = append(all, retention.ViewProgress{})
		}
		if f := s.tables.file; f != nil {
			all = append(all, f.dropped...)
		}
		for _, t := range s.tables.all {
			all = append(all, t.erased(t.def.Name)...)
		}
	})
	return all
}

// erased reports which removals the table's pages reflect. view is empty if the table has been dropped. The caller holds
// tableSet.mu.
func (t *table) erased(view string) (all []retention.ViewProgress) {
	for shard, l := range t.lanes {
		if !l.started {
			continue
		}
		progress := retention.ViewProgress{View: view, Topic: t.plan.topic, Shard: shard}
		progress.History = t.progress.Cursors[shard].History
		if !t.foreign { // the removals of another history are unrelated
			progress.UpTo = l.wiped
		}
		all = append(all, progress)
	}
	return all
}
