package postgres

import (
	"context"
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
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
	key, err := pgtable.TypeOf(f).EncodeKey(sqltable.Mapped(value))
	return key, sqlsink.ValueFailure(f, err)
}

// Find returns the keys of the rows that have one of the given keys.
func (w *writer) Find(ctx context.Context, keys [][]string) ([][]string, error) {
	r := w.keyRows(w.Keys, keys)
	query := w.SelectKeys() + "join " + r.From() + " on " + r.SameKey()
	result, err := w.session.Flush(ctx, Query{SQL: query, Params: r.Params()})
	return stringsOf(result), err
}

// DeleteMatching queues a statement that deletes the rows with the given values.
func (w *writer) DeleteMatching(_ context.Context, columns []*sqlsink.Field, keys [][]string) error {
	w.session.Queue(w.delete(w.keyRows(columns, keys)))
	return nil
}

// DeleteSiblings queues a statement that deletes the parents' other rows. Unlike NOT EXISTS and NOT IN, EXCEPT is never
// planned as a nested loop, which would take quadratic time for a long list.
func (w *writer) DeleteSiblings(_ context.Context, parents []sqlsink.Parent) error {
	keep := w.keyRows(w.Keys, nil)
	for _, p := range parents {
		for _, key := range p.Keep {
			keep.AddKey(key)
		}
	}
	n := len(parents[0].Key)
	unlisted := fmt.Sprintf("select %s from %s as t where (%s) in (select %s from %s) except select %s from %[5]s",
		keep.List("t.{name}"), w.Table.Quoted, keep.Join(n, "t.{name}", ", "), keep.Join(n, "{value}", ", "),
		keep.From(), keep.List("{value}"))
	params := keep.Params()
	w.session.Queue(Query{Params: params, SQL: fmt.Sprintf("delete from %s as t using (%s) as n where %s",
		w.Table.Quoted, unlisted, sqlsink.Same(w.Keys))})
	return nil
}

// Apply queues the statements for the changes: first the deletes, then the writes.
func (w *writer) Apply(ctx context.Context, changes []*sqlsink.Change) error {
	if len(changes) > 1 && slices.ContainsFunc(w.Keys, func(f *sqlsink.Field) bool { return pgtable.TypeOf(f).Folds() }) {
		w.session.Queue(w.checkCollisions(changes))
	}
	deleted, shapes := w.Shapes(changes)
	if len(deleted) > 0 {
		w.session.Queue(w.delete(w.keyRows(w.Keys, deleted)))
	}
	for _, shape := range shapes {
		s, err := w.encode(shape)
		if err == nil {
			err = checkIdentities(ctx, w.session, w.Table, w.Keys, shape.Others(), func() (string, []pgtable.Param) {
				return "(select " + s.List("{value} as {name}") + " from " + s.From() + ") as n", s.Params()
			})
		}
		if err != nil {
			return err
		}
		w.session.Queue(w.upsert(shape, s)...)
	}
	w.session.Queue(w.recordDeletions(changes)...)
	return nil
}

// keyRows returns rows that consist of a key.
func (w *writer) keyRows(columns []*sqlsink.Field, keys [][]string) *pgtable.Rows {
	r := pgtable.NewRows(&w.Table.Table, columns, len(columns))
	for _, key := range keys {
		r.AddKey(key)
	}
	return r
}

func (w *writer) encode(shape *sqlsink.Shape) (*pgtable.Rows, error) {
	r := pgtable.NewRows(&w.Table.Table, shape.Fields, len(w.Keys))
	for _, c := range shape.Changes {
		r.AddKey(c.Key)
		for i, f := range shape.Others() {
			text, null, err := pgtable.TypeOf(f).Encode(sqltable.Mapped(c.Values[shape.At[i]]))
			if err != nil {
				return nil, sqlsink.ValueFailure(f, err)
			}
			r.Add(len(c.Key)+i, text, null)
		}
	}
	return r, nil
}

// checkCollisions returns a query that fails with SQLSTATE 21000 if several keys denote the same row, which only the
// server can detect. The batch is then split.
func (w *writer) checkCollisions(changes []*sqlsink.Change) Query {
	s := w.keyRows(w.Keys, nil)
	for _, c := range changes {
		s.AddKey(c.Key)
	}
	return Query{Params: s.Params(), SQL: fmt.Sprintf(
		"select case when count(*) > count(distinct (%s)) then (select 1 from (values (1), (2)) as two) end from %s",
		s.List("{value}"), s.From())}
}

// delete returns a statement that deletes the rows that match s in all of its columns.
func (w *writer) delete(s *pgtable.Rows) Query {
	return Query{SQL: s.Delete(false), Params: s.Params()}
}

// upsert returns the statements that write rows. If an insert would be checked against more than the column
// types, existing rows are updated first.
func (w *writer) upsert(shape *sqlsink.Shape, s *pgtable.Rows) (all []Query) {
	params := s.Params()
	set := sqltable.Updatable(shape.Others())
	if shape.UpdateFirst && len(set)+len(shape.Reset) > 0 {
		all = append(all, Query{SQL: s.Update(set, shape.Reset), Params: params})
	}
	return append(all, Query{SQL: s.Upsert(set, shape.Reset, shape.UpdateFirst), Params: params})
}
