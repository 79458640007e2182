package index

import (
	"slices"
	"sync"
)

// sealedCaches answers the two lookups that every append makes in the ingested segments: a stream's head, and whether
// an ID is a duplicate. It owns the head cache, the ID window and the loading of Bloom filters, each of which has its
// own lock, and the goroutines that fill them after Open. On a miss it reads the store.
type sealedCaches struct {
	store *store
	views *viewHolder

	heads    *headCache
	ids      *idWindow
	warm     warmer
	filterMu sync.Mutex // serializes loading and unloading filters
}

// SealedHead returns a stream's head in the ingested segments, from the cache or the disk, or false if it has no events
// there. It leaves Time zero. A read failure is errs.Corrupt or a file system error.
func (sc *sealedCaches) SealedHead(topic, key []byte) (Head, bool, error) {
	hash, v := streamHash(topic, key), sc.views.view.Load()
	h, ok := sc.heads.get(hash, topic, key)
	if !ok {
		sc.startLoadingHeads()
		generation := sc.heads.generation.Load()
		var err error
		if h, err = sc.coldHead(v, hash, topic, key); err != nil {
			return Head{}, false, err
		}
		sc.heads.put(hash, topic, key, h, generation)
	}
	if h.Offset < v.firstOffset { // the whole stream was dropped
		return Head{}, false, nil
	}
	return h, h.Revision > 0, nil
}

// coldHead searches the unmerged segments and then the merged tables, newest first.
func (sc *sealedCaches) coldHead(v *view, hash uint64, topic, key []byte) (Head, error) {
	var c *cursor
	for _, s := range slices.Backward(v.sealed[v.covered:]) {
		if !s.has(hash) {
			continue
		}
		if c == nil {
			var err error
			if c, err = sc.store.cursor(); err != nil {
				return Head{}, err
			}
			defer c.release()
		}
		e, ok, err := c.stream(s, topic, key)
		if err != nil {
			return Head{}, err
		}
		if ok {
			return Head{Revision: e.lastRevision, Offset: s.FirstOffset + e.lastOffset}, nil
		}
	}
	if len(v.merged) == 0 {
		return Head{}, nil
	}
	id := streamIDOf(topic, key)
	var h mergedStream
	for _, m := range slices.Backward(v.merged) {
		if ok, err := m.find(id, &h); err != nil || ok && h.head.Revision > 0 {
			return h.head, sc.store.readError(err)
		}
	}
	return Head{}, nil
}

// SealedIDs appends the offsets of events or commands with this ID hash in the ingested segments of the ID window. They
// are only candidates: the IDs may differ, and a few may already have left the window.
func (sc *sealedCaches) SealedIDs(hash uint64, dst []uint64) ([]uint64, error) {
	select {
	case <-sc.warm.ids: // unlike a blocking receive, this does not lock the closed channel
	default:
		<-sc.warm.ids
	}
	if sc.warm.err != nil {
		return dst, sc.warm.err
	}
	var scratch [8]*segment
	in := sc.ids.candidates(hash, scratch[:0])
	if len(in) == 0 {
		return dst, nil
	}
	return sc.idsIn(in, hash, dst)
}

// idsIn appends the retained offsets that the given segments store under an ID hash.
func (sc *sealedCaches) idsIn(in []*segment, hash uint64, dst []uint64) ([]uint64, error) {
	c, err := sc.store.cursor()
	if err != nil {
		return dst, err
	}
	defer c.release()
	for _, s := range in {
		if dst, err = c.ids(s, hash, dst); err != nil {
			return dst, err
		}
	}
	front := sc.views.view.Load().firstOffset
	return slices.DeleteFunc(dst, func(offset uint64) bool { return offset < front }), nil
}

// updateCaches adds an ingested segment to the ID window and the filters.
func (sc *sealedCaches) updateCaches(s *segment) error {
	c, err := sc.store.cursor()
	if err != nil {
		return err
	}
	defer c.release()
	hashes, err := c.hashes(s)
	if err != nil {
		return err
	}
	sc.ids.add(segmentHashes{s, hashes})
	return sc.rebalanceFilters()
}

// cacheHeads copies the heads of a table's streams to the head cache, since they are the most likely to be requested.
func (sc *sealedCaches) cacheHeads(t *table, generation uint64) {
	for i := range t.streams.len() {
		s := t.streams.at(i)
		sc.heads.put(s.hash, []byte(t.topics[s.topic].name), t.key(s), t.headOf(s), generation)
	}
}

// rebalanceFilters keeps the filters of unmerged segments in memory, newest first, within the budget, and unloads the
// others.
func (sc *sealedCaches) rebalanceFilters() error {
	sc.filterMu.Lock()
	defer sc.filterMu.Unlock()
	v, left := sc.views.view.Load(), sc.store.o.HeadsCacheBytes/2
	c, err := sc.store.cursor()
	if err != nil {
		return err
	}
	defer c.release()
	for i, s := range slices.Backward(v.sealed) {
		if sc.warm.stop.Load() {
			return nil
		}
		if left -= int64(s.filterBlocks) * filterBlock; i < v.covered || left < 0 {
			s.filter.Store(nil)
		} else if err := c.loadFilter(s); err != nil {
			return err
		}
	}
	return nil
}

// filterBytes returns the memory use of the loaded Bloom filters.
func (sc *sealedCaches) filterBytes() (n int64) {
	v := sc.views.view.Load()
	for _, s := range v.sealed[v.covered:] {
		if f := s.filter.Load(); f != nil {
			n += int64(len(*f)) * 8
		}
	}
	return n
}

// loadFilter reads a segment's Bloom filter into memory, unless it is already loaded.
func (c *cursor) loadFilter(s *segment) error {
	if s.filter.Load() != nil {
		return nil
	}
	f, err := c.filter(s)
	if err == nil {
		s.filter.Store(&f)
	}
	return err
}
