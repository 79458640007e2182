package view

import (
	"encoding/json"
	"math"
	"slices"

	"github.com/gesta-db/gesta/internal/resource"
)

// hiddenTable holds a b-tree that is being filled or emptied. It has the names of a table that does not serve, and a row
// without a resource in @tables, so every release drops it after a restart.
type hiddenTable struct {
	id int64
	// def has only the topic whose data the table may contain.
	def definition
	// tree is the unquoted name of the b-tree to empty before the table is dropped, or "".
	tree string
}

// newHiddenTable reserves the names of a hidden table for the data of a definition's topic.
func (f *file) newHiddenTable(of *definition) *hiddenTable {
	return &hiddenTable{id: f.lastID.Add(1), def: definition{Spec: resource.View{Topic: of.Spec.Topic}, Topic: of.Topic}}
}

// internal is like table.internal.
func (h *hiddenTable) internal(suffix string) string { return internalName(h.id, suffix) }

// register adds the table to @tables. Its cursors are beyond the end of every log. An earlier release therefore never
// writes to it, and confirms no erasure in its topic before dropping it.
func (h *hiddenTable) register(f *file) error {
	p := progress{Cursors: map[uint32]cursor{}}
	for _, shard := range h.def.Topic.Shards {
		p.Cursors[shard] = cursor{Offset: math.MaxInt64}
	}
	def, _ := json.Marshal(h.def) // neither can fail for strings and numbers
	state, _ := json.Marshal(p)
	return f.exec(`insert into "@tables" values (?, ?, ?)`, h.id, string(def), string(state))
}

// dropFirst drops the first of the discarded tables. If an earlier run has left it, that discards its large b-trees.
func (d dropper) dropFirst(h *hiddenTable) error {
	f := d.file
	f.mu.Lock()
	defer f.mu.Unlock()
	c := f.newSchemaChange(d.o)
	return d.tables.transact(f, func() error { return c.dropHidden(h) }, func() {
		f.discarded = slices.Concat(f.discarded[1:], c.discarded)
		f.residue = true
		d.tables.renewCatalog()
	})
}
