package view

import (
	"errors"

	"github.com/gesta-db/gesta/internal/view/pages"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// maxStatements limits the cached statements. A view has one for each combination of missing fields.
const maxStatements = 1024

// query runs a statement, which it prepares only once.
func (f *file) query(sql string, row func(*sqlite.Stmt) error, args ...any) (err error) {
	statement := f.statements[sql]
	if statement == nil {
		if len(f.statements) == maxStatements {
			f.closeStatements()
		}
		if statement, err = f.conn.Prepare(sql); err != nil {
			return err
		}
		f.statements[sql] = statement
	}
	return statement.Query(row, args...)
}

func (f *file) exec(sql string, args ...any) error { return f.query(sql, nil, args...) }

// integer returns the first column of a statement's last row.
func (f *file) integer(sql string, args ...any) (n int64, err error) {
	err = f.query(sql, func(row *sqlite.Stmt) error { n = row.Column(0).Int(); return nil }, args...)
	return n, err
}

func (f *file) closeStatements() {
	for _, statement := range f.statements {
		statement.Close()
	}
	clear(f.statements)
}

// transact runs write in a transaction, and then calls commit, which must call f.commit. The caller holds f.mu.
func (f *file) transact(write, commit func() error) (err error) {
	defer func() {
		if f.conn.InTransaction() {
			err = errors.Join(err, f.conn.Exec("rollback"))
		}
		if isUnusable(err) {
			f.damage.Store(&err)
		}
	}()
	if err := f.exec("begin"); err != nil {
		return err
	}
	if err := write(); err != nil {
		return err
	}
	if err := commit(); err != nil {
		return err
	}
	if f.logBytes() > checkpointBytes {
		f.checkpoint()
	}
	return nil
}

func (f *file) commit() error { return f.exec("commit") }

// checkpoint copies the part of the write-ahead log that no reader prevents. The caller holds f.mu.
func (f *file) checkpoint() {
	if err := f.exec("pragma wal_checkpoint(passive)"); isUnusable(err) { // after other errors, the next commit retries
		f.damage.Store(&err)
	}
}

// usedBytes returns the size of the pages that are not free.
func (f *file) usedBytes() (int64, error) {
	all, err := f.integer("pragma page_count")
	if err != nil {
		return 0, err
	}
	free, err := f.integer("pragma freelist_count")
	return (all - free) * pages.PageBytes, err
}
