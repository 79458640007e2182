package indexes

import (
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/rowmap"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// Names has the quoted names of the objects that hold a table's data. They change when the table begins to serve.
type Names struct {
	// ID is that of the table in @tables. It is part of the names that never change; see InternalName.
	ID int64
	// Rows is the table itself, History has the versions of its rows, and Search is its full-text table.
	Rows, History, Search string
}

// InternalName returns the quoted name of an object that queries cannot read. It belongs to a row of @tables.
func InternalName(id int64, suffix string) string { return sqlite.Quote(fmt.Sprint("@", id, suffix)) }

// Table describes a table for the definition of its indexes.
type Table struct {
	// ID is that of the table in @tables.
	ID int64
	// Columns are those of the rows. HistoryColumns are those of their versions, or nil without a history.
	Columns, HistoryColumns []rowmap.Column
	// PrimaryKey names the columns that identify a row.
	PrimaryKey []string
}

// Index is a b-tree index of a table or of its history, or the table's full-text index. Its methods take the names that
// the table has at the time.
type Index interface {
	// Source returns the quoted name of the indexed table.
	Source(n Names) string
	// Create indexes all rows at once.
	Create(db *dbfile.Conn, n Names) error
	// Drop removes the index. It leaves the objects that may be large to dropObject.
	Drop(db *dbfile.Conn, n Names, dropObject DropFunc) error

	// id distinguishes the indexes of one table.
	id() string
	// sortKey returns the expressions by which entries are ordered. The last is rowid.
	sortKey() []string
	// createHidden creates an empty index in the hidden table with an ID.
	createHidden(db *dbfile.Conn, hidden int64) error
	// openHidden returns the writer of that index, for one transaction.
	openHidden(db *dbfile.Conn, n Names, hidden int64) (indexWriter, error)
	// adopt moves that index to the table, once it is complete.
	adopt(db *dbfile.Conn, n Names, hidden int64) error
}

// DropFunc drops a "table" or an "index" with a quoted name.
type DropFunc func(kind, name string) error

// indexWriter writes to an index that is being built.
type indexWriter interface {
	// add indexes the first n of the rows, at least one, except those that have been indexed or deleted.
	add(rowids []int64) (n int, err error)
	// update replaces the entries that the build's triggers have listed with those of the current rows.
	update() error
}

// All returns the indexes that the table has under a spec, including the built-in ones.
func (t Table) All(spec *resource.View) (all []Index) {
	trees := t.trees(spec.Indexes, false)
	if t.HistoryColumns != nil {
		trees = append(trees, t.trees(spec.Indexes, true)...)
	}
	for _, x := range trees {
		// An index is named after its columns. One on a captured column named "a, b" has the name of one on a and b,
		// and creating both would fail.
		all = append(all, Without([]Index{x}, all)...)
	}
	if len(spec.Search) > 0 {
		all = append(all, searchIndex{columns: spec.Search})
	}
	return all
}

// Without returns the indexes in all that are not in excluded.
func Without(all, excluded []Index) []Index {
	return slices.DeleteFunc(slices.Clone(all), func(x Index) bool {
		return slices.ContainsFunc(excluded, func(other Index) bool { return other.id() == x.id() })
	})
}

// dropTriggers drops the triggers that write to the table "@ID unindexed".
func dropTriggers(db *dbfile.Conn, id int64) error {
	for _, suffix := range []string{" insert", " update", " delete"} {
		if err := db.Raw().Exec("drop trigger if exists " + InternalName(id, suffix)); err != nil {
			return err
		}
	}
	return nil
}
