package tables

import (
	"context"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/indexes"
	"github.com/gesta-db/gesta/internal/view/pages"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// The writer keeps the size of each table in its progress, so that the status needs no scan. The number of rows is
// exact. The bytes miss new indexes and the pages that FTS5 writes at a commit, until the analyzer measures them.

const (
	// maxErrorKeys limits the keys in a view's status.
	maxErrorKeys = 20
	// errorCountTimeout limits the count of the rows with errors. If it takes over slowErrorCount, its result is reused
	// for ten times as long.
	errorCountTimeout = time.Second
	slowErrorCount    = 100 * time.Millisecond
)

// size is the size of a table, or a change of it.
type size struct {
	Rows  int64 `json:"rows"`
	Bytes int64 `json:"bytes"`
}

// growth is the effect of writes on a table.
type growth struct {
	size
	// Writes counts the rows that were inserted, updated or deleted, including those of its internal tables.
	Writes int64 `json:"writes"`
}

func (g *growth) add(other growth) {
	g.Rows += other.Rows
	g.Bytes += other.Bytes
	g.Writes += other.Writes
}

// emptySize estimates the size of a new table, which has a page for each of its b-trees.
var emptySize = size{Bytes: 7 * pages.PageBytes}

// writeRows calls write, updates the summaries and the full-text index, and returns the effect on the table.
func (t *Table) writeRows(db *dbfile.Conn, write func(*dbfile.Conn) error) (g growth, err error) {
	before, err := db.UsedBytes()
	if err != nil {
		return g, err
	}
	err = t.summaries.Maintain(db.Raw(), db, func() (err error) {
		changes := db.Raw().TotalChanges()
		g.Rows, err = db.Raw().CountRows(sqlite.Unquote(t.Names.Rows), func() error { return write(db) })
		g.Writes = db.Raw().TotalChanges() - changes
		return err
	})
	if err != nil {
		return g, err
	}
	if err := indexes.UpdateSearch(db, t.Names, t.Def.Spec.Search); err != nil {
		return g, err
	}
	after, err := db.UsedBytes()
	g.Bytes = after - before
	return g, err
}

// measureBase scans a table, and returns the value of progress.Base. It uses one statement, so the progress that it
// reads describes the same rows.
func (s scan) measureBase(conn *sqlite.Conn) (size, error) {
	sql := fmt.Sprintf(`select (select count(*) from %[1]s) - coalesce(progress ->> '$.growth.rows', 0),
		(select sum((select pgsize from dbstat where name = o.name and aggregate = true)) from sqlite_schema o
			where tbl_name glob '@%[2]d *' or tbl_name in
				(?1, ?2, ?1 || '_search_data', ?1 || '_search_idx', ?1 || '_search_content', ?1 || '_search_docsize')
		) - coalesce(progress ->> '$.growth.bytes', 0)
		from "@tables" where id = %[2]d`, s.names.Rows, s.t.id)
	var base size
	err := conn.Query(sql, func(row *sqlite.Stmt) error {
		base.Rows = row.Column(0).Int()
		base.Bytes = row.Column(1).Int()
		return nil
	}, sqlite.Unquote(s.names.Rows), sqlite.Unquote(s.names.History))
	return base, err
}

// measure scans a table, and saves its size.
func (w *Writer) measure(conn *sqlite.Conn, t *Table) error {
	var s scan
	w.File.Inspect(func() { s = t.beginScan() })
	base, err := s.measureBase(conn)
	return w.endScan(s, err, func(db *dbfile.Conn) error {
		w.set.Update(func() { t.progress.Base = base })
		return t.setProgress(db, "base", base)
	})
}

// Size returns the number of rows and bytes.
func (t *Table) Size() (rows, bytes uint64) {
	p := &t.progress
	return uint64(p.Base.Rows + p.Growth.Rows), uint64(max(p.Base.Bytes+p.Growth.Bytes, emptySize.Bytes))
}

// usage describes the rows of a table that have errors.
type usage struct {
	errors    uint64
	errorKeys []string
	changes   uint64    // Table.changes at the time
	expires   time.Time // it is reused until then, even if the table changes
}

// CountErrors returns the number of rows with errors, and updates ErrorKeys. If they cannot be read, the number is at
// most maxCountedErrors. The caller holds no lock.
func (s *Set) CountErrors(ctx context.Context, t *Table) uint64 {
	var last, u usage
	var name string
	var f *dbfile.File
	s.Inspect(func() {
		last = t.usage
		u = usage{errors: uint64(t.progress.Errors), changes: t.changes}
		name = sqlite.Unquote(t.Names.Rows)
		f = s.File()
	})
	began := time.Now()
	if u.errors > 0 && f != nil {
		if last.errorKeys != nil && last.changes == u.changes || began.Before(last.expires) {
			return last.errors
		}
		ctx, cancel := context.WithTimeout(ctx, errorCountTimeout)
		defer cancel()
		_ = f.Read(ctx, func(conn *sqlite.Conn) error { return u.readErrors(conn, name) })
	}
	if took := time.Since(began); took > slowErrorCount && u.errors >= maxCountedErrors {
		u.expires = began.Add(10 * took)
	}
	s.Update(func() { t.usage = u })
	return u.errors
}

// ErrorKeys returns the first keys of the rows in which Set.CountErrors has last found errors.
func (t *Table) ErrorKeys() []string { return t.usage.errorKeys }

func (u *usage) readErrors(conn *sqlite.Conn, table string) error {
	sql := "select count(*) from " + sqlite.Quote(table) + " where _error is not null"
	err := conn.Query(sql, func(row *sqlite.Stmt) error {
		u.errors = uint64(row.Column(0).Int())
		return nil
	})
	if err == nil {
		u.errorKeys, err = readErrorKeys(conn, table)
	}
	return err
}

// readErrorKeys returns the first keys of a table's rows that have an error.
func readErrorKeys(conn *sqlite.Conn, table string) (keys []string, err error) {
	sql := "select distinct key from " + sqlite.Quote(table) + " where _error is not null order by key limit ?"
	err = conn.Query(sql, func(row *sqlite.Stmt) error {
		keys = append(keys, row.Column(0).Text())
		return nil
	}, maxErrorKeys)
	return keys, err
}
