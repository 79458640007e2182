package postgres

import "slices"

// beside is how rows that are read from a table find their place in the stream, which goes on meanwhile.
//
// A query sees the table as it is at some moment, and the stream tells of other moments: it can be behind, and it can be ahead,
// since a transaction is in it before others see what it wrote. So
//
//   - the rows of a query are written where a mark comes in the stream that was set after the query;
//   - what the stream has brought of a row by a transaction that the query does not see holds, and of a row that was merely
//     updated so the query gives the large columns that the stream left out;
//   - for that, the transactions are noted that the stream has brought and that no query has seen. What was not noted, since the
//     reading or this feed began later, is seen by all queries once all transactions have ended that were older than a fence.
//
// It is stepped: it knows no connection and no clock. Its user calls note for every change that the stream brings.
type beside struct {
	notes []note
	fence uint64 // a transaction that began when notes were being taken; 0: there is none yet
	past  bool   // all that were older have ended
	chunk *chunk // was read, and waits for its mark
	marks int
}

// note is what one transaction did to a row, or to all of a table.
type note struct {
	xid     uint32
	table   uint32
	key     string
	all     bool
	updated bool     // the row stayed, and has its key
	lacks   []string // large columns that the stream left out
}

// maxNotes bounds the memory for them. Past it they are forgotten, and the next query waits for a new fence.
const maxNotes = 200_000

// chunk is what a query has found.
type chunk struct {
	mark    int
	seen    snapshot
	of      *Relation
	numbers []int // the attribute numbers of the columns
	rows    [][]Cell
	keys    []int // the columns of the key, in the order of reading
	// refused says why the only row has nothing but its key.
	refused string
	last    []string // the key of the last row, as PostgreSQL writes it; nil: the table has no more
}

// note remembers a change.
func (b *beside) note(xid uint32, c *Change) {
	n := note{xid: xid, table: c.Relation.ID}
	switch {
	case c.Op == opTruncate:
		n.all = true
		b.notes = append(b.notes, n)
	case c.Op == opUpdate && !c.MovesKey():
		n.key, n.updated, n.lacks = c.Relation.NameOf(c.New), true, c.Lacks()
		b.notes = append(b.notes, n)
	default:
		for _, row := range [][]Cell{c.Old, c.New} {
			if row != nil {
				n.key = c.Relation.NameOf(row)
				b.notes = append(b.notes, n)
			}
		}
	}
	if len(b.notes) > maxNotes {
		b.notes, b.fence, b.past, b.chunk = nil, 0, false, nil
	}
}

// setFence takes the number of a transaction that has begun just now.
func (b *beside) setFence(xid uint64) { b.fence, b.past = xid, false }

// ready reports whether a query may be made, as far as a snapshot of just now says.
func (b *beside) ready(now *snapshot) bool {
	b.past = b.past || b.fence != 0 && now.xmin >= b.fence
	return b.past
}

// read takes what a query has found. The mark whose number it gives is to be set now.
func (b *beside) read(c *chunk) (mark int) {
	b.marks++
	c.mark = b.marks
	b.chunk = c
	b.notes = slices.DeleteFunc(b.notes, func(n note) bool { return c.seen.sees(n.xid) })
	return c.mark
}

// merge gives the chunk whose mark has come, with the rows that are to be written here. It gives nil when that was forgotten: then the
// query is to be made again.
func (b *beside) merge(mark int) *chunk {
	c := b.chunk
	if c == nil || c.mark != mark {
		return nil
	}
	b.chunk = nil
	changed := map[string]note{}
	for _, n := range b.notes {
		if n.table != c.of.ID || c.seen.sees(n.xid) {
			continue
		}
		if n.all {
			c.rows = nil // who came since is in the stream
			return c
		}
		if before, ok := changed[n.key]; ok {
			n.updated = n.updated && before.updated
			n.lacks = slices.DeleteFunc(slices.Clone(n.lacks), func(name string) bool { return !slices.Contains(before.lacks, name) })
		}
		changed[n.key] = n
	}
	c.rows = slices.DeleteFunc(c.rows, func(row []Cell) bool {
		n, ok := changed[c.of.NameOf(row)]
		return ok && !n.leave(c.of, row)
	})
	return c
}

// leave takes from a row what the stream knows better, and reports whether anything is left.
func (n *note) leave(of *Relation, row []Cell) bool {
	if !n.updated || len(n.lacks) == 0 {
		return false
	}
	for i := range row {
		if !of.Columns[i].Key && !slices.Contains(n.lacks, of.Columns[i].Name) {
			row[i] = Cell{Kind: cellUnchanged}
		}
	}
	return true
}
