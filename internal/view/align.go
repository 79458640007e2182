package view

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/view/feed"
)

// Tables with different runners are rarely at one offset while appends continue. A query that waits for that therefore
// stops its tables at the offset of the foremost, until the others have arrived.

// demand is what a query needs of its tables. Its methods require the read lock.
type demand struct {
	// tables lists the tables that the query reads, and marks has what they must reach, by shard.
	tables []*table
	marks  map[uint32]feed.Mark
}

// waiters holds the queries that wait for runners. The zero value is ready for use.
type waiters struct {
	lastWait atomic.Int64 // in Unix nanoseconds

	mu      sync.Mutex
	queries []*demand // oldest first
}

// add registers a query that has begun to wait. The demand must not change until Remove.
func (w *waiters) add(d *demand) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.queries = append(w.queries, d)
}

// remove undoes Add.
func (w *waiters) remove(d *demand) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if i := slices.Index(w.queries, d); i >= 0 {
		w.queries = slices.Delete(w.queries, i, i+1)
	}
}

// hasQueryBefore reports whether a query waits for a table, and needs no removal of a shard after the given one.
func (w *waiters) hasQueryBefore(t *table, shard uint32, removal uint64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.queries, func(d *demand) bool {
		mark, hasMark := d.marks[shard]
		return hasMark && mark.Removal <= removal && slices.Contains(d.tables, t)
	})
}

// recordWait records that a query waits for a table that is already built.
func (w *waiters) recordWait() { w.lastWait.Store(time.Now().UnixNano()) }

// waitedRecently reports whether RecordWait was called within the last second.
func (w *waiters) waitedRecently() bool {
	return time.Since(time.Unix(0, w.lastWait.Load())) < time.Second
}

// ceiling returns the offset beyond which a table must not advance for now. Only the oldest query that lacks nothing but
// alignment sets one, because two could block each other. It yields to queries that need not wait for another runner. The
// caller holds the read lock.
func (w *waiters) ceiling(t *table, shard uint32) uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	var oldest *demand
	for _, d := range w.queries {
		if d.hasSeveralRunners() {
			if oldest == nil && d.needsOnlyAlignment() {
				oldest = d
			}
		} else if slices.Contains(d.tables, t) && t.progress.Cursors[shard].Offset < max(d.marks[shard].Offset, d.foremost(shard)) {
			return math.MaxUint64
		}
	}
	if oldest == nil || !slices.Contains(oldest.tables, t) {
		return math.MaxUint64
	}
	return oldest.foremost(shard)
}

// foremost returns the highest offset of the query's tables in a shard.
func (d *demand) foremost(shard uint32) (offset uint64) {
	for _, t := range d.tables {
		offset = max(offset, t.progress.Cursors[shard].Offset)
	}
	return offset
}

// hasSeveralRunners reports whether the query's tables advance separately in some shard.
func (d *demand) hasSeveralRunners() bool {
	for _, t := range d.tables {
		for shard, l := range t.lanes {
			if slices.ContainsFunc(d.tables, func(other *table) bool { return other.lanes[shard] != nil && other.lanes[shard].runner != l.runner }) {
				return true
			}
		}
	}
	return false
}

// needsOnlyAlignment reports whether the query could begin if all its tables reached the foremost, and they are able to.
func (d *demand) needsOnlyAlignment() bool {
	for _, t := range d.tables {
		for shard, l := range t.lanes {
			if c := t.progress.Cursors[shard]; !c.Built || c.Dirty || l.cause != nil || t.dropped || d.foremost(shard) < d.marks[shard].Offset {
				return false
			}
		}
	}
	return true
}

// isAligned reports whether the query's tables are built, able to advance, and at one offset in each shard.
func (d *demand) isAligned() bool {
	for _, t := range d.tables {
		if t.cause() != nil {
			return false
		}
		for shard := range t.lanes {
			if c := t.progress.Cursors[shard]; !c.Built || c.Offset != d.foremost(shard) {
				return false
			}
		}
	}
	return true
}
