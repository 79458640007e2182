package shard

import (
	"sync"

	"github.com/gesta-db/gesta/internal/replica"
)

// tailBytes is how much of the end of the log is kept in memory. It covers a few seconds on a busy shard, so that a
// reader at the tail never touches the disk.
const tailBytes = 16 << 20

// tailCache caches the newest applied entries for readers, and wakes the readers that wait for more. It is safe for
// concurrent use.
type tailCache struct {
	mu      sync.Mutex
	limit   int // maximum of bytes
	bytes   int // total size of entries
	evicted int // total size of the evicted entries that the array of entries may still refer to
	entries []tailEntry
	last    uint64        // the newest applied offset
	grown   chan struct{} // closed and replaced when events are added
	closed  bool
	ended   chan struct{} // closed when the tail is closed
	watch   *watchers
}

// tailEntry is an entry with the offsets of its events. It has no events if first > last.
type tailEntry struct {
	index       uint64
	first, last uint64
	data        []byte
}

// newTailCache returns an empty cache that keeps about limit bytes of entries.
func newTailCache(limit int) *tailCache {
	return &tailCache{limit: limit, grown: make(chan struct{}), ended: make(chan struct{}), watch: newWatchers()}
}

// add appends an applied entry whose events have the offsets first to last, evicts the oldest entries beyond the size
// limit, and wakes the waiting readers. An entry without events is not cached.
func (t *tailCache) add(e replica.Entry, first, last uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.last = last; first > last {
		return
	}
	t.entries = append(t.entries, tailEntry{index: e.Index, first: first, last: last, data: e.Data})
	t.bytes += len(e.Data)
	n := 0
	for t.bytes > t.limit && n < len(t.entries)-1 {
		t.bytes -= len(t.entries[n].data)
		t.evicted += len(t.entries[n].data)
		n++
	}
	// Readers share the array, so evicted entries cannot be cleared. Only a new array releases them.
	if t.entries = t.entries[n:]; t.evicted > t.limit/8 {
		t.entries, t.evicted = append(make([]tailEntry, 0, len(t.entries)*5/4), t.entries...), 0
	}
	close(t.grown)
	t.grown = make(chan struct{})
}

// drop evicts the entries before the given one.
func (t *tailCache) drop(before uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	n := 0
	for n < len(t.entries) && t.entries[n].index < before {
		t.bytes -= len(t.entries[n].data)
		n++
	}
	t.entries = t.entries[n:]
}

// set initializes the last offset when the log is opened.
func (t *tailCache) set(last uint64) {
	t.mu.Lock()
	t.last = last
	t.mu.Unlock()
}

// close wakes all waiting readers and reports to them that the shard has stopped.
func (t *tailCache) close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.closed {
		t.closed = true
		close(t.grown)
		close(t.ended)
	}
}

// end returns the newest applied offset, a channel that is closed when a newer one is applied, and whether the shard
// has stopped.
func (t *tailCache) end() (last uint64, grown <-chan struct{}, closed bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.last, t.grown, t.closed
}

// from returns the entry that contains offset and all later ones, or nil if they are not all in memory. The entries are
// not copied; their data is immutable.
func (t *tailCache) from(offset uint64) []tailEntry {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.entries) == 0 || offset < t.entries[0].first {
		return nil
	}
	lo, hi := 0, len(t.entries)
	for lo < hi {
		if mid := (lo + hi) / 2; t.entries[mid].last < offset {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	return t.entries[lo:len(t.entries):len(t.entries)]
}

// entry returns an entry's data if it is in memory.
func (t *tailCache) entry(index uint64) ([]byte, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	lo, hi := 0, len(t.entries)
	for lo < hi {
		if mid := (lo + hi) / 2; t.entries[mid].index < index {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	if lo < len(t.entries) && t.entries[lo].index == index {
		return t.entries[lo].data, true
	}
	return nil, false
}
