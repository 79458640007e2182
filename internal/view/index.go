package view

import (
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// indexedTable selects the rows of a table or their history.
type indexedTable int

const (
	ofRows indexedTable = iota
	ofHistory
)

// tableIndex is a b-tree index of a table or of its history, or the table's full-text index. A method that runs during a
// schema change takes the definition whose names the table then has.
type tableIndex interface {
	// id distinguishes the indexes of one table.
	id() string
	// source returns the quoted name of the indexed table.
	source(d *definition) string
	// sortKey returns the expressions by which entries are ordered. The last is rowid.
	sortKey() []string
	// isStored reports whether the file has the index in the form that this release creates.
	isStored(f *file) (bool, error)

	// create indexes all rows at once.
	create(f *file, d *definition) error
	drop(c *schemaChange, d *definition) error

	// createHidden creates an empty index in a hidden table.
	createHidden(f *file, h *hiddenTable) error
	// openHidden returns the writer of that index, for one transaction.
	openHidden(f *file, h *hiddenTable) (indexWriter, error)
	// adopt moves that index to the table, once it is complete.
	adopt(f *file, d *definition, h *hiddenTable) error
}

// indexWriter writes to an index that is being built.
type indexWriter interface {
	// add indexes the first n of the rows, at least one, except those that have been indexed or deleted.
	add(rowids []int64) (n int, err error)
	// update replaces the entries that the build's triggers have listed with those of the current rows.
	update() error
}

// allIndexes returns the indexes that the table has under a spec.
func (t *table) allIndexes(spec *resource.View) (all []tableIndex) {
	add := func(of indexedTable) {
		for _, x := range t.indexes(of, spec.Indexes) {
			all = append(all, without([]tableIndex{treeIndex{t, of, x}}, all)...)
		}
	}
	add(ofRows)
	if t.history {
		add(ofHistory)
	}
	if len(spec.Search) > 0 {
		all = append(all, searchIndex{t, spec.Search})
	}
	return all
}

// without returns the indexes in all that are not in excluded.
func without(all, excluded []tableIndex) []tableIndex {
	return slices.DeleteFunc(slices.Clone(all), func(x tableIndex) bool {
		return slices.ContainsFunc(excluded, func(other tableIndex) bool { return other.id() == x.id() })
	})
}

func internalName(id int64, suffix string) string { return sqlite.Quote(fmt.Sprint("@", id, suffix)) }
