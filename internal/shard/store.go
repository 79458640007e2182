package shard

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
)

// store is a replica's log and index, as used by goroutines other than the main loop. Its methods read the state that
// is applied locally, and never wait for the main loop or for a leader. It is safe for concurrent use.
//
// The Core applies entries to the same log, index, tail and removal state, and the maintainer rewrites the files.
type store struct {
	o        Options
	disk     *replica.Disk
	ix       *index.Index
	resolver *resolver
	tail     *tailCache
	removed  *removalState
	// status is the Core's state as last published by the main loop.
	status atomic.Pointer[Status]
	// swaps counts file swaps by compaction. An event location looked up before a swap may be stale.
	swaps atomic.Uint64
	// packing is set while compactDir holds nothing but a copy of a file of the log.
	packing atomic.Bool
	// erased is the last result of ErasedUpTo for which no segment was being fetched, rewritten or deleted.
	erased atomic.Uint64
	// beforeRemoval is the argument of BeforeRemoval, or nil.
	beforeRemoval atomic.Pointer[func(context.Context) error]
	// neededByBackup is the argument of DelayRemovals, or nil.
	neededByBackup atomic.Pointer[func(entry uint64) bool]
	// progressInterval defaults to the constant of the same name. Tests shorten it.
	progressInterval time.Duration

	// filesMu is read-locked while the log or the index is in use, and write-locked to swap or close their files.
	filesMu sync.RWMutex
	closed  bool // guarded by filesMu
}

// acquire takes the read lock, which keeps the log and the index open and unswapped until release. It fails if they are
// closed. The caller must not block while it holds the lock.
func (s *store) acquire() error {
	s.filesMu.RLock()
	if s.closed {
		s.filesMu.RUnlock()
		return s.errClosed()
	}
	return nil
}

// release releases the read lock that acquire took.
func (s *store) release() { s.filesMu.RUnlock() }

// withReadLock runs do under the read lock, unless ctx is done. A long scan calls it once per step, so that a file swap
// or Close can run between steps.
func (s *store) withReadLock(ctx context.Context, do func() error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err := s.acquire(); err != nil {
		return err
	}
	defer s.release()
	return do()
}

// withWriteLock runs do with all reads excluded, so that it can swap or delete files. It fails if the store is closed.
func (s *store) withWriteLock(do func() error) error {
	s.filesMu.Lock()
	defer s.filesMu.Unlock()
	if s.closed {
		return s.errClosed()
	}
	s.swaps.Add(1)
	return do()
}

// closeFiles waits for the reads in progress, makes later ones fail, and closes the log and the index.
func (s *store) closeFiles() error {
	s.filesMu.Lock()
	s.closed = true
	s.filesMu.Unlock()
	err := s.disk.Close()
	if e := s.ix.Close(); err == nil {
		err = e
	}
	return err
}

// errClosed returns the error for calls after Close. Another replica may have replaced this one.
func (s *store) errClosed() error {
	return errs.New(errs.NoLeader, "the replica of shard %d on this node is closed; retry, or use another node", s.o.Number)
}

// position returns the client-visible position of an offset in this shard's current history.
func (s *store) position(offset uint64) position.Position {
	return position.Position{Shard: s.o.Number, History: s.o.Lineage.history(s.status.Load().originalHistory), Offset: offset}
}

// Settings returns the settings stored in the shard's log, such as the segment size and the deduplication window. They
// are zero until a new shard's first leader has written them.
func (s *store) Settings() event.Settings { return s.status.Load().settings }

// DedupWindow returns the settings that define the deduplication window, as an event count and a maximum age. The
// age is greater than configured for some time after a recovery.
func (s *store) DedupWindow() event.Settings {
	w := s.Settings()
	w.IDWindow = s.o.Lineage.widen(w.IDWindow, s.o.Clock.Now().UnixNano())
	return w
}

// Segments lists the segments of the shard's log, oldest first. It returns nil once the shard is closed.
func (s *store) Segments() []seglog.Segment {
	if s.acquire() != nil {
		return nil
	}
	defer s.release()
	return s.disk.Log.Segments()
}
