package view

import (
	"math"
	"slices"
)

// Tables with different runners are rarely at one offset while appends continue. A query that waits for that therefore
// stops its tables at the offset of the foremost, until the others have arrived.

// setWaiting adds a query to Store.waiting, or removes it.
func (n *Snapshot) setWaiting(waiting bool) {
	s := n.store
	s.readersMu.Lock()
	defer s.readersMu.Unlock()
	if i := slices.Index(s.waiting, n); i < 0 && waiting {
		s.waiting = append(s.waiting, n)
	} else if i >= 0 && !waiting {
		s.waiting = slices.Delete(s.waiting, i, i+1)
	}
}

// ceiling returns the offset beyond which a table must not advance for now. Only the oldest query that lacks nothing but
// alignment sets one, because two could block each other. It yields to queries that need not wait for another runner. The
// caller holds the read lock.
func (s *Store) ceiling(t *table, shard uint32) uint64 {
	s.readersMu.Lock()
	defer s.readersMu.Unlock()
	var oldest *Snapshot
	for _, n := range s.waiting {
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
			// Stopping anywhere else could show half of a commit.
			if !slices.ContainsFunc(n.tables, func(other *table) bool {
				c := other.progress.Cursors[shard]
				return c.Offset == n.foremost(shard) && (c.atCommitEnd || c.Offset == 0)
			}) {
				return false
			}
		}
	}
	return true
}
