package view

import (
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// tableNames has the quoted names of the objects that hold a table's data. They change when the table begins to serve.
type tableNames struct {
	// id is that of the table in @tables. It is part of the names that never change; see internalName.
	id int64
	// rows is the table itself, history has the versions of its rows, and search is its full-text table.
	rows, history, search string
}

// internalName returns the quoted name of an object that queries cannot read. It belongs to a row of @tables.
func internalName(id int64, suffix string) string { return sqlite.Quote(fmt.Sprint("@", id, suffix)) }

// indexedTable describes a table for the definition of its indexes.
type indexedTable struct {
	// id is that of the table in @tables.
	id int64
	// columns are those of the rows. historyColumns are those of their versions, or nil without a history.
	columns, historyColumns []Column
	// primaryKey names the columns that identify a row.
	primaryKey []string
}

// tableIndex is a b-tree index of a table or of its history, or the table's full-text index. Its methods take the names that
// the table has at the time.
type tableIndex interface {
	// source returns the quoted name of the indexed table.
	source(n tableNames) string
	// isStored reports whether the file has the index in the form that this release creates.
	isStored(db *writeConn, n tableNames) (bool, error)
	// create indexes all rows at once.
	create(db *writeConn, n tableNames) error
	// drop removes the index. It leaves the objects that may be large to dropObject.
	drop(db *writeConn, n tableNames, dropObject dropFunc) error

	// id distinguishes the indexes of one table.
	id() string
	// sortKey returns the expressions by which entries are ordered. The last is rowid.
	sortKey() []string
	// createHidden creates an empty index in the hidden table with an ID.
	createHidden(db *writeConn, hidden int64) error
	// openHidden returns the writer of that index, for one transaction.
	openHidden(db *writeConn, n tableNames, hidden int64) (indexWriter, error)
	// adopt moves that index to the table, once it is complete.
	adopt(db *writeConn, n tableNames, hidden int64) error
}

// dropFunc drops a "table" or an "index" with a quoted name.
type dropFunc func(kind, name string) error

// indexWriter writes to an index that is being built.
type indexWriter interface {
	// add indexes the first n of the rows, at least one, except those that have been indexed or deleted.
	add(rowids []int64) (n int, err error)
	// update replaces the entries that the build's triggers have listed with those of the current rows.
	update() error
}

// all returns the indexes that the table has under a spec, including the built-in ones.
func (t indexedTable) all(spec *resource.View) (all []tableIndex) {
	trees := t.trees(spec.Indexes, false)
	if t.historyColumns != nil {
		trees = append(trees, t.trees(spec.Indexes, true)...)
	}
	for _, x := range trees {
		all = append(all, without([]tableIndex{x}, all)...)
	}
	if len(spec.Search) > 0 {
		all = append(all, searchIndex{columns: spec.Search, tableColumns: t.columns})
	}
	return all
}

// without returns the indexes in all that are not in excluded.
func without(all, excluded []tableIndex) []tableIndex {
	return slices.DeleteFunc(slices.Clone(all), func(x tableIndex) bool {
		return slices.ContainsFunc(excluded, func(other tableIndex) bool { return other.id() == x.id() })
	})
}

// dropTriggers drops the triggers that write to the table "@ID unindexed".
func dropTriggers(db *writeConn, id int64) error {
	for _, suffix := range []string{" insert", " update", " delete"} {
		if err := db.raw().Exec("drop trigger if exists " + internalName(id, suffix)); err != nil {
			return err
		}
	}
	return nil
}
