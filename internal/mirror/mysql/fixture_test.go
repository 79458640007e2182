package mysql

import (
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/mirror"
	"github.com/gesta-db/gesta/internal/resource"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/mysql"
)

// target drives the mirror dialect directly.
type target struct {
	*database
	d *dialect
}

func definition(table resource.Table) *resource.Subscription {
	return &resource.Subscription{To: &resource.To{MySQL: &resource.MySQL{Table: table}}}
}

func (d *database) mirrorDialect(url string) *dialect {
	m, err := openDialect(new(sink.Pools), definition(resource.Table{Mirror: true}), url)
	if err != nil {
		d.t.Fatal(err)
	}
	return m
}

func newTarget(db *database, url string) *target {
	x := &target{db, db.mirrorDialect(url)}
	db.t.Cleanup(x.d.Close)
	x.must(x.commit(func(s *sink.Session) error { return x.d.CreateRecords(db.t.Context(), s) }))
	return x
}

func forEachTarget(t *testing.T, f func(t *testing.T, x *target)) {
	onBoth(t, func(t *testing.T, db *database) { f(t, newTarget(db, db.url)) })
}

func (x *target) must(err error) {
	x.t.Helper()
	if err != nil {
		x.t.Fatal(err)
	}
}

// engine returns the engine of the server.
func (x *target) engine() tabledef.Engine {
	if x.maria {
		return tabledef.MariaDB
	}
	return tabledef.MySQL
}

// commit calls f in a transaction.
func (x *target) commit(f func(s *sink.Session) error) error {
	s, err := x.d.Connect(x.t.Context())
	x.must(err)
	defer s.Release()
	x.must(s.Run(x.t.Context(), s.Pool.BeginSQL))
	if err := f(s); err != nil {
		return err
	}
	return s.Commit(x.t.Context())
}

// describe marks a table as mirrored, and returns its description.
func (x *target) describe(name string) (t *mirror.Table) {
	x.t.Helper()
	x.must(x.commit(func(s *sink.Session) (err error) {
		x.must(x.d.SaveRecord(x.t.Context(), s, name, []byte("{}")))
		t, err = x.d.Describe(x.t.Context(), s, mirror.Name{Table: name})
		return err
	}))
	return t
}

// create creates the table for a definition whose key columns come first, and returns an empty set of its rows.
func (x *target) create(def *tabledef.Table) *mirror.Rows {
	x.t.Helper()
	types, err := x.d.server.Load().ColumnTypes(def)
	x.must(err)
	t := &mirror.Table{Name: mirror.Name{Table: def.Name}, Key: def.Key}
	for i, c := range def.Columns {
		t.Columns = append(t.Columns, &mirror.Column{Name: c.Name, Type: types[i]})
	}
	x.must(x.commit(func(s *sink.Session) error { return x.d.CreateTable(x.t.Context(), s, t) }))
	r := &mirror.Rows{Table: x.describe(def.Name), Engine: def.Engine, Keys: len(def.Key)}
	for i, c := range r.Table.Columns {
		r.Columns = append(r.Columns, mirror.Field{Column: c, Source: &def.Columns[i].Type})
	}
	return r
}

// existing returns an empty set of rows for the named columns of a table, as if the source had the same table.
func (x *target) existing(table string, columns ...string) *mirror.Rows {
	x.t.Helper()
	r := &mirror.Rows{Table: x.describe(table), Engine: x.engine()}
	for _, name := range columns {
		c := r.Table.Column(name)
		r.Columns = append(r.Columns, mirror.Field{Column: c, Source: &tabledef.Type{Kind: mysqltable.TypeOf(c).Kind(), Native: c.Type}})
	}
	r.Keys = len(r.Table.Key)
	return r
}

// withValues returns r with the given rows, whose values are separated by " | ".
func withValues(r *mirror.Rows, rows ...string) *mirror.Rows {
	filled := *r
	filled.Values = nil
	for _, row := range rows {
		var values tabledef.Row
		for v := range strings.SplitSeq(row, " | ") {
			if values = append(values, tabledef.Value(v)); v == "NULL" {
				values[len(values)-1] = nil
			}
		}
		filled.Values, filled.Columns = append(filled.Values, values), r.Columns[:len(values)]
	}
	return &filled
}

func (x *target) upsert(r *mirror.Rows, rows ...string) error {
	return x.commit(func(s *sink.Session) error { return x.d.Upsert(x.t.Context(), s, withValues(r, rows...)) })
}

func (x *target) insert(r *mirror.Rows, rows ...string) error {
	r = withValues(r, rows...)
	r.Keys = 0
	return x.commit(func(s *sink.Session) error { return x.d.Insert(x.t.Context(), s, r) })
}

func (x *target) delete(r *mirror.Rows, keys ...string) error {
	return x.commit(func(s *sink.Session) error { return x.d.Delete(x.t.Context(), s, withValues(r, keys...)) })
}

func (x *target) alter(table string, step mirror.Step) error {
	t := x.describe(table)
	return x.commit(func(s *sink.Session) error { return x.d.Alter(x.t.Context(), s, t, step) })
}

// read returns the sorted rows of r's table in the format of withValues. If keys are given, it returns their rows in
// their order.
func (x *target) read(r *mirror.Rows, keys ...string) []string {
	x.t.Helper()
	q, rows := &mirror.Query{Table: r.Table, Engine: r.Engine, Columns: r.Columns}, make([]string, len(keys))
	if keys != nil {
		q.Keys = withValues(r, keys...)
	}
	x.must(x.commit(func(s *sink.Session) error {
		return x.d.Read(x.t.Context(), s, q, func(index int, row tabledef.Row) error {
			values := slices.Repeat([]string{"NULL"}, len(row))
			for i, v := range row {
				if v != nil {
					values[i] = string(v)
				}
			}
			if keys == nil {
				index, rows = len(rows), append(rows, "")
			}
			rows[index] += strings.Join(values, " | ")
			return nil
		})
	}))
	if keys == nil {
		slices.Sort(rows)
	}
	return rows
}
