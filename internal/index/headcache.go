package index

import (
	"bytes"
	"encoding/binary"
	"sync"
	"sync/atomic"
)

const (
	headParts = 32
	headPage  = 16 << 10
	// headFixed is the size of an entry without topic and key: their lengths, the use bit, the revision and the offset.
	headFixed = 1 + 2 + 1 + 8 + 8
)

// headCache caches the heads of streams in the ingested segments. Revision 0 means that a stream has no events there.
// An entry consists of bytes in a page and a word in a hash table, about 30 bytes plus topic and key, with no pointers
// for the garbage collector to scan. When the budget is exhausted, the oldest page is evicted, except for up to half a
// page of entries that were used since they were written.
//
// While the cache holds every ingested stream, a miss proves that the stream does not exist, so new streams need no
// segment lookup.
type headCache struct {
	// partial is set while an ingested stream may never have been inserted.
	partial atomic.Bool
	epoch   atomic.Uint64 // number of calls to markPartial
	epochMu sync.Mutex
	// generation increases when a segment is ingested. Heads that were looked up before must not be inserted
	// afterwards.
	generation atomic.Uint64
	parts      [headParts]headPart
}

// headPart is one of the partitions of a headCache, with its own lock and memory budget. It is a hash table that points
// into a ring of pages. An entry in a page is laid out as: topic length u8, key length u16, use bit u8, revision u64,
// offset u64, topic, key.
type headPart struct {
	mu      sync.Mutex
	budget  int
	words   []uint64 // 32 hash bits, then the entry's page and offset plus one
	n       int      // number of words in use
	pages   [][]byte
	oldest  int  // the next page to evict; the one before it is being filled
	filled  bool // the budget is exhausted, so pages are reused
	evicted bool // an entry was evicted or did not fit

	hits, misses uint64
}

// newHeadCache returns an empty cache that uses at most budget bytes.
func newHeadCache(budget int64) *headCache {
	h := &headCache{}
	for i := range h.parts {
		h.parts[i].budget = int(budget) / headParts
		h.parts[i].words = make([]uint64, 64)
	}
	return h
}

// part returns the partition for a stream hash.
func (h *headCache) part(hash uint64) *headPart { return &h.parts[hash%headParts] }

// get returns a stream's cached head, or false if the cache cannot answer.
func (h *headCache) get(hash uint64, topic, key []byte) (Head, bool) {
	p := h.part(hash)
	p.mu.Lock()
	e := p.find(hash, topic, key)
	if e == nil {
		known := !p.evicted && !h.partial.Load()
		p.misses++
		p.mu.Unlock()
		return Head{}, known
	}
	e[3] = 1
	p.hits++
	head := Head{Revision: binary.LittleEndian.Uint64(e[4:]), Offset: binary.LittleEndian.Uint64(e[12:])}
	p.mu.Unlock()
	return head, true
}

// put inserts a head that was looked up in the given generation. It never replaces a newer head.
func (h *headCache) put(hash uint64, topic, key []byte, head Head, generation uint64) {
	p := h.part(hash)
	p.mu.Lock()
	defer p.mu.Unlock()
	if generation != h.generation.Load() {
		return
	}
	e := p.find(hash, topic, key)
	if e == nil {
		e = p.insert(hash, topic, key)
	}
	p.storeIfNewer(e, head)
}

// storeIfNewer stores a head in an entry, unless the entry has a newer one.
func (p *headPart) storeIfNewer(e []byte, head Head) {
	if e != nil && binary.LittleEndian.Uint64(e[4:]) <= head.Revision {
		binary.LittleEndian.PutUint64(e[4:], head.Revision)
		binary.LittleEndian.PutUint64(e[12:], head.Offset)
	}
}

// hasRoom reports whether an entry of this size fits without an eviction.
func (p *headPart) hasRoom(size int) bool {
	need := 0
	if p.n >= len(p.words)/8*7 {
		need += len(p.words) * 8
	}
	if !p.fits(size) {
		need += headPage
	}
	return !p.filled && size <= headPage/4 && p.bytes()+need <= p.budget
}

