package seglog

import (
	"errors"
	"io/fs"
	"slices"
	"sync"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/vfs"
)

// defaultOpen is how many stay open. A log may have more segments than a process may have files.
const defaultOpen = 256

// files are those of sealed segments that are open. One that nobody reads is closed for another, and opened again by the next read.
type files struct {
	fs   vfs.FS
	mu   sync.Mutex
	open []*file
	hand int // the next one to be closed, if nobody has read it since it was passed
	most int
}

// keep lets a file that is open, and not written any more, be closed while nobody reads it.
func (p *files) keep(h *file) {
	h.among = p
	p.add(h)
}

// add notes that a file is open, and closes another one if there are too many. While all are being read there may be more.
func (p *files) add(h *file) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for range 2 * len(p.open) {
		if len(p.open) < p.most {
			break
		}
		p.hand %= len(p.open)
		if old := p.open[p.hand]; old.wanted.Swap(false) || !old.shut() {
			p.hand++
			continue
		}
		p.open = slices.Delete(p.open, p.hand, p.hand+1)
	}
	p.open = append(p.open, h)
}

// isShut is added to the references of a file that is closed, and opened again by the next read.
const isShut = 1 << 32

// shut closes a file that nobody reads; false when somebody does. What the log has let go of is closed already.
func (h *file) shut() bool {
	f := h.f
	if h.refs.CompareAndSwap(1, isShut+1) {
		_ = f.Close() // nothing was written since it was synced
		return true
	}
	return h.refs.Load() == 0
}

// reopen opens a file again that was shut, unless the log lets go of it meanwhile.
func (h *file) reopen() error {
	h.opening.Lock()
	defer h.opening.Unlock()
	if h.refs.Load() != isShut+1 {
		return nil
	}
	f, err := h.among.fs.Open(h.path)
	if err != nil && h.refs.Load() != isShut+1 {
		return nil // it was removed
	}
	if errors.Is(err, fs.ErrNotExist) {
		return corrupt(h.path, 0, "file is missing")
	}
	if err != nil {
		return errs.New(errs.Unavailable, "seglog: open %s: %w", h.path, err)
	}
	h.f = f
	if !h.refs.CompareAndSwap(isShut+1, 1) {
		return f.Close()
	}
	h.among.add(h)
	return nil
}
