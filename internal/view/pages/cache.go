package pages

import (
	"math/rand/v2"
	"sync/atomic"
)

const (
	// ways is the number of slots that can hold a given page or frame. Their states share one line of the CPU's cache.
	ways = 8
	// missesPerEviction keeps a large scan from emptying the cache, and from paying for a slot with each page.
	missesPerEviction = 16
)

// The state of a slot is one word, so that a slot is identified and pinned in one step.
//
//	0                   free, and its bytes are zero
//	key | 1             being read from disk
//	key | ready | pins  cached
//	pins                dropped, but still in use
const (
	pinMask = ready - 1
	ready   = 1 << 23
	// A key is one of these two bits, and the number of the page or frame.
	pageBit     = 1 << 24
	frameBit    = 1 << 25
	numberShift = 26
	keyMask     = ^uint64(ready | pinMask)
)

func pageKey(page int64) uint64   { return uint64(page)<<numberShift | pageBit }
func frameKey(frame int64) uint64 { return uint64(frame)<<numberShift | frameBit }

// cache holds verified pages of one database, and frames of its WAL, for all connections that run queries. It has no
// lock. A nil cache is empty.
//
// Invariant: a ready slot has the bytes that a read of its place in the file would return, unless a change of that
// place is in progress. The cache knows nothing of transactions. SQLite still decides which page or frame belongs to a
// snapshot, and gets the same bytes as without the cache.
//
// Every change of a file drops the affected slots after it has reached the file, and before it returns, even if it
// fails. Four cases need an argument:
//
//  1. A read races with a write. Suppose that a query reads page 7, a checkpoint writes page 7 and finds nothing to
//     drop, and the query then adds its old copy. To prevent that, a reader puts the key into the slot before it reads.
//     Either the drop finds the key, and the slot never becomes ready, or the read has begun after the write.
//  2. A dropped slot is pinned. It loses its key at once, so no other reader finds it. Its bytes stay unchanged until the
//     last unpin, like a page in a connection's own cache. A pinned slot is never evicted.
//  3. The WAL restarts, so frame 3 now belongs to another page. SQLite reads no frame that it has not written since the
//     restart, and that write has dropped the old one. The restart itself drops all frames, to free their slots.
//  4. The file is replaced. The new file has another name, and thus its own Layer and cache. Queries that still read the
//     old file cannot reach that.
//
// A dropped slot is zeroed, so the cache keeps no data that has left the files.
type cache struct {
	memory    []byte
	sets      int
	usable    int             // the slots of a set that have memory: all, unless the cache of a test is smaller than one set
	states    []atomic.Uint64 // the slots of a set are adjacent
	evictions atomic.Int64
}

func newCache(memory []byte) *cache {
	pages := len(memory) / PageBytes
	sets := max(1, pages/ways)
	return &cache{memory: memory, sets: sets, usable: min(ways, pages), states: make([]atomic.Uint64, sets*ways)}
}

// firstSlot returns the first slot of a key's set. Consecutive pages have consecutive sets, so they fill the cache evenly.
func (c *cache) firstSlot(key uint64) int { return int(uint32(key>>numberShift)%uint32(c.sets)) * ways }

// offsetOf returns the place of a slot in memory, and slotAt reverses that. The first slots of all sets are adjacent, so
// that a small database touches little memory even if the system uses huge pages.
func (c *cache) offsetOf(slot int) int { return (slot%ways*c.sets + slot/ways) * PageBytes }

func (c *cache) slotAt(offset int) int {
	index, sets := uint32(offset/PageBytes), uint32(c.sets)
	return int(index%sets*ways + index/sets)
}

func (c *cache) data(slot int) []byte { return c.memory[c.offsetOf(slot):][:PageBytes] }

// pin returns a pinned slot with the data of a key. After a miss, it may call read, which fills the slot and reports
// whether it has verified the data. Unless ok is set, the caller must read the file itself.
func (c *cache) pin(key uint64, read func([]byte) bool) (slot int, ok bool) {
	first := c.firstSlot(key)
	for slot := first; slot < first+ways; slot++ {
		state := &c.states[slot]
		for s := state.Load(); s&^pinMask == key|ready; s = state.Load() {
			if state.CompareAndSwap(s, s+1) {
				return slot, true
			}
		}
	}
	slot, ok = c.claim(key, first)
	if !ok {
		return 0, false
	}
	state := &c.states[slot]
	ok = read(c.data(slot)) && state.CompareAndSwap(key|1, key|ready|1)
	if !ok {
		state.And(pinMask)
		c.unpin(slot)
	}
	return slot, ok
}

