package indexes

import (
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// Build fills an index in a hidden table, while the view's table serves and advances.
//
// After every commit, each entry belongs to a current row, and each row that has changed since the start has its entry.
// The indexer adds the other rows, from their current values, so neither their order nor a repetition affects the result.
//
// A build is used in this order: Start; then SortNext, Open and Advance while it HasRows; Finish; and Adopt. From Start
// on, each transaction that changes rows calls Update.
type Build struct {
	// Index is what the build fills, and Hidden the ID of the hidden table. Neither changes.
	Index  Index
	Hidden int64

	// The indexer has yet to add the rows after the rowid done, up to last.
	done, last int64
	complete   atomic.Bool
	lastError  atomic.Pointer[error]
}

// FindBuild returns the build of an index, or nil.
func FindBuild(builds []*Build, x Index) *Build {
	for _, b := range builds {
		if b.Index.id() == x.id() {
			return b
		}
	}
	return nil
}

// Start creates the hidden table, and the triggers that list the sort keys of changed rows. They are temporary, so
// a later run does not see them.
func (b *Build) Start(db *dbfile.Conn, n Names) (err error) {
	source, key, changed := b.Index.Source(n), b.Index.sortKey(), InternalName(b.Hidden, " unindexed")
	if err := b.Index.createHidden(db, b.Hidden); err != nil {
		return err
	}
	var columns []string
	for i := range len(key) - 1 {
		columns = append(columns, fmt.Sprint("c", i))
	}
	trigger := func(when, operation, row string) string {
		return fmt.Sprintf(`; create temp trigger %s %s %s on main.%[4]s begin
			insert into %[5]s select %[6]s from %[4]s as "@row" where rowid = %[7]s.rowid; end`,
			InternalName(b.Hidden, " "+operation), when, operation, source, changed, strings.Join(key, ", "), row)
	}
	err = db.Raw().Exec("create table " + changed + " (" + strings.Join(append(columns, "id"), ", ") + ")" +
		trigger("after", "insert", "new") + trigger("before", "update", "old") + trigger("before", "delete", "old"))
	if err != nil {
		return err
	}
	b.last, err = db.Integer("select max(rowid) from " + source)
	return err
}

// Update applies the current transaction's changes of rows to the index.
func (b *Build) Update(db *dbfile.Conn, n Names) error {
	w, err := b.Index.openHidden(db, n, b.Hidden)
	if err != nil {
		return err
	}
	if err := w.update(); err != nil {
		return err
	}
	return db.Exec("delete from " + InternalName(b.Hidden, " unindexed"))
}

// HasRows reports whether rows from before the start remain to be added.
func (b *Build) HasRows() bool { return b.done < b.last }

// SortNext returns the rowids of up to limit such rows, in the order of the index. end is the argument of Advance once
// they have been added.
func (b *Build) SortNext(conn *sqlite.Conn, n Names, limit int) (rowids []int64, end int64, err error) {
	rows := "select rowid from " + b.Index.Source(n) + " not indexed where rowid > ? and rowid <= ? order by "
	end = b.last
	err = conn.Query(rows+"rowid limit 1 offset ?", func(row *sqlite.Stmt) error {
		end = row.Column(0).Int()
		return nil
	}, b.done, b.last, limit-1)
	if err != nil {
		return nil, 0, err
	}
	err = conn.Query(rows+strings.Join(b.Index.sortKey(), ", "), func(row *sqlite.Stmt) error {
		rowids = append(rowids, row.Column(0).Int())
		return nil
	}, b.done, end)
	return rowids, end, err
}

// Open returns a function that adds the first n of some rows, at least one, during the current transaction.
func (b *Build) Open(db *dbfile.Conn, n Names) (add func(rowids []int64) (n int, err error), err error) {
	w, err := b.Index.openHidden(db, n, b.Hidden)
	if err != nil {
		return nil, err
	}
	return w.add, nil
}

// Advance records that the rows up to a rowid have been added.
func (b *Build) Advance(end int64) { b.done = end }

// Finish records that the index has all rows.
func (b *Build) Finish() {
	b.SetFailure(nil)
	b.complete.Store(true)
}

// IsComplete reports whether Finish has been called.
func (b *Build) IsComplete() bool { return b.complete.Load() }

// Adopt moves the complete index to its table.
func (b *Build) Adopt(db *dbfile.Conn, n Names) error { return b.Index.adopt(db, n, b.Hidden) }

// DropTriggers drops the triggers of Start. The caller drops the hidden table.
func (b *Build) DropTriggers(db *dbfile.Conn) error { return dropTriggers(db, b.Hidden) }

// SetFailure records why the last attempt to add rows has failed, or nil.
func (b *Build) SetFailure(err error) { b.lastError.Store(&err) }

// Failure returns the last argument of SetFailure.
func (b *Build) Failure() error {
	if err := b.lastError.Load(); err != nil {
		return *err
	}
	return nil
}
