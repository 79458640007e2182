package postgres

import "slices"

// merger orders the rows of snapshot chunks among the changes of the replication stream, which keeps running meanwhile.
//
// A query sees the table at one moment, while the stream can be behind that moment or ahead of it, because a
// transaction is streamed before its writes become visible. The merger follows these rules:
//
//   - A chunk's rows are written when a watermark, emitted after the query, arrives in the stream.
//   - A streamed change from a transaction that the query did not see takes precedence over the chunk's row. If that
//     change was only an update, the chunk supplies the unchanged TOAST values that the stream omitted.
//   - To that end, the merger records the changes of streamed transactions that no query has seen yet. It has no record
//     of transactions from before the snapshot or the feed started, so queries wait until all transactions older than a
//     fence have ended, which makes them visible.
//
// A merger performs no I/O and has no clock. The caller must call note for every streamed change.
type merger struct {
	notes []note
	// ID of a transaction that began after recording started, or 0; queries wait for all older ones to end
	fence       uint64
	fencePassed bool   // all transactions older than the fence have ended
	chunk       *chunk // the chunk that is waiting for its watermark
	watermarks  int
}

// note records the effect of one transaction on a row or on a whole table.
type note struct {
	xid        uint32
	table      uint32
	key        string
	wholeTable bool
	updated    bool     // the row was updated without a key change
	omitted    []string // TOAST columns that the stream omitted
}

// maxNotes limits the number of streamed changes that a merger remembers during a snapshot. Beyond it, the merger
// discards them and the pending chunk, and the query is repeated once all transactions that were open at that point
// have ended.
const maxNotes = 200_000

// chunk is the result of one snapshot query.
type chunk struct {
	watermark int
	seen      snapshot
	rel       *Relation
	table     *table
	version   uint64 // the version of the layout that rel comes from
	rows      [][]Cell
	keys      []int // indexes of the key columns, in sort order
	// unsendableReason is set if the server could not send the chunk's only row. It holds the reason, and the row has
	// only its key.
	unsendableReason string
	last             cursor   // position of the last row, or nil at the end of the table
	lastKey          []string // its key in text form
	lossy            bool     // the text of some row's key would resume at another position
}

// note records a streamed change.
func (m *merger) note(xid uint32, c *Change) {
	n := note{xid: xid, table: c.Relation.ID}
	switch {
	case c.Op == opTruncate:
		n.wholeTable = true
		m.notes = append(m.notes, n)
	case c.Op == opUpdate && !c.ChangesKey():
		n.key, n.updated, n.omitted = c.Relation.RowID(c.New), true, c.MissingColumns()
		m.notes = append(m.notes, n)
	default:
		for _, row := range [][]Cell{c.Old, c.New} {
			if row != nil {
				n.key = c.Relation.RowID(row)
				m.notes = append(m.notes, n)
			}
		}
	}
	if len(m.notes) > maxNotes {
		m.notes, m.fence, m.fencePassed, m.chunk = nil, 0, false, nil
	}
}

// setFence sets the fence to the ID of a transaction that has just begun.
func (m *merger) setFence(xid uint64) { m.fence, m.fencePassed = xid, false }

// ready reports whether queries may start, given a current transaction snapshot.
func (m *merger) ready(now *snapshot) bool {
	m.fencePassed = m.fencePassed || m.fence != 0 && now.xmin >= m.fence
	return m.fencePassed
}

// addChunk registers the result of a query. The caller must then emit a watermark with the returned number.
func (m *merger) addChunk(c *chunk) (mark int) {
	m.watermarks++
	c.watermark = m.watermarks
	m.chunk = c
	m.notes = slices.DeleteFunc(m.notes, func(n note) bool { return c.seen.sees(n.xid) })
	return c.watermark
}

// merge returns the chunk for a watermark, reduced to the rows that must be written at this position. It returns nil if
// the chunk was discarded, in which case the query must be repeated.
func (m *merger) merge(mark int) *chunk {
	c := m.chunk
	if c == nil || c.watermark != mark {
		return nil
	}
	m.chunk = nil
	changed := map[string]note{}
	for _, n := range m.notes {
		if n.table != c.rel.ID || c.seen.sees(n.xid) {
			continue
		}
		if n.wholeTable {
			c.rows = nil // truncated; all rows inserted since are in the stream
			return c
		}
		if before, ok := changed[n.key]; ok {
			n.updated = n.updated && before.updated
			n.omitted = slices.DeleteFunc(slices.Clone(n.omitted), func(name string) bool { return !slices.Contains(before.omitted, name) })
		}
		changed[n.key] = n
	}
	if len(changed) == 0 {
		return c
	}
	c.rows = slices.DeleteFunc(c.rows, func(row []Cell) bool {
		n, ok := changed[c.rel.RowID(row)]
		return ok && !n.keepOmitted(c.rel, row)
	})
	return c
}

// transactions returns the recorded transactions that have changed a table.
func (m *merger) transactions(table uint32) (xids []uint32) {
	for _, n := range m.notes {
		if n.table == table {
			xids = append(xids, n.xid)
		}
	}
	return slices.Compact(xids)
}

// keepOmitted reduces a snapshot row to its key and the columns that the stream omitted. It reports whether the row is
// still needed.
func (n *note) keepOmitted(rel *Relation, row []Cell) bool {
	if !n.updated || len(n.omitted) == 0 {
		return false
	}
	for i := range row {
		if !rel.Columns[i].Key && !slices.Contains(n.omitted, rel.Columns[i].Name) {
			row[i] = Cell{Kind: cellUnchanged}
		}
	}
	return true
}
