package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// writer converts row changes to SQL statements.
type writer struct {
	target string
	table  *table
	keys   []*column
	batch  *sqlsink.Batch
	// open is set if the columns are derived from event fields.
	open bool
}

// shape is a group of changes that set the same columns and can be written by one statement.
type shape struct {
	columns []*column // key columns first
	at      []int     // index in the batch of each non-key column
	values  []textArray
}

// statements returns the statements for the changes: first the deletes, then the writes.
func (w *writer) statements(changes []*sqlsink.Change) (all []query, err error) {
	gone := w.shape(nil)
	var shapes []*shape
	by := map[string]*shape{}
	for _, c := range changes {
		if c.Clear {
			gone.addKey(c)
		}
		if !c.Write {
			continue
		}
		set, name := w.columns(c)
		s := by[name]
		if s == nil {
			s = w.shape(set)
			by[name], shapes = s, append(shapes, s)
		}
		if err := s.add(c); err != nil {
			return nil, err
		}
	}
	if len(changes) > 1 && slices.ContainsFunc(w.keys, func(c *column) bool { return c.folds }) {
		all = append(all, w.checkCollisions(changes))
	}
	if gone.values[0].count > 0 {
		all = append(all, w.delete(gone))
	}
	for _, s := range shapes {
		all = append(all, w.upsert(s)...)
	}
	return all, nil
}

// columns returns the indexes of the values that a change sets, and a map key for that set.
func (w *writer) columns(c *sqlsink.Change) (set []int, name string) {
	var b strings.Builder
	for i, v := range c.Values {
		if v.Kind == filter.None {
			continue
		}
		of := w.table.find(w.batch.Columns[i])
		if of == nil && v.Kind == filter.Null && w.table.managed || of != nil && of.generated && w.open {
			continue // not created until it has a value, or generated
		}
		set = append(set, i)
		fmt.Fprint(&b, i, " ")
	}
	return set, b.String()
}

func (w *writer) shape(at []int) *shape {
	s := &shape{columns: append([]*column(nil), w.keys...), at: at}
	for _, i := range at {
		c := w.table.find(w.batch.Columns[i])
		if c == nil {
			c = &column{name: w.batch.Columns[i], cast: "text"} // let the server report the missing column
		}
		s.columns = append(s.columns, c)
	}
	s.values = make([]textArray, len(s.columns))
	return s
}

func (s *shape) addKey(c *sqlsink.Change) {
	for i, part := range c.Key {
		s.values[i].add(part)
	}
}

func (s *shape) add(c *sqlsink.Change) error {
	s.addKey(c)
	for i, at := range s.at {
		column, values := s.columns[len(c.Key)+i], &s.values[len(c.Key)+i]
		switch text, null, err := column.write(c.Values[at]); {
		case err != nil:
			return err
		case null:
			values.addNull()
		default:
			values.add(text)
		}
	}
	return nil
}

// fromClause returns a subquery n that exposes the shape's values under their column names. It also exposes the uncast
// strings, under the names from rawColumn.
func (s *shape) fromClause() (from string, params []param) {
	var cast, names, unnest []string
	for i, c := range s.columns {
		names, unnest = append(names, rawColumn(i)), append(unnest, fmt.Sprint("$", i+1))
		cast = append(cast, fmt.Sprintf("%s::%s as %s", rawColumn(i), c.cast, quote(c.name)))
		params = append(params, s.values[i].param())
	}
	return fmt.Sprintf("(select u.*, %s from unnest(%s) as u(%s)) as n", strings.Join(cast, ", "), strings.Join(unnest, ", "), strings.Join(names, ", ")), params
}

func rawColumn(i int) string { return quote(fmt.Sprint("sent ", i)) }

// joinColumns substitutes each quoted column name for ? in format and joins the results.
func joinColumns(columns []*column, format, between string) string {
	parts := make([]string, len(columns))
	for i, c := range columns {
		parts[i] = strings.ReplaceAll(format, "?", quote(c.name))
	}
	return strings.Join(parts, between)
}

// checkCollisions returns a query that fails with SQLSTATE 21000 if several keys denote the same row, which only the
// server can detect. The batch is then split.
func (w *writer) checkCollisions(changes []*sqlsink.Change) query {
	s := w.shape(nil)
	for _, c := range changes {
		s.addKey(c)
	}
	from, params := s.fromClause()
	return query{params: params, sql: fmt.Sprintf("select case when count(*) > count(distinct (%s)) then (select 1 from (values (1), (2)) as two) end from %s", joinColumns(w.keys, "n.?", ", "), from)}
}

func (w *writer) delete(s *shape) query {
	from, params := s.fromClause()
	return query{sql: fmt.Sprintf("delete from %s as t using %s where %s", w.target, from, joinColumns(w.keys, "t.? = n.?", " and ")), params: params}
}

// upsert returns the statements that write a shape's rows. If an insert would be checked against more than the column
// types, existing rows are updated first.
func (w *writer) upsert(s *shape) (all []query) {
	from, params := s.fromClause()
	others := s.columns[len(w.keys):]
	same := joinColumns(w.keys, "t.? = n.?", " and ")
	conflict, only := "nothing", ""
	if len(others) > 0 {
		conflict = "update set " + joinColumns(others, "? = excluded.?", ", ")
	}
	if w.table.strict || w.lacks(s) {
		if len(others) > 0 {
			all = append(all, query{sql: fmt.Sprintf("update %s as t set %s from %s where %s", w.target, joinColumns(others, "? = n.?", ", "), from, same), params: params})
		}
		only = fmt.Sprintf(" where not exists (select from %s as t where %s)", w.target, same)
	}
	return append(all, query{params: params, sql: fmt.Sprintf("insert into %s (%s) overriding system value select %s from %s%s on conflict (%s) do %s",
		w.target, joinColumns(s.columns, "?", ", "), joinColumns(s.columns, "n.?", ", "), from, only, joinColumns(w.keys, "?", ", "), conflict)})
}

// lacks reports whether the shape omits a column that an insert requires.
func (w *writer) lacks(s *shape) bool {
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

// tryWrite runs the statements of an empty batch, so that the server checks names, privileges and the key's unique
// index.
func (l *TxSink) tryWrite(ctx context.Context, s session, t *table) error {
	e := effects{TxSink: l, table: t}
	w := writer{target: l.target(), table: t, keys: e.keyColumns(), batch: &sqlsink.Batch{}}
	var set []int
	for i, c := range l.plan.Columns {
		w.batch.Columns = append(w.batch.Columns, c.Name)
		if !t.managed || t.find(c.Name) != nil {
			set = append(set, i)
		}
	}
	all := append(w.upsert(w.shape(set)), w.delete(w.shape(nil)))
	_, err := s.run(ctx, all...)
	return err
}

// assumeText returns the column kinds to use when no events are available.
func (l *TxSink) assumeText() sqlsink.Kinds {
	k := sqlsink.Kinds{}
	for _, c := range slices.Concat(l.plan.Keys, l.plan.Columns) {
		k[c.Name] = filter.Text
	}
	return k
}
