package shard

import (
	"slices"
	"strconv"
	"sync"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
)

// A tombstone (an event of type gesta.deleted) ends a stream: later appends are rejected unless they explicitly allow
// for the deletion. Every append must therefore check whether its stream's newest event is a tombstone, which it almost
// never is. To make that check cheap, tombstone offsets are cached in memory for fixed-size blocks of the log. A block
// is loaded from the index on first use.

const (
	// blockSize is the number of offsets in a block.
	blockSize = 1 << 16
	// maxTombstones limits the cached offsets, which take 4 bytes each.
	maxTombstones = 1 << 20
	// maxBlockReads limits the events that are read individually to load a block. Reading a whole block takes about 100
	// ms, which would stall every append.
	maxBlockReads = 1 << 10
)

// tombstoneCache caches the offsets of tombstones. It is safe for concurrent use.
type tombstoneCache struct {
	mu     sync.Mutex
	blocks map[uint64]*tombstoneBlock // by block number, which is offset / blockSize
	n      int                        // total number of cached offsets
}

// tombstoneBlock holds the tombstones of one block, as ascending offsets relative to its start. complete is set once
// none can be missing.
type tombstoneBlock struct {
	at       []uint32
	complete bool
}

// add records events as they are applied. A block whose first event is seen here is complete without a load.
func (e *tombstoneCache) add(events []index.Event) {
	for i := range events {
		offset := events[i].Offset
		deletes := string(events[i].Type) == event.Tombstone
		if !deletes && offset%blockSize > 0 {
			continue // the common case
		}
		e.mu.Lock()
		if offset%blockSize == 0 {
			e.put(offset/blockSize, &tombstoneBlock{complete: true})
		}
		if p := e.blocks[offset/blockSize]; p != nil && deletes {
			e.n += p.add(uint32(offset % blockSize))
		}
		e.mu.Unlock()
	}
}

// add inserts an offset and returns 1, or 0 if it was already present.
func (p *tombstoneBlock) add(at uint32) int {
	i, known := slices.BinarySearch(p.at, at)
	if known {
		return 0
	}
	p.at = slices.Insert(p.at, i, at)
	return 1
}

// put stores a block and evicts others if the cache is too large. The caller must hold e.mu.
func (e *tombstoneCache) put(number uint64, p *tombstoneBlock) {
	if e.blocks == nil {
		e.blocks = map[uint64]*tombstoneBlock{}
	}
	if old := e.blocks[number]; old != nil {
		e.n -= len(old.at)
	}
	for other, old := range e.blocks {
		if e.n <= maxTombstones {
			break
		}
		e.n -= len(old.at)
		delete(e.blocks, other)
	}
	e.blocks[number] = p
	e.n += len(p.at)
}

// isTombstone reports whether the event at an offset is a tombstone. known is false if its block must be loaded first.
func (e *tombstoneCache) isTombstone(offset uint64) (deleted, known bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	p := e.blocks[offset/blockSize]
	if p == nil || !p.complete {
		return false, false
	}
	_, deleted = slices.BinarySearch(p.at, uint32(offset%blockSize))
	return deleted, true
}

// resolveTombstones determines whether each of a task's streams ends in a tombstone. The results are stored in the
// task, because the blocks may be evicted before it is validated.
func (r *resolver) resolveTombstones(t *task) error {
	t.deletes = slices.Grow(t.delete1[:0], len(t.heads))
	for i, h := range t.heads {
		deletes := false
		if h.Offset > 0 && !t.call.Commit.MayFollowDeletion(i) {
			var err error
			if deletes, err = r.isTombstone(h.Offset); err == nil && deletes {
				deletes, err = r.endsStream(h.Offset)
			}
			if err != nil {
				return err
			}
		}
		t.deletes = append(t.deletes, deletes)
	}
	return nil
}

// isTombstone reports whether the event at an offset is a tombstone. It uses the cached block if possible and otherwise
// reads the event.
func (r *resolver) isTombstone(offset uint64) (bool, error) {
	deletes, known := r.tombstones.isTombstone(offset)
	if known {
		return deletes, nil
	}
	if p := r.tombstones.begin(offset / blockSize); p != nil {
		if err := r.loadBlock(p, offset/blockSize); err != nil {
			r.tombstones.drop(p, offset/blockSize)
			return false, err
		}
		if deletes, known = r.tombstones.isTombstone(offset); known {
			return deletes, nil
		}
	}
	return r.readIsTombstone(offset)
}

