package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// writer implements sqlsink.Writer by queuing statements on a session.
type writer struct {
	*Dialect
	session *Session
	table   *table
	keys    []*column
	// columns is parallel to the batch's columns.
	columns []*column
}

func (d *Dialect) writer(s *Session, t *table, columns []string) *writer {
	return &writer{Dialect: d, session: s, table: t, keys: t.named(d.Plan.KeyNames()), columns: t.named(columns)}
}

// KeyEncoder returns the function that encodes keys for the given columns.
func (w *writer) KeyEncoder(names []string) func(int, filter.Result) (string, error) {
	columns := w.table.named(names)
	return func(i int, value filter.Result) (string, error) { return columns[i].key(value) }
}

// DeleteMatching queues a statement that deletes the rows with the given values.
func (w *writer) DeleteMatching(_ context.Context, columns []string, keys [][]string) error {
	if w.table.oid != "" {
		w.session.Queue(w.delete(keyRows(w.table.named(columns), keys)))
	}
	return nil
}

// DeleteSiblings queues a statement that deletes the parents' other rows. Unlike NOT EXISTS and NOT IN, EXCEPT is never
// planned as a nested loop, which would take quadratic time for a long list.
func (w *writer) DeleteSiblings(_ context.Context, parents []sqlsink.Parent) error {
	if w.table.oid == "" {
		return nil
	}
	keep := newRows(w.keys)
	for _, p := range parents {
		for _, key := range p.Keep {
			keep.addKey(key)
		}
	}
	from, params := keep.fromClause()
	parent := w.keys[:len(parents[0].Key)]
	unlisted := fmt.Sprintf("select %s from %s as t where (%s) in (select %s from %s) except select %s from %[5]s",
		joinColumns(w.keys, "t.?", ", "), w.target(), joinColumns(parent, "t.?", ", "), joinColumns(parent, "n.?", ", "),
		from, joinColumns(w.keys, "n.?", ", "))
	w.session.Queue(Query{Params: params, SQL: fmt.Sprintf("delete from %s as t using (%s) as n where %s",
		w.target(), unlisted, joinColumns(w.keys, "t.? = n.?", " and "))})
	return nil
}

// Apply queues the statements for the changes: first the deletes, then the writes.
func (w *writer) Apply(ctx context.Context, changes []*sqlsink.Change) error {
	if len(changes) > 1 && slices.ContainsFunc(w.keys, func(c *column) bool { return c.folds }) {
		w.session.Queue(w.checkCollisions(changes))
	}
	deleted, shapes := sqlsink.Shapes(changes, w.omits)
	if len(deleted) > 0 {
		w.session.Queue(w.delete(keyRows(w.keys, deleted)))
	}
	for _, shape := range shapes {
		s, err := w.encode(shape)
		if err == nil {
			err = w.checkIdentities(ctx, s)
		}
		if err != nil {
			return err
		}
		w.session.Queue(w.upsert(s)...)
	}
	w.session.Queue(w.recordDeletions(changes)...)
	return nil
}

// omits reports whether a value is not written, because its column is generated or is not created until it has a value.
func (w *writer) omits(i int, v filter.Result) bool {
	c := w.columns[i]
	return c.generated && w.Plan.DynamicColumns || v.Kind == filter.Null && w.table.managed && w.table.find(c.name) == nil
}

// rows holds the values for one statement, as one array per column.
type rows struct {
	columns []*column // key columns first
	values  []TextArray
}

func newRows(columns []*column) *rows {
	return &rows{columns: columns, values: make([]TextArray, len(columns))}
}

