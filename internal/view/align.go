package view

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Tables with different runners are rarely at one offset while appends continue. A query that waits for that therefore
// stops its tables at the offset of the foremost, until the others have arrived.

// waiters holds the queries that wait for runners.
type waiters struct {
	lastWait atomic.Int64 // in Unix nanoseconds

	mu      sync.Mutex
	queries []*Snapshot // oldest first
}

func (w *waiters) add(n *Snapshot) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.queries = append(w.queries, n)
}

func (w *waiters) remove(n *Snapshot) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if i := slices.Index(w.queries, n); i >= 0 {
		w.queries = slices.Delete(w.queries, i, i+1)
	}
}

func (w *waiters) contains(matches func(*Snapshot) bool) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.queries, matches)
}

// recordWait records that a query waits for a table that is already built.
func (w *waiters) recordWait() { w.lastWait.Store(time.Now().UnixNano()) }

func (w *waiters) waitedRecently() bool {
	return time.Since(time.Unix(0, w.lastWait.Load())) < time.Second
}

// ceiling returns the offset beyond which a table must not advance for now. Only the oldest query that lacks nothing but
// alignment sets one, because two could block each other. It yields to queries that need not wait for another runner. The
// caller holds the read lock.
func (w *waiters) ceiling(t *table, shard uint32) uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	var oldest *Snapshot
	for _, n := range w.queries {
		if n.hasSeveralRunners() {
			if oldest == nil && n.needsOnlyAlignment() {
				oldest = n
			}
		} else if slices.Contains(n.tables, t) && t.progress.Cursors[shard].Offset < max(n.marks[shard].Offset, n.foremost(shard)) {
			return math.MaxUint64
		}
	}
	if oldest == nil || !slices.Contains(oldest.tables, t) {
		return math.MaxUint64
	}
	return oldest.foremost(shard)
}

// foremost returns the highest offset of the query's tables in a shard.
func (n *Snapshot) foremost(shard uint32) (offset uint64) {
	for _, t := range n.tables {
		offset = max(offset, t.progress.Cursors[shard].Offset)
	}
	return offset
}

// hasSeveralRunners reports whether the query's tables advance separately in some shard.
func (n *Snapshot) hasSeveralRunners() bool {
	for _, t := range n.tables {
		for shard, l := range t.lanes {
			if slices.ContainsFunc(n.tables, func(other *table) bool { return other.lanes[shard] != nil && other.lanes[shard].runner != l.runner }) {
				return true
			}
		}
	}
	return false
}

// needsOnlyAlignment reports whether the query could begin if all its tables reached the foremost, and they are able to.
func (n *Snapshot) needsOnlyAlignment() bool {
	for _, t := range n.tables {
		for shard, l := range t.lanes {
			if c := t.progress.Cursors[shard]; !c.Built || c.Dirty || l.cause != nil || t.dropped || n.foremost(shard) < n.marks[shard].Offset {
				return false
			}
		}
	}
	return true
}

// isAligned reports whether the query's tables are built, able to advance, and at one offset in each shard.
func (n *Snapshot) isAligned() bool {
	for _, t := range n.tables {
		if t.cause() != nil {
			return false
		}
		for shard := range t.lanes {
			if c := t.progress.Cursors[shard]; !c.Built || c.Offset != n.foremost(shard) {
				return false
			}
		}
	}
	return true
}
