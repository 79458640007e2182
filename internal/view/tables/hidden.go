package tables

import (
	"encoding/json"
	"math"
	"slices"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/indexes"
)

// hiddenTable holds a b-tree that is being filled or emptied. It has the names of a table that does not serve, and a row
// without a resource in @tables, so every release drops it after a restart.
type hiddenTable struct {
	id int64
	// def has only the topic whose data the table may contain.
	def Definition
	// tree is the unquoted name of the b-tree to empty before the table is dropped, or "".
	tree string
}

// newHiddenTable describes a hidden table for the data of a definition's topic.
func newHiddenTable(id int64, of *Definition) *hiddenTable {
	return &hiddenTable{id: id, def: Definition{Spec: resource.View{Topic: of.Spec.Topic}, Topic: of.Topic}}
}

// internal is like Table.InternalName.
func (h *hiddenTable) internal(suffix string) string { return indexes.InternalName(h.id, suffix) }

// register adds the table to @tables. Its cursors are beyond the end of every log. An earlier release therefore never
// writes to it, and confirms no erasure in its topic before dropping it.
//
// With a cursor at 0, release 0.5 would take it for a view of that topic after a rollback, and start to build it.
func (h *hiddenTable) register(db *dbfile.Conn) error {
	p := progress{Cursors: map[uint32]Cursor{}}
	for _, shard := range h.def.Topic.Shards {
		p.Cursors[shard] = Cursor{Offset: math.MaxInt64}
	}
	def, _ := json.Marshal(h.def) // neither can fail for strings and numbers
	state, _ := json.Marshal(p)
	return db.Exec(`insert into "@tables" values (?, ?, ?)`, h.id, string(def), string(state))
}

// FirstDiscarded reports whether a hidden table remains to be dropped. tree is the unquoted name of the b-tree that the
// caller should empty before DropFirstDiscarded, or "".
func (w *Writer) FirstDiscarded() (tree string, exists bool) {
	w.set.Inspect(func() {
		if len(w.discarded) > 0 {
			tree, exists = w.discarded[0].tree, true
		}
	})
	return tree, exists
}

// DropFirstDiscarded drops that table. If an earlier run has left it, that discards its large b-trees.
func (w *Writer) DropFirstDiscarded() error {
	return w.File.WithConn(func(db *dbfile.Conn) error {
		var h *hiddenTable
		w.set.Inspect(func() { h = w.discarded[0] })
		c := w.newSchemaChange(db)
		return w.set.transact(db, func() error { return c.dropHidden(h) }, func() {
			w.discarded = slices.Concat(w.discarded[1:], c.discarded)
			w.residue = true
			w.set.renewCatalog()
		})
	})
}