func keyRows(columns []*column, keys [][]string) *rows {
	s := newRows(columns)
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

func (w *writer) encode(shape *sqlsink.Shape) (*rows, error) {
	columns := slices.Clone(w.keys)
	for _, at := range shape.Columns {
		columns = append(columns, w.columns[at])
	}
	s := newRows(columns)
	for _, c := range shape.Changes {
		s.addKey(c.Key)
		for i, at := range shape.Columns {
			values := &s.values[len(c.Key)+i]
			switch text, null, err := w.columns[at].write(c.Values[at]); {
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
func (s *rows) fromClause() (from string, params []Param) {
	var cast, names, unnest []string
	for i, c := range s.columns {
		raw := s.rawColumn(i)
		names, unnest = append(names, raw), append(unnest, fmt.Sprint("$", i+1))
		cast = append(cast, fmt.Sprintf("%s::%s as %s", raw, c.cast, Quote(c.name)))
		params = append(params, s.values[i].Param())
	}
	return fmt.Sprintf("(select u.*, %s from unnest(%s) as u(%s)) as n", strings.Join(cast, ", "), strings.Join(unnest, ", "), strings.Join(names, ", ")), params
}

// rawColumn returns a name for the i-th column's uncast strings that no column has.
func (s *rows) rawColumn(i int) string {
	name := fmt.Sprint("sent ", i)
	for slices.ContainsFunc(s.columns, func(c *column) bool { return c.name == name }) {
		name += "_"
	}
	return Quote(name)
}

// joinColumns substitutes each quoted column name for ? in format and joins the results.
func joinColumns(columns []*column, format, between string) string {
	parts := make([]string, len(columns))
	for i, c := range columns {
		parts[i] = strings.ReplaceAll(format, "?", Quote(c.name))
	}
	return strings.Join(parts, between)
}

// checkCollisions returns a query that fails with SQLSTATE 21000 if several keys denote the same row, which only the
// server can detect. The batch is then split.
func (w *writer) checkCollisions(changes []*sqlsink.Change) Query {
	s := newRows(w.keys)
	for _, c := range changes {
		s.addKey(c.Key)
	}
	from, params := s.fromClause()
	return Query{Params: params, SQL: fmt.Sprintf("select case when count(*) > count(distinct (%s)) then (select 1 from (values (1), (2)) as two) end from %s", joinColumns(w.keys, "n.?", ", "), from)}
}

// delete returns a statement that deletes the rows that match s in all of its columns.
func (w *writer) delete(s *rows) Query {
	from, params := s.fromClause()
	return Query{SQL: fmt.Sprintf("delete from %s as t using %s where %s", w.target(), from, joinColumns(s.columns, "t.? = n.?", " and ")), Params: params}
}

// upsert returns the statements that write rows. If an insert would be checked against more than the column
// types, existing rows are updated first.
func (w *writer) upsert(s *rows) (all []Query) {
	from, params := s.fromClause()
	others := updatable(s.columns[len(w.keys):])
	same := joinColumns(w.keys, "t.? = n.?", " and ")
	conflict, only := "nothing", ""
	if len(others) > 0 {
		conflict = "update set " + joinColumns(others, "? = excluded.?", ", ")
	}
	if w.table.strict || w.omitsRequired(s) {
		if len(others) > 0 {
			all = append(all, Query{SQL: fmt.Sprintf("update %s as t set %s from %s where %s", w.target(), joinColumns(others, "? = n.?", ", "), from, same), Params: params})
		}
		only = fmt.Sprintf(" where not exists (select from %s as t where %s)", w.target(), same)
	}
	return append(all, Query{Params: params, SQL: fmt.Sprintf("insert into %s (%s) overriding system value select %s from %s%s on conflict (%s) do %s",
		w.target(), joinColumns(s.columns, "?", ", "), joinColumns(s.columns, "n.?", ", "), from, only, joinColumns(w.keys, "?", ", "), conflict)})
}

// omitsRequired reports whether s omits a column that an insert requires.
func (w *writer) omitsRequired(s *rows) bool {
	for _, c := range w.table.columns {
		found := !c.required
		for _, has := range s.columns {
			found = found || has.name == c.name
		}
		if !found {
			return true
		}
	}
	return false
}
