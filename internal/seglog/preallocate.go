package seglog

import (
	"errors"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
)

const (
	spareName   = "next.tmp"    // a preallocated file without a header
	rewriteName = "rewrite.tmp" // the segment that a truncation rewrites
	fillBytes   = 256 << 10     // zeros written per fsync; 4 MiB doubles the wait of a concurrent append
	growBytes   = 1 << 20       // maximum growth step of a file that is not preallocated
	// bulkBytes is the batch size from which writing every byte twice costs more than the metadata update that it saves.
	bulkBytes = 128 << 10
)

// spare is a file of zeros that will become a segment.
type spare struct {
	f         vfs.File
	path      string
	size      int64
	unwritten bool // the zeros were allocated instead of written
}

// discard closes and removes the file.
func (s *spare) discard(fsys vfs.FS) {
	_ = s.f.Close()
	_ = fsys.Remove(s.path) // Open removes it if this fails
}

// alignPage rounds n up to a multiple of the page size.
func alignPage(n int64) int64 { return (n + pageBytes - 1) &^ (pageBytes - 1) }

// fullBytes returns the size of a preallocated file: the segment size plus room for batch headers, marks and the last
// entry.
func fullBytes(segmentBytes int64) int64 {
	return alignPage(pageBytes + segmentBytes + segmentBytes/16)
}

// growthStep returns the step by which a file grows beyond its preallocated size.
func growthStep(segmentBytes int64) int64 { return min(growBytes, segmentBytes/16) }

// zeroFill is the read-only buffer that writeZeros writes.
var zeroFill [fillBytes]byte

// writeZeros fills the range [from, to) of f with zeros.
func writeZeros(f vfs.File, from, to int64) error {
	for from < to {
		n := min(int64(len(zeroFill)), to-from)
		if _, err := f.WriteAt(zeroFill[:n], from); err != nil {
			return err
		}
		from += n
	}
	return nil
}

// Preallocate creates the next segment's file, durable and at its full size. Unless the previous segment had large
// batches, the file is zero-filled, so that appends only overwrite and their syncs update no metadata. That can take as
// long as writing a segment. Call Preallocate after each roll, concurrently with Append. It does nothing if the file
// exists. A failure (errs.NoSpace or errs.Unavailable) leaves the log unchanged.
func (l *Log) Preallocate() error {
	if err := l.usable(); err != nil {
		return err
	}
	l.preallocating.Lock()
	defer l.preallocating.Unlock()
	if err := l.usable(); err != nil {
		return err // closed while waiting for the lock
	}
	size := fullBytes(l.state.Load().active.head.segmentBytes)
	if l.next != nil && l.next.size >= size {
		return nil
	}
	began := now(l.o.Listener)
	if err := l.ensureSpare(size); err != nil {
		return err
	}
	if l.o.Listener.Preallocated != nil {
		l.o.Listener.Preallocated(time.Since(began))
	}
	return nil
}

// PreallocatedBytes returns the unused space in the unsealed segments and in the next segment's file. It does not wait
// for Preallocate, so it can be outdated while that runs.
func (l *Log) PreallocatedBytes() int64 {
	if l.preallocating.TryLock() {
		var size int64
		if l.next != nil {
			size = l.next.size
		}
		l.spareBytes.Store(size)
		l.preallocating.Unlock()
	}
	s := l.state.Load()
	total := l.spareBytes.Load() + s.active.unusedBytes()
	for _, full := range s.full {
		total += full.unusedBytes()
	}
	return total
}

// unusedBytes returns the preallocated space after the segment's batches, which sealing releases.
func (s *segment) unusedBytes() int64 {
	if s.foot != nil {
		return 0
	}
	return max(s.size-s.end, 0)
}

// ensureSpare ensures that the next segment's file exists with at least size bytes. The caller must hold
// l.preallocating.
func (l *Log) ensureSpare(size int64) error {
	if l.next == nil {
		s, err := makeSpare(l.o.FS, filepath.Join(l.o.Dir, spareName))
		if err != nil {
			return err
		}
		l.next = s
	}
	was := l.next.size
	if err := l.next.grow(size, l.bulk); err != nil {
		path := l.next.path
		if was == 0 || l.next.truncate(was) != nil {
			l.next.discard(l.o.FS)
			l.next = nil
		}
		return spareError(path, err)
	}
	return nil
}

// shrinkSpare frees space from the next segment's file when the disk is full, so that in-flight entries, and the
// entries that free disk space, can still be stored.
func (l *Log) shrinkSpare(bytes int64) bool {
	l.preallocating.Lock()
	defer l.preallocating.Unlock()
	return l.next != nil && l.next.size-bytes >= 2*pageBytes && l.next.truncate(l.next.size-bytes) == nil
}

// truncate shrinks the file to size.
func (s *spare) truncate(size int64) error {
	err := s.f.Truncate(size)
	if err == nil {
		s.size = size
	}
	return err
}

// makeSpare creates an empty file at path, replacing any existing one.
func makeSpare(fsys vfs.FS, path string) (*spare, error) {
	if err := fsys.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, errs.New(errs.Unavailable, "seglog: remove %s: %w", path, err)
	}
	f, err := fsys.Create(path)
	if err != nil {
		return nil, spareError(path, err)
	}
	return &spare{f: f, path: path}, nil
}

// grow extends the file with zeros up to size. If bulk is set and the volume supports it, grow only allocates them.
// Otherwise it writes them and syncs in small steps, because one large fsync would delay those of concurrent appends.
func (s *spare) grow(size int64, bulk bool) error {
	if a, ok := s.f.(vfs.Allocator); ok && bulk && s.size < size {
		switch err := a.Allocate(size); {
		case noSpace(err):
			return err // a partial allocation may occupy all free space, so the caller must release it at once
		case err == nil:
			if err := s.f.SyncData(); err != nil {
				return err
			}
			s.size, s.unwritten = size, true
		}
	}
	for s.size < size {
		to := min(s.size+fillBytes, size)
		if err := writeZeros(s.f, s.size, to); err != nil {
			return err
		}
		if err := s.f.SyncData(); err != nil {
			return err
		}
		s.size = to
	}
	return nil
}

// isBulk reports whether the segment's batches are large on average.
func (t *tail) isBulk() bool { return t.seq > 0 && t.end/int64(t.seq) >= bulkBytes }

// fillAhead writes zeros after a small batch of n bytes that reaches unwritten space. The batch's sync covers them, and
// the syncs of the following batches then update no metadata.
func (t *tail) fillAhead(n int) error {
	from := alignPage(t.end + int64(n))
	if !t.unwritten || n >= bulkBytes || from <= t.filled {
		return nil
	}
	t.filled = min(from+fillBytes, t.size)
	return writeZeros(t.file.f, from, t.filled)
}

// spareError returns the error for a failure to create or extend the next segment's file.
func spareError(path string, err error) error {
	if noSpace(err) {
		return errs.New(errs.NoSpace, "seglog: no space for the next segment, %s: %w; free space on the volume", path, err)
	}
	return errs.New(errs.Unavailable, "seglog: create %s for the next segment: %w", path, err)
}