// fill inserts a head without evicting another. It returns false if there is no room or if markPartial was called since
// epoch was read. It needs no generation: while there is room nothing has been evicted, so any newer head is still in
// the cache.
func (h *headCache) fill(topic, key []byte, head Head, epoch uint64) bool {
	hash := streamHash(topic, key)
	p := h.part(hash)
	p.mu.Lock()
	defer p.mu.Unlock()
	if h.epoch.Load() != epoch {
		return false
	}
	e := p.find(hash, topic, key)
	if e == nil {
		if p.evicted = p.evicted || !p.hasRoom(headFixed+len(topic)+len(key)); p.evicted {
			return false
		}
		e = p.insert(hash, topic, key)
	}
	p.storeIfNewer(e, head)
	return true
}

// markComplete records that every ingested stream is cached, unless markPartial was called since epoch was read.
func (h *headCache) markComplete(epoch uint64) {
	h.epochMu.Lock()
	defer h.epochMu.Unlock()
	if h.epoch.Load() == epoch {
		h.partial.Store(false)
	}
}

// markPartial records that some ingested streams may not be cached.
func (h *headCache) markPartial() {
	h.epochMu.Lock()
	defer h.epochMu.Unlock()
	h.partial.Store(true)
	h.epoch.Add(1)
}

// clear empties the cache. A miss then no longer proves absence.
func (h *headCache) clear() {
	h.markPartial()
	for i := range h.parts {
		p := &h.parts[i]
		p.mu.Lock()
		p.words, p.n, p.pages, p.oldest, p.filled = make([]uint64, 64), 0, nil, 0, false
		p.mu.Unlock()
	}
}

// measure adds the cache's memory use and counters to m.
func (h *headCache) measure(m *Metrics) {
	for i := range h.parts {
		p := &h.parts[i]
		p.mu.Lock()
		m.HeadsBytes += int64(p.bytes())
		m.HeadHits += p.hits
		m.HeadMisses += p.misses
		p.mu.Unlock()
	}
}

// bytes returns the partition's memory use.
func (p *headPart) bytes() int { return len(p.words)*8 + len(p.pages)*headPage }

// fingerprint32 returns the hash bits that a word stores. They also select the slot, so words can be moved without
// reading their entries.
func fingerprint32(hash uint64) uint64 { return hash >> 32 }

// find returns the bytes that start with a stream's entry, or nil if it is not cached.
func (p *headPart) find(hash uint64, topic, key []byte) []byte {
	if at, ok := p.slot(hash, topic, key); ok {
		return p.entry(uint32(p.words[at]) - 1)
	}
	return nil
}

// slot returns the position of a stream's word in the hash table, or false if it is not cached.
func (p *headPart) slot(hash uint64, topic, key []byte) (uint64, bool) {
	mask := uint64(len(p.words) - 1)
	for at := fingerprint32(hash) & mask; p.words[at] != 0; at = (at + 1) & mask {
		w := p.words[at]
		if w>>32 == fingerprint32(hash) && isHead(p.entry(uint32(w)-1), topic, key) {
			return at, true
		}
	}
	return 0, false
}

// isHead reports whether the cache entry e belongs to the given stream.
func isHead(e, topic, key []byte) bool {
	t, k := headNames(e)
	return bytes.Equal(k, key) && bytes.Equal(t, topic)
}

// headNames returns the topic and key of a cache entry. They alias it.
func headNames(e []byte) (topic, key []byte) {
	t := headFixed + int(e[0])
	k := t + int(binary.LittleEndian.Uint16(e[1:]))
	return e[headFixed:t], e[t:k]
}

// headLen returns the size of the cache entry at the start of e.
func headLen(e []byte) int {
	return headFixed + int(e[0]) + int(binary.LittleEndian.Uint16(e[1:]))
}

// entry returns the bytes that start at a position, which is the page number times headPage plus the offset.
func (p *headPart) entry(at uint32) []byte { return p.pages[at/headPage][at%headPage:] }

