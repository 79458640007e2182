package client

import (
	"strings"
	"sync"

	"github.com/gesta-db/gesta/api/handling"
)

// cache limits the memory used by a handler's entity copies, across all kinds. It evicts with the second-chance (CLOCK)
// algorithm. The server resends an evicted entity when it is next needed.
type cache struct {
	mu     sync.Mutex
	budget int64
	used   int64
	n      int
	oldest cacheEntry // ring sentinel: next is the oldest entry, prev the newest
}

// cacheEntry is an entity's entry in the cache. Using an entry sets a flag instead of moving it in the ring, so that a
// hot entity does not touch the memory of other entries.
type cacheEntry struct {
	prev, next *cacheEntry
	weight     int64
	busy       bool // in use by a task
	referenced bool // used since it was last linked
	key        string
	owner      interface{ dropped(p *cacheEntry) } // removes the entry from its kind's map; called with mu held
}

func newCache(budget int64) *cache {
	c := &cache{budget: budget}
	c.oldest.prev, c.oldest.next = &c.oldest, &c.oldest
	return c
}

// put inserts p or marks it as referenced, and then evicts entries until the cache is within budget. c.mu must be held.
func (c *cache) put(p *cacheEntry, weight int64) {
	c.used += weight - p.weight
	p.weight = weight
	if p.referenced = p.next != nil; !p.referenced {
		c.link(p)
	}
	for turns := 2 * c.n; c.used > c.budget && turns > 0; turns-- {
		old := c.oldest.next
		c.unlink(old)
		if old.busy || old.referenced {
			old.referenced = false
			c.link(old)
			continue
		}
		c.used -= old.weight
		old.weight = 0
		old.owner.dropped(old)
	}
}

// link inserts p as the newest entry.
func (c *cache) link(p *cacheEntry) {
	p.prev, p.next = c.oldest.prev, &c.oldest
	p.prev.next, p.next.prev = p, p
	c.n++
}

func (c *cache) unlink(p *cacheEntry) {
	p.prev.next, p.next.prev = p.next, p.prev
	p.prev, p.next = nil, nil
	c.n--
}

// remove removes p from the ring if it is linked. c.mu must be held.
func (c *cache) remove(p *cacheEntry) {
	if p.next == nil {
		return
	}
	c.unlink(p)
	c.used -= p.weight
	p.weight = 0
}

// entityCopy is the handler's in-memory copy of an entity. The protocol calls it a session.
type entityCopy[S any] struct {
	cacheEntry
	session     uint64
	revision    uint64
	state       S
	stateBytes  int64 // size of the state when it was last encoded or decoded
	foldedBytes int64 // size of the events folded since then
	// nextSnapshot is the revision at which to try again after a skipped snapshot. The server asks with every task.
	nextSnapshot uint64
	// shadow is nil if Decide cannot modify the state, or if the copy only serves a read.
	shadow *shadow[S]
}

// copyOverhead is the approximate size of an entityCopy, excluding its key and state.
const copyOverhead = 256

// weigh returns the estimated memory usage of the copy in bytes.
func (c *entityCopy[S]) weigh() int64 {
	state := c.stateBytes + c.foldedBytes
	return copyOverhead + int64(len(c.key)) + state + c.shadow.weigh(state)
}

// acquire returns the copy that a task operates on and marks it busy. It returns nil if no usable copy is cached.
func (ew *entityWorker[S, C, E]) acquire(t *handling.Task) *entityCopy[S] {
	ew.cache.mu.Lock()
	defer ew.cache.mu.Unlock()
	old := ew.copies[t.Key]
	if t.Base == handling.Cold {
		h := &entityCopy[S]{session: t.Session}
		h.busy, h.key, h.owner = true, strings.Clone(t.Key), ew // the key points into a frame buffer
		if t.Session == 0 {                                     // a read of a past state leaves the entity's session intact
			return h
		}
		if old != nil {
			ew.drop(old)
		}
		ew.copies[h.key] = h
		return h
	}
	if old == nil || old.busy || old.session != t.Session || old.revision > t.Revision {
		return nil
	}
	old.busy = true
	return old
}

// release ends a task's use of a copy. The copy stays cached if keep is true and it has not been replaced.
func (ew *entityWorker[S, C, E]) release(h *entityCopy[S], keep bool) {
	weight := h.weigh()
	ew.cache.mu.Lock()
	defer ew.cache.mu.Unlock()
	h.busy = false
	if ew.copies[h.key] != h {
		return
	}
	if !keep {
		ew.drop(h)
		return
	}
	ew.cache.put(&h.cacheEntry, weight)
}

// drop removes a copy from the cache. The cache's lock must be held.
func (ew *entityWorker[S, C, E]) drop(h *entityCopy[S]) {
	ew.cache.remove(&h.cacheEntry)
	delete(ew.copies, h.key)
}

// dropped removes an entry that the cache has evicted. The cache's lock must be held.
func (ew *entityWorker[S, C, E]) dropped(p *cacheEntry) { delete(ew.copies, p.key) }

// evict removes the copy for key if it belongs to session.
func (ew *entityWorker[S, C, E]) evict(key string, session uint64) {
	ew.cache.mu.Lock()
	defer ew.cache.mu.Unlock()
	if h := ew.copies[key]; h != nil && h.session == session {
		ew.drop(h)
	}
}

// clear removes all copies when their attachment has ended. Copies in use are discarded when they are released.
func (ew *entityWorker[S, C, E]) clear() {
	ew.cache.mu.Lock()
	defer ew.cache.mu.Unlock()
	for _, h := range ew.copies {
		ew.cache.remove(&h.cacheEntry)
	}
	ew.copies = map[string]*entityCopy[S]{}
}
