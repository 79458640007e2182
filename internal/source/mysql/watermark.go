package mysql

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/source/cdc"
)

// merger orders the rows of snapshot chunks among the changes of the binlog, which keeps streaming meanwhile.
//
// A query sees the table at one moment, while the stream can be behind that moment or ahead of it, because a
// transaction is in the binlog before its writes become visible. Each query is therefore bracketed by two watermarks:
// the transactions that it certainly sees (low) and those that it may see (high). Its rows are written once the stream
// has passed all of high, except for the rows that a transaction outside of low has changed.
//
// Every transaction streamed before the merger started recording must be in the first query's low watermark.
type merger struct {
	mu         sync.Mutex
	emitted    gtids // transactions that the stream has emitted
	active     bool
	notes      []note
	discarded  bool // notes were discarded: the current query is repeated, and the next low must cover emitted
	progressed chan struct{}
	// unfinished reports that the transaction being streamed has changed a table's state. A snapshot waits until that
	// transaction is emitted, so that its first low watermark includes it.
	unfinished bool
	// streaming reports that the stream is within a transaction that it has not emitted yet.
	streaming bool
	count     uint64   // number of transactions that it has emitted
	barrier   *barrier // nil unless a table without a key is being read

	newest   time.Time              // commit time of the latest transaction
	prepared map[string]preparedTxn // prepared XA transactions that are not resolved yet
}

// note records that a transaction changed a row or a whole table.
type note struct {
	txn        gtid
	table      string
	key        string
	wholeTable bool
}

// maxNotes limits the number of streamed changes that a merger remembers during a snapshot. Beyond it, the merger
// discards them, and the current query is repeated.
const maxNotes = 200_000

// newMerger returns a merger for a stream that has already emitted the given transactions.
func newMerger(passed gtids) *merger {
	return &merger{emitted: passed.clone(), progressed: make(chan struct{}, 1)}
}

// change records a streamed change.
func (m *merger) change(c *cdc.Change, at *changePos) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.barrier != nil && at.notes == nil {
		m.barrier.observe(c.Relation.Schema+"."+c.Relation.Table, at.seen, at.seen != at.gtid)
	}
	if !m.active && at.notes == nil {
		return
	}
	into := &m.notes
	if at.notes != nil {
		into = at.notes
	}
	n := note{txn: at.seen, table: c.Relation.Schema + "." + c.Relation.Table}
	if c.Op == cdc.Truncate {
		n.wholeTable = true
		*into = append(*into, n)
	} else {
		for _, row := range [][]cdc.Cell{c.Old, c.New} {
			if row != nil {
				n.key = c.Relation.RowID(row)
				*into = append(*into, n)
			}
		}
	}
	m.enforceLimit()
}

// enforceLimit discards the notes if there are more than maxNotes. The caller holds m.mu.
func (m *merger) enforceLimit() {
	if len(m.notes) > maxNotes {
		m.notes, m.discarded = nil, true
	}
}

// commitXA adds the notes of an XA transaction, attributed to the GTID of its commit.
func (m *merger) commitXA(notes []note, by gtid) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := 0; i < len(notes) && m.barrier != nil; i++ {
		m.barrier.observe(notes[i].table, by, true)
	}
	if !m.active {
		return
	}
	for i := range notes {
		notes[i].txn = by
	}
	m.notes = append(m.notes, notes...)
	m.enforceLimit()
}

// forget discards all notes, which forces the current query to be repeated.
func (m *merger) forget() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.notes, m.discarded = nil, true
}

// markEmitted records that the binlog stream has emitted transaction g, which committed at the given time. It wakes a
// snapshot that is waiting for the stream to reach its high watermark.
func (m *merger) markEmitted(g gtid, at time.Time) {
	m.mu.Lock()
	m.emitted.add(g)
	m.count++
	m.newest, m.unfinished, m.streaming = at, false, false
	m.mu.Unlock()
	cdc.Signal(m.progressed)
}

// setPrepared records the unresolved XA transactions for status reports.
func (m *merger) setPrepared(all map[string]preparedTxn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.prepared = maps.Clone(all)
}

// begin starts recording changes and returns the transactions that the first low watermark must include.
func (m *merger) begin() gtids {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.active, m.notes, m.discarded = true, nil, false
	return m.emitted.clone()
}

// end stops recording changes, because no snapshot is running.
func (m *merger) end() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.active, m.notes = false, nil
}

// hasEmitted reports whether the stream has emitted all of the given transactions.
func (m *merger) hasEmitted(high gtids) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return high.within(m.emitted)
}

// visible reports whether a query with the given low watermark sees all of streamed, an earlier value of emitted.
func (m *merger) visible(streamed, low gtids) bool {
	if !low.mariadb {
		return streamed.within(low)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for domain := range streamed.bySource {
		if len(low.bySource[domain].spans) == 0 {
			return false
		}
		want, seen := streamed.last(domain), low.last(domain)
		// A transaction of another server is later if it was not streamed by then and has a higher number. One with a
		// lower number is recognized when the stream gets to it.
		if !low.has(want) && seen != m.emitted.last(domain) && (streamed.has(seen) || seen.number <= want.number) {
			return false
		}
	}
	return true
}

// position returns the transactions that the stream has emitted.
func (m *merger) position() gtids {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.emitted.clone()
}

// progress returns the fields streaming and count.
func (m *merger) progress() (streaming bool, count uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.streaming, m.count
}

// finished reports whether every transaction that changed a table's state has been emitted.
func (m *merger) finished() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return !m.unfinished
}

// merge removes from a chunk the rows that the stream supersedes. It returns false if the query must be repeated. The
// caller must hold m.mu until the remaining rows are queued.
func (m *merger) merge(c *chunk) bool {
	if m.discarded {
		return false
	}
	// Later queries see these transactions too. In MariaDB, the notes of other servers' transactions stay, which is
	// harmless: the stream has delivered those rows.
	m.notes = slices.DeleteFunc(m.notes, func(n note) bool { return c.low.has(n.txn) })
	table := c.rel.Schema + "." + c.rel.Table
	changed := map[string]bool{}
	for _, n := range m.notes {
		if n.table == table && n.wholeTable {
			c.rows = nil // truncated; all rows inserted since are in the stream
			return true
		}
		if n.table == table {
			changed[n.key] = true
		}
	}
	if len(changed) > 0 {
		c.rows = slices.DeleteFunc(c.rows, func(row []cdc.Cell) bool { return changed[c.rel.RowID(row)] })
	}
	return true
}

// chunk is the result of one snapshot query.
type chunk struct {
	low, high gtids
	rel       *cdc.Relation
	rows      [][]cdc.Cell // with the extra cells of the query's keys
	last      []cdc.Cell   // the row after which the next chunk starts, or nil at the end of the table
}