// endsStream reports whether a tombstone ends its stream. One that removes the stream's history does not.
func (r *resolver) endsStream(offset uint64) (bool, error) {
	v, err := r.view(offset)
	if errs.CodeOf(err) == errs.Corrupt || isRemovedError(err) {
		return true, nil
	}
	return err == nil && !event.RemovesHistory(v.Event), err
}

// readIsTombstone reads an event and reports whether it is a tombstone. It returns false for a corrupt event, and
// leaves reporting the corruption to operations that need that event.
func (r *resolver) readIsTombstone(offset uint64) (bool, error) {
	v, err := r.view(offset)
	if errs.CodeOf(err) == errs.Corrupt || isRemovedError(err) {
		return false, nil
	}
	return err == nil && string(v.Type) == event.Tombstone, err
}

// loadBlock loads a block's tombstones from the index. Those applied concurrently are added by tombstoneCache.add. The
// block stays incomplete if the index has no type lists for too much of it.
func (r *resolver) loadBlock(p *tombstoneBlock, number uint64) error {
	first, last := max(number*blockSize, 1), (number+1)*blockSize-1
	find := r.ix.Find(index.Query{Types: [][]byte{[]byte(event.Tombstone)}}, first, false)
	var at [64]index.Posting
	viewed := uint64(0)
	for more := true; more; more = more && first <= last {
		n, rest, err := find.Next(at[:])
		if err != nil {
			return err
		}
		more = rest
		for _, posting := range at[:n] {
			if posting.Offset <= last {
				r.tombstones.addLoaded(p, posting.Offset)
			}
		}
		// The index has no list here, because most events match or their types were not indexed. Read each event.
		if whole := min(find.ScanEnd(), last); n == 0 && first <= whole {
			if viewed += whole + 1 - first; viewed > maxBlockReads {
				return nil
			}
			for ; first <= whole; first++ {
				if deletes, err := r.readIsTombstone(first); err != nil {
					return err
				} else if deletes {
					r.tombstones.addLoaded(p, first)
				}
			}
		}
		first = max(first, find.At())
	}
	r.tombstones.mu.Lock()
	p.complete = true
	r.tombstones.mu.Unlock()
	return nil
}

// begin returns a new block to load. It returns nil if another lookup is loading the block or has given up on it, or if
// the cache is full.
func (e *tombstoneCache) begin(number uint64) *tombstoneBlock {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.blocks[number] != nil || e.n >= maxTombstones {
		return nil
	}
	p := &tombstoneBlock{}
	e.put(number, p)
	return p
}

// drop removes a block that could not be loaded.
func (e *tombstoneCache) drop(p *tombstoneBlock, number uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.blocks[number] == p {
		e.n -= len(p.at)
		delete(e.blocks, number)
	}
}

// addLoaded adds the offset of a tombstone to the block p, which is being loaded.
func (e *tombstoneCache) addLoaded(p *tombstoneBlock, offset uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if n := p.add(uint32(offset % blockSize)); e.blocks[offset/blockSize] == p {
		e.n += n
	}
}

// findDeletedStream returns the index of a deleted stream among a task's streams, or -1. unknown is set if a lookup is
// needed first.
func (a *appliedState) findDeletedStream(t *task) (stream int, unknown bool) {
	for i := range t.ends {
		if t.ends[i].revision == 0 || t.call.Commit.MayFollowDeletion(i) {
			continue
		}
		deleted, known := a.endsInTombstone(t, i)
		if !known {
			return -1, true
		}
		if deleted {
			return i, false
		}
	}
	return -1, false
}

// endsInTombstone reports whether the newest event of a task's i-th stream is a tombstone.
func (a *appliedState) endsInTombstone(t *task, i int) (deleted, known bool) {
	switch e := &t.ends[i]; e.offset {
	case 0:
		return e.deleted, true
	case t.heads[i].Offset:
		return t.deletes[i], true
	default:
		deleted, known = a.tombstones.isTombstone(e.offset)
		return deleted, known && !deleted // a tombstone must be read to learn whether it ends the stream
	}
}

// errStreamDeleted returns the error for an append to a stream that ends in a tombstone at the given revision.
func errStreamDeleted(s *event.Append, revision uint64) error {
	return errs.New(errs.Gone, "%s/%s was deleted at revision %d; it accepts no more events unless an attached handler allows recreating it", s.Topic, s.Key, revision).
		With("topic", string(s.Topic)).With("key", string(s.Key)).With("revision", strconv.FormatUint(revision, 10))
}
