package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable/pgtable"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// writer implements sqlsink.Writer by queuing statements on a session.
type writer struct {
	dialect *Dialect
	*sqlsink.Rows
	session *Session
}

// Writer returns the writer for a batch, unless row-level security could hide one of its rows.
func (d *Dialect) Writer(ctx context.Context, s *Session, r *sqlsink.Rows) (sqlsink.Writer, error) {
	return &writer{d, r, s}, d.checkBatchRowSecurity(ctx, s)
}

// EncodeKey returns the canonical text of a key value.
func (*writer) EncodeKey(f *sqlsink.Field, value filter.Result) (string, error) {
	return columnOf(f).key(value)
}

// Find returns the keys of the rows that have one of the given keys.
func (w *writer) Find(ctx context.Context, keys [][]string) ([][]string, error) {
	from, params := newRows(w.Keys, keys).fromClause()
	result, err := w.session.Flush(ctx, Query{SQL: w.SelectKeys() + "join " + from + " on " + sqlsink.Same(w.Keys), Params: params})
	return stringsOf(result), err
}

// DeleteMatching queues a statement that deletes the rows with the given values.
func (w *writer) DeleteMatching(_ context.Context, columns []*sqlsink.Field, keys [][]string) error {
	w.session.Queue(w.delete(newRows(columns, keys)))
	return nil
}

// DeleteSiblings queues a statement that deletes the parents' other rows. Unlike NOT EXISTS and NOT IN, EXCEPT is never
// planned as a nested loop, which would take quadratic time for a long list.
func (w *writer) DeleteSiblings(_ context.Context, parents []sqlsink.Parent) error {
	keep := newRows(w.Keys, nil)
	for _, p := range parents {
		for _, key := range p.Keep {
			keep.addKey(key)
		}
	}
	from, params := keep.fromClause()
	parent := w.Keys[:len(parents[0].Key)]
	unlisted := fmt.Sprintf("select %s from %s as t where (%s) in (select %s from %s) except select %s from %[5]s",
		sqlsink.Join(w.Keys, "t.{}", ", "), w.Table.Quoted, sqlsink.Join(parent, "t.{}", ", "), sqlsink.Join(parent, "n.{}", ", "),
		from, sqlsink.Join(w.Keys, "n.{}", ", "))
	w.session.Queue(Query{Params: params, SQL: fmt.Sprintf("delete from %s as t using (%s) as n where %s",
		w.Table.Quoted, unlisted, sqlsink.Same(w.Keys))})
	return nil
}

// Apply queues the statements for the changes: first the deletes, then the writes.
func (w *writer) Apply(ctx context.Context, changes []*sqlsink.Change) error {
	if len(changes) > 1 && slices.ContainsFunc(w.Keys, func(f *sqlsink.Field) bool { return columnOf(f).folds }) {
		w.session.Queue(w.checkCollisions(changes))
	}
	deleted, shapes := w.Shapes(changes)
	if len(deleted) > 0 {
		w.session.Queue(w.delete(newRows(w.Keys, deleted)))
	}
	for _, shape := range shapes {
		s, err := encode(shape)
		if err == nil {
			err = checkIdentities(ctx, w.session, w.Table, w.Keys, shape.Others(), s.fromClause)
		}
		if err != nil {
			return err
		}
		w.session.Queue(w.upsert(shape, s)...)
	}
	w.session.Queue(w.recordDeletions(changes)...)
	return nil
}

// rows holds the values for one statement, as one array per column.
type rows struct {
	columns []*sqlsink.Field // key columns first
	values  []pgtable.TextArray
}

func newRows(columns []*sqlsink.Field, keys [][]string) *rows {
	s := &rows{columns: columns, values: make([]pgtable.TextArray, len(columns))}
	for _, key := range keys {
		s.addKey(key)
	}
	return s
}

func (s *rows) addKey(key []string) {
	for i, part := range key {
		s.values[i].Add(part)
	}
}

func encode(shape *sqlsink.Shape) (*rows, error) {
	s := newRows(shape.Fields, nil)
	for _, c := range shape.Changes {
		s.addKey(c.Key)
		for i, f := range shape.Others() {
			values := &s.values[len(c.Key)+i]
			switch text, null, err := columnOf(f).write(c.Values[shape.At[i]]); {
			case err != nil:
				return nil, err
			case null:
				values.AddNull()
			default:
				values.Add(text)
			}
		}
	}
	return s, nil
}

// fromClause returns a subquery n that exposes the values under their column names. It also exposes the uncast
// strings, under the names from rawColumn.
func (s *rows) fromClause() (from string, params []pgtable.Param) {
	var cast, names, unnest []string
	for i, c := range s.columns {
		raw := s.rawColumn(i)
		names, unnest = append(names, raw), append(unnest, fmt.Sprint("$", i+1))
		cast = append(cast, fmt.Sprintf("%s::%s as %s", raw, columnOf(c).cast, c.Quoted))
		params = append(params, s.values[i].Param())
	}
	return fmt.Sprintf("(select u.*, %s from unnest(%s) as u(%s)) as n", strings.Join(cast, ", "), strings.Join(unnest, ", "), strings.Join(names, ", ")), params
}

// rawColumn returns a name for the i-th column's uncast strings that no column has.
func (s *rows) rawColumn(i int) string {
	name := fmt.Sprint("sent ", i)
	for slices.ContainsFunc(s.columns, func(f *sqlsink.Field) bool { return f.Name == name }) {
		name += "_"
	}
	return pgtable.Quote(name)
}

// checkCollisions returns a query that fails with SQLSTATE 21000 if several keys denote the same row, which only the
// server can detect. The batch is then split.
func (w *writer) checkCollisions(changes []*sqlsink.Change) Query {
	s := newRows(w.Keys, nil)
	for _, c := range changes {
		s.addKey(c.Key)
	}
	from, params := s.fromClause()
	return Query{Params: params, SQL: fmt.Sprintf("select case when count(*) > count(distinct (%s)) then (select 1 from (values (1), (2)) as two) end from %s", sqlsink.Join(w.Keys, "n.{}", ", "), from)}
}

// delete returns a statement that deletes the rows that match s in all of its columns.
func (w *writer) delete(s *rows) Query {
	from, params := s.fromClause()
	return Query{SQL: fmt.Sprintf("delete from %s as t using %s where %s", w.Table.Quoted, from, sqlsink.Same(s.columns)), Params: params}
}

// upsert returns the statements that write rows. If an insert would be checked against more than the column
// types, existing rows are updated first.
func (w *writer) upsert(shape *sqlsink.Shape, s *rows) (all []Query) {
	from, params := s.fromClause()
	same := sqlsink.Same(w.Keys)
	conflict, only := "nothing", ""
	if set := shape.Set("{} = excluded.{}", "{} = default"); set != "" {
		conflict = "update set " + set
	}
	if shape.UpdateFirst {
		if set := shape.Set("{} = n.{}", "{} = default"); set != "" {
			all = append(all, Query{SQL: fmt.Sprintf("update %s as t set %s from %s where %s", w.Table.Quoted, set, from, same), Params: params})
		}
		only = fmt.Sprintf(" where not exists (select from %s as t where %s)", w.Table.Quoted, same)
	}
	return append(all, Query{Params: params, SQL: fmt.Sprintf("insert into %s (%s) overriding system value select %s from %s%s on conflict (%s) do %s",
		w.Table.Quoted, sqlsink.List(s.columns), sqlsink.Join(s.columns, "n.{}", ", "), from, only, sqlsink.List(w.Keys), conflict)})
}
