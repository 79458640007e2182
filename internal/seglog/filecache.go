package seglog

import (
	"errors"
	"io/fs"
	"slices"
	"sync"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
)

// defaultOpen is the default for Options.OpenFiles. A log can have more segments than the process has file descriptors.
const defaultOpen = 256

// fileCache limits the number of open sealed segment files. It closes idle files using the CLOCK algorithm, and the
// next read reopens them.
type fileCache struct {
	fs     vfs.FS
	frames *frameCache // may be nil
	mu     sync.Mutex
	open   []*file
	hand   int // the next eviction candidate
	limit  int
}

// manage makes an open file that is no longer written eligible for eviction.
func (p *fileCache) manage(h *file) {
	h.cache = p
	p.add(h)
}

// add records an open file and evicts another if the cache is full. The limit is exceeded while all files are being
// read.
func (p *fileCache) add(h *file) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for range 2 * len(p.open) {
		if len(p.open) < p.limit {
			break
		}
		p.hand %= len(p.open)
		if old := p.open[p.hand]; old.referenced.Swap(false) || !old.evict() {
			p.hand++
			continue
		}
		p.open = slices.Delete(p.open, p.hand, p.hand+1)
	}
	p.open = append(p.open, h)
}

// evictedFlag is added to the reference count of a file that was closed and will be reopened by the next read.
const evictedFlag = 1 << 32

// evict closes the file and returns true, unless it is being read. A file that the log has released is already closed.
func (h *file) evict() bool {
	f := h.f
	if h.refs.CompareAndSwap(1, evictedFlag+1) {
		_ = f.Close() // nothing was written since the last fsync
		return true
	}
	return h.refs.Load() == 0
}

// reopen opens an evicted file, unless the log releases it concurrently.
func (h *file) reopen() error {
	h.opening.Lock()
	defer h.opening.Unlock()
	if h.refs.Load() != evictedFlag+1 {
		return nil
	}
	f, err := h.cache.fs.Open(h.path)
	if err == nil && h.mayBePacked.Load() {
		f, err = unpack(f, h.path, h.cache.frames)
	}
	if err != nil && h.refs.Load() != evictedFlag+1 {
		return nil // it was removed
	}
	if errors.Is(err, fs.ErrNotExist) {
		return corrupt(h.path, 0, "file is missing")
	}
	if err != nil {
		return errs.New(errs.Unavailable, "seglog: open %s: %w", h.path, err)
	}
	h.f = f
	if !h.refs.CompareAndSwap(evictedFlag+1, 1) {
		return f.Close()
	}
	h.cache.add(h)
	return nil
}
