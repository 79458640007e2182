package tables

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
//
// Suppose that a join reads one view at offset 120, and one with slow states at 100. When the second reaches 120, the
// first would be at 140, and the query would time out.

// Demand is what a query needs of its tables. Its methods require the read lock.
type Demand struct {
	// Tables lists the tables that the query reads, and Marks has what they must reach, by shard.
	Tables []*Table
	Marks  map[uint32]feed.Mark
}

// Waiters holds the queries that wait for runners. The zero value is ready for use.
type Waiters struct {
	lastWait atomic.Int64 // in Unix nanoseconds

	mu      sync.Mutex
	queries []*Demand // oldest first
}

// Add registers a query that has begun to wait. The demand must not change until Remove.
func (w *Waiters) Add(d *Demand) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.queries = append(w.queries, d)
}

// Remove undoes Add.
func (w *Waiters) Remove(d *Demand) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if i := slices.Index(w.queries, d); i >= 0 {
		w.queries = slices.Delete(w.queries, i, i+1)
	}
}

// HasQueryBefore reports whether a query waits for a table, and needs no removal of a shard after the given one.
func (w *Waiters) HasQueryBefore(t *Table, shard uint32, removal uint64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.queries, func(d *Demand) bool {
		mark, hasMark := d.Marks[shard]
		return hasMark && mark.Removal <= removal && slices.Contains(d.Tables, t)
	})
}

// RecordWait records that a query waits for a table that is already built.
func (w *Waiters) RecordWait() { w.lastWait.Store(time.Now().UnixNano()) }

// WaitedRecently reports whether RecordWait was called within the last second.
func (w *Waiters) WaitedRecently() bool {
	return time.Since(time.Unix(0, w.lastWait.Load())) < time.Second
}

// Ceiling returns the offset beyond which a table must not advance for now. Only the oldest query that lacks nothing but
// alignment sets one, because two could block each other. It yields to queries that need not wait for another runner. The
// caller holds the read lock.
func (w *Waiters) Ceiling(t *Table, shard uint32) uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	var oldest *Demand
	for _, d := range w.queries {
		if d.hasSeveralRunners() {
			if oldest == nil && d.needsOnlyAlignment() {
				oldest = d
			}
		} else if slices.Contains(d.Tables, t) && t.progress.Cursors[shard].Offset < max(d.Marks[shard].Offset, d.Foremost(shard)) {
			return math.MaxUint64
		}
	}
	if oldest == nil || !slices.Contains(oldest.Tables, t) {
		return math.MaxUint64
	}
	return oldest.Foremost(shard)
}

// Foremost returns the highest offset of the query's tables in a shard.
func (d *Demand) Foremost(shard uint32) (offset uint64) {
	for _, t := range d.Tables {
		offset = max(offset, t.progress.Cursors[shard].Offset)
	}
	return offset
}

// hasSeveralRunners reports whether the query's tables advance separately in some shard.
func (d *Demand) hasSeveralRunners() bool {
	for _, t := range d.Tables {
		for shard, l := range t.Lanes {
			isElsewhere := func(other *Table) bool { return other.Lanes[shard] != nil && other.Lanes[shard].Runner != l.Runner }
			if slices.ContainsFunc(d.Tables, isElsewhere) {
				return true
			}
		}
	}
	return false
}

// needsOnlyAlignment reports whether the query could begin if all its tables reached the foremost, and they are able to.
func (d *Demand) needsOnlyAlignment() bool {
	for _, t := range d.Tables {
		for shard, l := range t.Lanes {
			c := t.progress.Cursors[shard]
			canAdvance := c.Built && !c.Dirty && l.cause == nil && !t.dropped
			if !canAdvance || d.Foremost(shard) < d.Marks[shard].Offset {
				return false
			}
		}
	}
	return true
}

// IsAligned reports whether the query's tables are built, able to advance, and at one offset in each shard.
func (d *Demand) IsAligned() bool {
	for _, t := range d.Tables {
		if t.Cause() != nil {
			return false
		}
		for shard := range t.Lanes {
			if c := t.progress.Cursors[shard]; !c.Built || c.Offset != d.Foremost(shard) {
				return false
			}
		}
	}
	return true
}