// insert creates an entry for a stream that has none. It returns nil if the entry cannot fit in the budget at all.
func (p *headPart) insert(hash uint64, topic, key []byte) []byte {
	size := headFixed + len(topic) + len(key)
	if size > headPage/4 || p.budget < 4*headPage {
		p.evicted = true
		return nil
	}
	p.ensureRoom(size)
	at := p.append(size)
	e := p.entry(at)
	e[0] = byte(len(topic))
	binary.LittleEndian.PutUint16(e[1:], uint16(len(key)))
	copy(e[headFixed:], topic)
	copy(e[headFixed+len(topic):], key)
	p.link(hash, at)
	return e
}

// link adds the entry at a position to the hash table. If the table is full, it grows within the budget, or else pages
// are evicted.
func (p *headPart) link(hash uint64, at uint32) {
	for p.n >= len(p.words)/8*7 {
		if p.bytes()+len(p.words)*8 <= p.budget {
			p.grow()
		} else {
			p.filled = true
			p.reclaim()
		}
	}
	placeWord(p.words, fingerprint32(hash)<<32|uint64(at+1))
	p.n++
}

// placeWord stores w in the first free slot for its hash bits, using linear probing.
func placeWord(words []uint64, w uint64) {
	mask := uint64(len(words) - 1)
	at := (w >> 32) & mask
	for words[at] != 0 {
		at = (at + 1) & mask
	}
	words[at] = w
}

// grow doubles the hash table.
func (p *headPart) grow() {
	words := make([]uint64, 2*len(p.words))
	for _, w := range p.words {
		if w != 0 {
			placeWord(words, w)
		}
	}
	p.words = words
}

// unlink deletes a word from the hash table and shifts later words back to close the gap.
func (p *headPart) unlink(at uint64) {
	mask := uint64(len(p.words) - 1)
	for next := (at + 1) & mask; p.words[next] != 0; next = (next + 1) & mask {
		home := (p.words[next] >> 32) & mask
		if (next-home)&mask >= (next-at)&mask {
			p.words[at] = p.words[next]
			at = next
		}
	}
	p.words[at] = 0
	p.n--
}

// currentPage returns the page that receives new entries, or -1 if there is none yet.
func (p *headPart) currentPage() int {
	if !p.filled {
		return len(p.pages) - 1
	}
	return (p.oldest + len(p.pages) - 1) % len(p.pages)
}

// fits reports whether an entry of this size fits in the page being filled.
func (p *headPart) fits(size int) bool {
	f := p.currentPage()
	return f >= 0 && len(p.pages[f])+size <= headPage
}

// append reserves size zeroed bytes in the page being filled, and returns their position.
func (p *headPart) append(size int) uint32 {
	f := p.currentPage()
	at := len(p.pages[f])
	p.pages[f] = p.pages[f][:at+size]
	clear(p.pages[f][at:])
	return uint32(f*headPage + at)
}

// ensureRoom adds or evicts pages until an entry of this size fits in the page being filled.
func (p *headPart) ensureRoom(size int) {
	for !p.fits(size) {
		if !p.filled && p.bytes()+headPage <= p.budget {
			p.pages = append(p.pages, make([]byte, 0, headPage))
			continue
		}
		p.filled = true
		p.reclaim()
	}
}

// reclaim evicts the oldest page and makes it the page being filled.
func (p *headPart) reclaim() {
	page := p.oldest
	kept := make([]byte, 0, headPage/2)
	for rest := p.pages[page]; len(rest) > 0; {
		e := rest[:headLen(rest)]
		rest = rest[len(e):]
		topic, key := headNames(e)
		if at, ok := p.slot(streamHash(topic, key), topic, key); ok {
			p.unlink(at)
		}
		if e[3] != 0 && len(kept)+len(e) <= cap(kept) {
			kept = append(kept, e...)
		} else {
			p.evicted = true
		}
	}
	p.pages[page] = p.pages[page][:0]
	p.oldest = (p.oldest + 1) % len(p.pages)
	p.restore(kept)
}

// restore reinserts the entries that survived an eviction, and clears their use bits.
func (p *headPart) restore(kept []byte) {
	for len(kept) > 0 {
		e := kept[:headLen(kept)]
		kept = kept[len(e):]
		at := p.append(len(e))
		to := p.entry(at)
		copy(to, e)
		to[3] = 0
		topic, key := headNames(e)
		p.link(streamHash(topic, key), at)
	}
}
