package crashfs

import (
	"bytes"
	"maps"
)

const (
	pageBytes   = 4096
	sectorBytes = 512
)

// page is a page of file data. It is immutable once it is shared. A nil *page is all zeros.
type page struct {
	owner *owner
	bytes [pageBytes]byte
}

// owner is the identity of the one writer that may modify a page in place. The struct is not empty, because pointers to
// zero-size values may be equal.
type owner struct{ _ byte }

var zeros [pageBytes]byte

// data is a file's contents: the current bytes, plus the information to restore the synced state and replay later
// writes.
type data struct {
	pages        []*page // enough pages for size
	size         int64
	owner        *owner        // replaced at each sync, so that synced pages are copied on write
	synced       map[int]*page // the on-disk versions of pages that have changed
	clean        map[int]bool  // pages that a failed sync marked clean; not written until they change again
	syncedSize   int64
	pending      []write
	failedWrites int // number of pending writes that a failed sync covered
}

// write is a write or a truncation since the last sync.
type write struct {
	truncate bool
	off      int64 // for a truncation, the new size
	length   int64
	bytes    []byte // nil when all are zero
}

func newData() *data { return &data{owner: new(owner), synced: map[int]*page{}, clean: map[int]bool{}} }

func pagesFor(size int64) int { return int((size + pageBytes - 1) / pageBytes) }

// sync makes the dirty pages durable. f decides the outcome of the writes that an earlier sync failed to persist.
func (d *data) sync(f crashPolicy) {
	if len(d.pending) == d.failedWrites {
		return
	}
	d.resolveFailedWrites(f)
	maps.DeleteFunc(d.synced, func(i int, _ *page) bool { return !d.clean[i] })
	d.syncedSize = d.sizeAfterPending()
	d.pending = nil
	d.owner = new(owner)
}

// sizeAfterPending returns the on-disk size after the pending changes are written. It is the file's size, unless a
// failed sync left the end of the file clean.
func (d *data) sizeAfterPending() int64 {
	size := d.syncedSize
	for _, w := range d.pending {
		if w.truncate {
			size = w.off
		} else {
			size = max(size, min(int64(pagesFor(w.off+w.length))*pageBytes, d.size))
		}
	}
	return size
}

// fail simulates a failed sync: the pages are marked clean, and their on-disk content is undetermined.
func (d *data) fail() {
	for _, w := range d.pending[d.failedWrites:] {
		for i := int(w.off / pageBytes); i < pagesFor(w.off+w.length); i++ {
			d.clean[i] = true
		}
	}
	d.failedWrites = len(d.pending)
	d.owner = new(owner)
}

// resolveFailedWrites determines which of the writes covered by a failed sync reached the disk.
func (d *data) resolveFailedWrites(f crashPolicy) {
	if d.failedWrites == 0 {
		return
	}
	disk := d.lastSynced()
	f.bytes(d.pending[:d.failedWrites], disk)
	clear(d.synced)
	for i := range max(len(d.pages), len(disk.pages)) {
		if old := disk.at(i); !old.equal(d.at(i)) {
			d.synced[i] = old
		}
	}
	d.syncedSize = disk.size
	d.pending, d.failedWrites = d.pending[d.failedWrites:], 0
}

// evict evicts a clean page, so that reads return its on-disk version.
func (d *data) evict(i int) {
	if old, other := d.synced[i]; other && i < len(d.pages) {
		d.pages[i] = old
	}
	delete(d.synced, i)
	delete(d.clean, i)
}

func (d *data) at(i int) *page {
	if i < len(d.pages) {
		return d.pages[i]
	}
	return nil
}

func (p *page) equal(o *page) bool {
	if p == o {
		return true
	}
	a, b := &zeros, &zeros
	if p != nil {
		a = &p.bytes
	}
	if o != nil {
		b = &o.bytes
	}
	return *a == *b
}

func (d *data) settle() {
	clear(d.synced)
	d.pending = nil
	d.syncedSize = d.size
	d.owner = new(owner)
}

func (d *data) readAt(b []byte, off int64) int {
	if off >= d.size {
		return 0
	}
	n := int(min(int64(len(b)), d.size-off))
	for rest := b[:n]; len(rest) > 0; {
		from := int(off % pageBytes)
		part := rest[:min(len(rest), pageBytes-from)]
		if p := d.pages[off/pageBytes]; p != nil {
			copy(part, p.bytes[from:])
		} else {
			clear(part)
		}
		rest, off = rest[len(part):], off+int64(len(part))
	}
	return n
}

