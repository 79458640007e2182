package view

import (
	"bytes"
	"context"
	"encoding/binary"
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

// wipe clears the file after removals, and advances lane.wiped, until ctx is done.
func (s *Store) wipe(ctx context.Context, f *file) {
	for pause := wipeInterval; retry.Sleep(ctx, pause) == nil; {
		purged := map[*lane]uint64{}
		s.mu.Lock()
		residue, drops, tables := f.residue, len(f.dropped), s.tables
		f.residue = false
		for _, t := range s.tables {
			for shard, l := range t.lanes {
				purged[l] = t.progress.Cursors[shard].Purged
			}
		}
		s.mu.Unlock()

		var err error
		if pause = wipeInterval; residue {
			began := time.Now()
			for i := 0; i < len(tables) && err == nil; i++ {
				err = f.clearSearch(tables[i])
			}
			if err == nil {
				err = f.clearUnallocated()
			}
			pause = max(pause, wipePauseFactor*time.Since(began))
		}
		if err == nil && (residue || f.logBytes() > maxLogBytes) {
			err = s.truncateLog(ctx, f)
		}
		if err != nil && ctx.Err() == nil {
			s.o.Logger.Error("cannot clear deleted data from the file of the views; retrying", "file", f.path, "error", err)
		}

		s.mu.Lock()
		if err != nil {
			f.residue = true
		} else {
			f.dropped = f.dropped[drops:]
			for l, removal := range purged {
				l.wiped = removal
			}
		}
		s.mu.Unlock()

		if err == nil && drops > 0 {
			if err := f.releaseSpace(ctx); err != nil && ctx.Err() == nil {
				s.o.Logger.Warn("cannot return the disk space of dropped views; other views will reuse it", "file", f.path, "error", err)
			}
		}
	}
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
func (s *Store) truncateLog(ctx context.Context, f *file) error {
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
			s.interruptReaders(errOverdue)
		}
		if err := retry.Sleep(ctx, wipeInterval); err != nil {
			return err
		}
	}
}

// Erased reports which removals this node's files reflect.
func (s *Store) Erased() (all []retention.ViewProgress) {
	s.inspect(func() {
		if s.strays {
			all = append(all, retention.ViewProgress{})
		}
		if s.file != nil {
			all = append(all, s.file.dropped...)
		}
		for _, t := range s.tables {
			all = append(all, t.erased(t.def.Name)...)
		}
	})
	return all
}

// erased reports which removals the table's pages reflect. view is empty if the table has been dropped. The caller holds
// Store.mu.
func (t *table) erased(view string) (all []retention.ViewProgress) {
	for shard, l := range t.lanes {
		progress := retention.ViewProgress{View: view, Topic: t.plan.topic, Shard: shard}
		if !t.foreign { // the removals of another history are unrelated
			progress.UpTo = l.wiped
		}
		all = append(all, progress)
	}
	return all
}
