package tables

import (
	"slices"

	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/indexes"
)

// hiddenTable holds a b-tree that is being filled or emptied. It has the names of a table that does not serve, and a row
// without a definition in @tables, so it is dropped after a restart.
type hiddenTable struct {
	id int64
	// tree is the unquoted name of the b-tree to empty before the table is dropped, or "".
	tree string
}

// internal is like Table.InternalName.
func (h *hiddenTable) internal(suffix string) string { return indexes.InternalName(h.id, suffix) }

// register adds a row without a definition to @tables.
func register(db *dbfile.Conn, id int64) error {
	return db.Exec(`insert into "@tables" values (?, '{}', '{}')`, id)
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