// writeAt applies a write and records it as pending until the next sync.
func (d *data) writeAt(b []byte, off int64) {
	w := write{off: off, length: int64(len(b))}
	if !allZero(b) {
		w.bytes = bytes.Clone(b)
	}
	d.pending = append(d.pending, w)
	d.put(w, 0, w.length)
}

// truncate sets the size and records the change as pending until the next sync.
func (d *data) truncate(size int64) {
	w := write{truncate: true, off: size}
	d.pending = append(d.pending, w)
	d.resize(size)
}

// put applies the bytes [from, to) of w.
func (d *data) put(w write, from, to int64) {
	d.resize(max(d.size, w.off+to))
	for from < to {
		at := w.off + from
		in := int(at % pageBytes)
		n := min(to-from, int64(pageBytes-in))
		if w.bytes == nil {
			d.zeroPage(int(at/pageBytes), in, in+int(n))
		} else {
			copy(d.writablePage(int(at / pageBytes)).bytes[in:], w.bytes[from:from+n])
		}
		from += n
	}
}

func (d *data) zeroPage(i, from, to int) {
	switch {
	case d.pages[i] == nil:
		delete(d.clean, i)
	case from == 0 && to == pageBytes:
		d.saveSyncedPage(i)
		d.pages[i] = nil
	default:
		clear(d.writablePage(i).bytes[from:to])
	}
}

// writablePage returns page i for writing, copying it if it is shared.
func (d *data) writablePage(i int) *page {
	p := d.pages[i]
	if p != nil && p.owner == d.owner {
		return p
	}
	d.saveSyncedPage(i)
	fresh := &page{owner: d.owner}
	if p != nil {
		fresh.bytes = p.bytes
	}
	d.pages[i] = fresh
	return fresh
}

// saveSyncedPage saves the synced version of page i before its first change after a sync.
func (d *data) saveSyncedPage(i int) {
	delete(d.clean, i)
	if i >= pagesFor(d.syncedSize) {
		return
	}
	if _, known := d.synced[i]; !known {
		d.synced[i] = d.pages[i]
	}
}

func (d *data) resize(size int64) {
	n := pagesFor(size)
	for i := n; i < len(d.pages); i++ {
		d.saveSyncedPage(i)
	}
	if n <= len(d.pages) {
		clear(d.pages[n:])
		d.pages = d.pages[:n]
	} else {
		d.pages = append(d.pages, make([]*page, n-len(d.pages))...)
	}
	if size < d.size && size%pageBytes != 0 {
		d.zeroPage(n-1, int(size%pageBytes), pageBytes)
	}
	d.size = size
}

// flip inverts the lowest bit of one byte, in both the current and the synced data.
func (d *data) flip(off int64) {
	i, in := int(off/pageBytes), off%pageBytes
	if old, changed := d.synced[i]; changed {
		d.synced[i] = old.flipped(in)
	}
	d.pages[i] = d.pages[i].flipped(in)
}

func (p *page) flipped(in int64) *page {
	corrupted := new(page)
	if p != nil {
		corrupted.bytes = p.bytes
	}
	corrupted.bytes[in] ^= 1
	return corrupted
}

// clone returns a copy that shares all pages. Both sides copy on write afterwards.
func (d *data) clone() *data {
	c := *d
	c.pages = append([]*page(nil), d.pages...)
	c.pending = append([]write(nil), d.pending...)
	c.synced = maps.Clone(d.synced)
	c.clean = maps.Clone(d.clean)
	c.owner, d.owner = new(owner), new(owner)
	return &c
}

// lastSynced returns the data that is certain to be on disk.
func (d *data) lastSynced() *data {
	n := newData()
	n.pages = make([]*page, pagesFor(d.syncedSize))
	copy(n.pages, d.pages)
	for i, p := range d.synced {
		if i < len(n.pages) {
			n.pages[i] = p
		}
	}
	n.size, n.syncedSize = d.syncedSize, d.syncedSize
	return n
}

func allZero(b []byte) bool {
	for len(b) > pageBytes {
		if !bytes.Equal(b[:pageBytes], zeros[:]) {
			return false
		}
		b = b[pageBytes:]
	}
	return bytes.Equal(b, zeros[:len(b)])
}
