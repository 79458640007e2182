package view

import (
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// indexBuild fills an index in a hidden table, while the view's table serves and advances.
//
// After every commit, each entry belongs to a current row, and each row that has changed since the start has its entry.
// The indexer adds the other rows, from their current values, so neither their order nor a repetition affects the result.
//
// A build is used in this order: Start; then SortNext, Open and Advance while it HasRows; Finish; and Adopt. From Start
// on, each transaction that changes rows calls Update.
type indexBuild struct {
	// index is what the build fills, and hidden the ID of the hidden table. Neither changes.
	index  tableIndex
	hidden int64

	// The indexer has yet to add the rows after the rowid done, up to last.
	done, last int64
	complete   atomic.Bool
	lastError  atomic.Pointer[error]
}

// findBuild returns the build of an index, or nil.
func findBuild(builds []*indexBuild, x tableIndex) *indexBuild {
	for _, b := range builds {
		if b.index.id() == x.id() {
			return b
		}
	}
	return nil
}

// start creates the hidden table, and the triggers that list the sort keys of changed rows. They are temporary, so
// neither a later run nor an earlier release sees them.
func (b *indexBuild) start(db *writeConn, n tableNames) (err error) {
	source, key, changed := b.index.source(n), b.index.sortKey(), internalName(b.hidden, " unindexed")
	if err := b.index.createHidden(db, b.hidden); err != nil {
		return err
	}
	var columns []string
	for i := range len(key) - 1 {
		columns = append(columns, fmt.Sprint("c", i))
	}
	trigger := func(when, operation, row string) string {
		return fmt.Sprintf(`; create temp trigger %s %s %s on main.%[4]s begin
			insert into %[5]s select %[6]s from %[4]s as "@row" where rowid = %[7]s.rowid; end`,
			internalName(b.hidden, " "+operation), when, operation, source, changed, strings.Join(key, ", "), row)
	}
	err = db.raw().Exec("create table " + changed + " (" + strings.Join(append(columns, "id"), ", ") + ")" +
		trigger("after", "insert", "new") + trigger("before", "update", "old") + trigger("before", "delete", "old"))
	if err != nil {
		return err
	}
	b.last, err = db.integer("select max(rowid) from " + source)
	return err
}

// update applies the current transaction's changes of rows to the index.
func (b *indexBuild) update(db *writeConn, n tableNames) error {
	w, err := b.index.openHidden(db, n, b.hidden)
	if err != nil {
		return err
	}
	if err := w.update(); err != nil {
		return err
	}
	return db.exec("delete from " + internalName(b.hidden, " unindexed"))
}

// hasRows reports whether rows from before the start remain to be added.
func (b *indexBuild) hasRows() bool { return b.done < b.last }

// sortNext returns the rowids of up to limit such rows, in the order of the index. end is the argument of Advance once
// they have been added.
func (b *indexBuild) sortNext(conn *sqlite.Conn, n tableNames, limit int) (rowids []int64, end int64, err error) {
	rows := "select rowid from " + b.index.source(n) + " not indexed where rowid > ? and rowid <= ? order by "
	end = b.last
	err = conn.Query(rows+"rowid limit 1 offset ?", func(row *sqlite.Stmt) error {
		end = row.Column(0).Int()
		return nil
	}, b.done, b.last, limit-1)
	if err != nil {
		return nil, 0, err
	}
	err = conn.Query(rows+strings.Join(b.index.sortKey(), ", "), func(row *sqlite.Stmt) error {
		rowids = append(rowids, row.Column(0).Int())
		return nil
	}, b.done, end)
	return rowids, end, err
}

// open returns a function that adds the first n of some rows, at least one, during the current transaction.
func (b *indexBuild) open(db *writeConn, n tableNames) (add func(rowids []int64) (n int, err error), err error) {
	w, err := b.index.openHidden(db, n, b.hidden)
	if err != nil {
		return nil, err
	}
	return w.add, nil
}

// advance records that the rows up to a rowid have been added.
func (b *indexBuild) advance(end int64) { b.done = end }

// finish records that the index has all rows.
func (b *indexBuild) finish() {
	b.setFailure(nil)
	b.complete.Store(true)
}

// isComplete reports whether Finish has been called.
func (b *indexBuild) isComplete() bool { return b.complete.Load() }

// adopt moves the complete index to its table.
func (b *indexBuild) adopt(db *writeConn, n tableNames) error { return b.index.adopt(db, n, b.hidden) }

// dropTriggers drops the triggers of Start. The caller drops the hidden table.
func (b *indexBuild) dropTriggers(db *writeConn) error { return dropTriggers(db, b.hidden) }

// setFailure records why the last attempt to add rows has failed, or nil.
func (b *indexBuild) setFailure(err error) { b.lastError.Store(&err) }

// failure returns the last argument of SetFailure.
func (b *indexBuild) failure() error {
	if err := b.lastError.Load(); err != nil {
		return *err
	}
	return nil
}