// claim assigns a free slot of a set to a key, or occasionally a random unpinned one, and pins it.
func (c *cache) claim(key uint64, first int) (slot int, ok bool) {
	for slot := first; slot < first+c.usable; slot++ {
		if c.states[slot].Load() == 0 {
			return slot, c.states[slot].CompareAndSwap(0, key|1)
		}
	}
	way := rand.IntN(c.usable * missesPerEviction)
	if way >= c.usable {
		return 0, false
	}
	slot = first + way
	s := c.states[slot].Load()
	ok = s&pinMask == 0 && c.states[slot].CompareAndSwap(s, key|1)
	if ok {
		c.evictions.Add(1)
	}
	return slot, ok
}

func (c *cache) unpin(slot int) {
	state := &c.states[slot]
	for s := state.Load(); s != 1; s = state.Load() {
		if state.CompareAndSwap(s, s-1) {
			return
		}
	}
	// This is the last pin of a dropped slot, so no other goroutine can change the state.
	clear(c.data(slot))
	state.Store(0)
}

// drop removes a key. It may have several slots, if connections have missed it at the same time.
func (c *cache) drop(key uint64) {
	if c == nil {
		return
	}
	first := c.firstSlot(key)
	for slot := first; slot < first+ways; slot++ {
		c.dropSlot(slot, func(k uint64) bool { return k == key })
	}
}

// dropAll removes the keys that match.
func (c *cache) dropAll(matches func(key uint64) bool) {
	if c == nil {
		return
	}
	for slot := range c.states {
		c.dropSlot(slot, matches)
	}
}

func (c *cache) dropSlot(slot int, matches func(key uint64) bool) {
	state := &c.states[slot]
	for s := state.Load(); s&keyMask != 0 && matches(s&keyMask); s = state.Load() {
		pins := s & pinMask
		if !state.CompareAndSwap(s, max(pins, 1)) {
			continue
		}
		if pins == 0 { // the pin is ours, and keeps the slot from being claimed while it is zeroed
			c.unpin(slot)
		}
		return
	}
}

// SetCache adds a cache to the layer. The memory must be zero, have room for a page, and stay valid until Close.
// It is touched only as the cache fills. SetCache may be called only once.
func (l *Layer) SetCache(memory []byte) { l.cache.Store(newCache(memory)) }

// ClearCache drops all pages and frames. A pinned page is zeroed when its query releases it.
func (l *Layer) ClearCache() { l.cache.Load().dropAll(func(uint64) bool { return true }) }

// Evictions returns the number of times that the cache has replaced an entry for lack of space.
func (l *Layer) Evictions() int64 {
	if c := l.cache.Load(); c != nil {
		return c.evictions.Load()
	}
	return 0
}

func (l *Layer) dropPage(page int64)   { l.cache.Load().drop(pageKey(page)) }
func (l *Layer) dropFrame(frame int64) { l.cache.Load().drop(frameKey(frame)) }

func (l *Layer) dropPagesFrom(page int64) {
	l.cache.Load().dropAll(func(key uint64) bool { return key&pageBit != 0 && key >= pageKey(page) })
}

func (l *Layer) dropFrames() {
	l.cache.Load().dropAll(func(key uint64) bool { return key&frameBit != 0 })
}

// UseCache makes a connection that never writes read through the cache, and reports whether the layer has one.
func (c *Conn) UseCache() bool {
	c.cache = c.layer.cache.Load()
	return c.cache != nil
}

// Pin returns the offset, in the cache's memory, of a page of the database. The page stays there until Unpin is called
// with that offset. Unless ok is set, the caller must use ReadAt, which also reports any error.
func (c *Conn) Pin(page int64) (offset int, ok bool) {
	if c.cache == nil {
		return 0, false
	}
	slot, ok := c.cache.pin(pageKey(page), func(data []byte) bool {
		intact, err := c.layer.readPage(c.database, data, page)
		return intact && err == nil
	})
	return c.cache.offsetOf(slot), ok
}

// Unpin releases the result of Pin.
func (c *Conn) Unpin(offset int) { c.cache.unpin(c.cache.slotAt(offset)) }

// readCached copies the page of a frame from the cache, and reports whether it has done so.
func (f logFile) readCached(data []byte, offset int64) bool {
	if f.cache == nil || len(data) != PageBytes {
		return false
	}
	slot, ok := f.cache.pin(frameKey(frameAt(offset)), func(data []byte) bool { return f.readFrame(data, offset) == nil })
	if ok {
		copy(data, f.cache.data(slot))
		f.cache.unpin(slot)
	}
	return ok
}
