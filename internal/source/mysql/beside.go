package mysql

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/source/cdc"
)

// beside is how rows that are read from a table find their place among the changes, which go on meanwhile.
//
// A query sees the table at some moment, and the binlog can be behind that, or ahead: a transaction stands in it before others see what
// it wrote. So for each query it is known which transactions it surely sees (low), and which it may see (high). What it has found is written
// when the stream has given all of high, without the rows that a transaction outside of low has changed.
//
// What was given before notes were taken must be in the first low.
type beside struct {
	mu     sync.Mutex
	passed gtids // what the stream has given
	active bool
	notes  []note
	lost   bool // notes were forgotten: what passed until now must be in the next low, and a query under way is made again
	moved  chan struct{}

	newest time.Time       // when the newest transaction was committed
	held   map[string]held // XA transactions that nobody has decided
}

// note is what one transaction did to a row, or to all of a table.
type note struct {
	by    gtid
	table string
	key   string
	all   bool
}

// maxNotes bounds the memory for them.
const maxNotes = 200_000

func newBeside(passed gtids) *beside {
	return &beside{passed: passed.clone(), moved: make(chan struct{}, 1)}
}

// change notes what the stream brings.
func (b *beside) change(c *cdc.Change, at *place) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.active && at.notes == nil {
		return
	}
	into := &b.notes
	if at.notes != nil {
		into = at.notes
	}
	n := note{by: at.seen, table: c.Relation.Schema + "." + c.Relation.Table}
	if c.Op == cdc.Truncate {
		n.all = true
		*into = append(*into, n)
	} else {
		for _, row := range [][]cdc.Cell{c.Old, c.New} {
			if row != nil {
				n.key = c.Relation.NameOf(row)
				*into = append(*into, n)
			}
		}
	}
	b.bound()
}

func (b *beside) bound() {
	if len(b.notes) > maxNotes {
		b.notes, b.lost = nil, true
	}
}

// decided takes the notes of an XA transaction with its commit.
func (b *beside) decided(notes []note, by gtid) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.active {
		return
	}
	for i := range notes {
		notes[i].by = by
	}
	b.notes = append(b.notes, notes...)
	b.bound()
}

// forget drops all notes.
func (b *beside) forget() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.notes, b.lost = nil, true
}

// pass notes that the stream has given a transaction.
func (b *beside) pass(g gtid, at time.Time) {
	b.mu.Lock()
	b.passed.add(g)
	b.newest = at
	b.mu.Unlock()
	select {
	case b.moved <- struct{}{}:
	default:
	}
}

// hold takes the XA transactions that nobody has decided.
func (b *beside) hold(all map[string]held) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.held = maps.Clone(all)
}

// begin takes notes from now on, and gives what the first low must have.
func (b *beside) begin() gtids {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.active, b.notes, b.lost = true, nil, false
	return b.passed.clone()
}

func (b *beside) end() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.active, b.notes = false, nil
}

// has reports whether the stream has given all of some transactions.
func (b *beside) has(high gtids) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return high.within(b.passed)
}

// merge takes the rows away that the stream knows better. Its caller holds the lock until what is left has its place in the queue. It reports
// false when the query is to be made again.
func (b *beside) merge(c *chunk) bool {
	if b.lost {
		return false
	}
	b.notes = slices.DeleteFunc(b.notes, func(n note) bool { return c.low.has(n.by) }) // later queries see them too
	table := c.of.Schema + "." + c.of.Table
	changed := map[string]bool{}
	for _, n := range b.notes {
		if n.table == table && n.all {
			c.rows = nil // who came since is in the stream
			return true
		}
		if n.table == table {
			changed[n.key] = true
		}
	}
	if len(changed) > 0 {
		c.rows = slices.DeleteFunc(c.rows, func(row []cdc.Cell) bool { return changed[c.of.NameOf(row)] })
	}
	return true
}

// chunk is what a query has found.
type chunk struct {
	low, high gtids
	of        *cdc.Relation
	rows      [][]cdc.Cell
	last      []string // the key of the last row; nil: the table has no more
}
