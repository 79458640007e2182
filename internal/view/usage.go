package view

import (
	"context"
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/internal/view/pages"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// The writer keeps the size of each table in its progress, so that the status needs no scan. The number of rows is
// exact. The bytes miss new indexes and the pages that FTS5 writes at a commit, until the analyzer measures them.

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

// usedBytes returns the size of the pages that are not free.
func (f *file) usedBytes() (int64, error) {
	all, err := f.integer("pragma page_count")
	if err != nil {
		return 0, err
	}
	free, err := f.integer("pragma freelist_count")
	return (all - free) * pages.PageBytes, err
}

// writeRows calls write, updates the full-text index, and returns the effect on the table.
func (t *table) writeRows(f *file, write func(*file) error) (g growth, err error) {
	before, err := f.usedBytes()
	if err != nil {
		return g, err
	}
	changes := f.conn.TotalChanges()
	g.Rows, err = f.conn.CountRows(unquote(t.name()), func() error { return write(f) })
	if err != nil {
		return g, err
	}
	g.Writes = f.conn.TotalChanges() - changes
	if err := t.indexChanges(f); err != nil {
		return g, err
	}
	after, err := f.usedBytes()
	g.Bytes = after - before
	return g, err
}

// measureBase scans a table, and returns the value of progress.Base. It uses one statement, so the progress that it
// reads describes the same rows.
func (t *table) measureBase(conn *sqlite.Conn, d *definition) (*size, error) {
	name, _ := t.names(d)
	sql := fmt.Sprintf(`select (select count(*) from %[1]s) - coalesce(progress ->> '$.growth.rows', 0),
		(select sum((select pgsize from dbstat where name = o.name and aggregate = true)) from sqlite_schema o
			where tbl_name glob '@%[2]d *' or tbl_name in
				(?1, ?2, ?1 || '_search_data', ?1 || '_search_idx', ?1 || '_search_content', ?1 || '_search_docsize')
		) - coalesce(progress ->> '$.growth.bytes', 0)
		from "@tables" where id = %[2]d`, name, t.id)
	base := &size{}
	err := conn.Query(sql, func(row *sqlite.Stmt) error {
		base.Rows = row.Column(0).Int()
		base.Bytes = row.Column(1).Int()
		return nil
	}, unquote(name), unquote(t.historyName(d)))
	return base, err
}

// usage is the size of a table, as its status reports it.
type usage struct {
	rows, bytes, errors uint64
	errorKeys           []string
	changes             uint64 // table.changes when the errors were counted
}

// measure returns the size of a table, or the last result if it cannot be read. It reads only the rows with errors,
// unless the table is from an earlier release and has not been measured yet.
func (r *reporter) measure(ctx context.Context, t *table) usage {
	var last, u usage
	var p progress
	var def definition
	var f *file
	r.tables.inspect(func() {
		last = t.usage
		u.changes = t.changes
		p = t.progress
		def = t.def
		if slices.Contains(r.tables.all, t) {
			f = r.tables.file
		}
	})
	if f == nil {
		return last
	}
	if u.changes == last.changes {
		u = last
	}
	var err error
	if p.Base == nil {
		err = r.readers.read(ctx, f, func(conn *sqlite.Conn) (err error) {
			p.Base, err = t.measureBase(conn, &def)
			return err
		})
	}
	if err == nil && p.Errors > 0 && u.errors == 0 {
		err = r.readers.read(ctx, f, func(conn *sqlite.Conn) error { return u.readErrors(conn, def.Name) })
	}
	if err != nil {
		return last
	}
	u.rows = uint64(p.Base.Rows + p.Growth.Rows)
	u.bytes = uint64(max(p.Base.Bytes+p.Growth.Bytes, emptySize.Bytes))
	r.tables.update(func() {
		t.usage = u
		if t.progress.Base == nil && t.def.Name == def.Name && t.def.Serving == def.Serving {
			t.progress.Base = p.Base
		}
	})
	return u
}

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
