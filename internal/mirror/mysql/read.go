package mysql

import (
	"context"
	"database/sql"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/mirror"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/mysql"
)

// maxConditions limits the rows that one WHERE clause names.
const maxConditions = 250

// groups splits rows so that a statement that repeats their first n values four times fits in a packet. It yields the
// index of each group's first row.
func groups(s *sink.Session, rows []literalRow, n int) iter.Seq2[int, []literalRow] {
	const perValue = 200 // the column's name and the comparison
	return func(yield func(int, []literalRow) bool) {
		start, size := 0, 0
		for i, row := range rows {
			rowSize := 0
			for _, v := range row.values[:n] {
				rowSize += 4*len(v) + perValue
			}
			if i > start && (size+rowSize > s.Script.Limit || i-start == maxConditions) {
				if !yield(start, rows[start:i]) {
					return
				}
				start, size = i, 0
			}
			size += rowSize
		}
		if start < len(rows) {
			yield(start, rows[start:])
		}
	}
}

// rowReader reads columns of a table.
type rowReader struct {
	session *sink.Session
	// table is the quoted name.
	table  string
	engine tabledef.Engine
	fields []mirror.Field
	// lock is the locking clause of a lookup, if any.
	lock string
}

// read yields the rows that the clauses select, each with the value of the integer expression index.
func (r *rowReader) read(ctx context.Context, index, clauses string, yield func(int, tabledef.Row) error) error {
	expressions := []string{index}
	cells, row := make([]sql.RawBytes, len(r.fields)), make(tabledef.Row, len(r.fields))
	var position int
	into := []any{&position}
	for i, f := range r.fields {
		expressions, into = append(expressions, mysqltable.SelectExpression(f.Column)), append(into, &cells[i])
	}
	found, err := r.session.Stream(ctx, "select "+strings.Join(expressions, ", ")+" from "+r.table+clauses)
	if err != nil {
		return err
	}
	defer found.Close()
	for found.Next() {
		if err := found.Scan(into...); err != nil {
			return err
		}
		for i, f := range r.fields {
			row[i] = mysqltable.TypeOf(f.Column).Decode(r.engine, f.Source, cells[i])
		}
		if err := yield(position, row); err != nil {
			return err
		}
	}
	return found.Err()
}

// lookup yields the rows with the given keys, each with the index of its key.
func (r *rowReader) lookup(ctx context.Context, key []mirror.Field, keys []literalRow, yield func(int, tabledef.Row) error) error {
	for start, group := range groups(r.session, keys, len(key)) {
		index := []byte("case")
		match := statements(nil, key, len(key), group)
		for i := range group {
			index = fmt.Appendf(match.AppendMatch(append(index, " when "...), i), " then %d", start+i)
		}
		if err := r.read(ctx, string(index)+" end", " where "+match.AnyKey()+r.lock, yield); err != nil {
			return err
		}
	}
	return nil
}

// Read reads the rows that q selects.
func (d *dialect) Read(ctx context.Context, s *sink.Session, q *mirror.Query, yield func(int, tabledef.Row) error) error {
	r := &rowReader{session: s, table: d.Qualified(q.Table.Name.Table), engine: q.Engine, fields: withFormats(q.Columns)}
	switch {
	case q.NullIn != nil:
		clauses, separator := " where "+mysqltable.Quote(q.NullIn.Name)+" is null", " order by "
		for _, name := range q.Table.Key {
			clauses, separator = clauses+separator+mysqltable.Quote(name)+" desc", ", "
		}
		return r.read(ctx, "0", clauses+" limit 1", yield)
	case q.Keys == nil:
		return r.read(ctx, "0", "", yield)
	case q.Lock:
		r.lock = " for update"
	}
	e := &encoder{fields: withFormats(q.Keys.Columns), engine: q.Keys.Engine}
	var keys []literalRow
	var positions []int
	for i, values := range q.Keys.Values {
		if key, err := e.row(values); err == nil { // no row has a key that cannot be stored
			keys, positions = append(keys, key), append(positions, i)
		}
	}
	return r.lookup(ctx, e.fields, keys, func(i int, row tabledef.Row) error { return yield(positions[i], row) })
}

// storedFields returns the columns of a table that can be written, in the dialect's own format.
func storedFields(t *mirror.Table) (fields []mirror.Field) {
	for _, c := range t.Columns {
		if !c.Generated {
			fields = append(fields, mirror.Field{Column: c})
		}
	}
	return withFormats(fields)
}

// collect returns a yield function for r that passes each row to keep as literals.
func (r *rowReader) collect(keep func(int, literalRow)) func(int, tabledef.Row) error {
	e := &encoder{fields: r.fields}
	return func(i int, values tabledef.Row) error {
		row, err := e.row(values)
		if err != nil {
			return fmt.Errorf("cannot copy column %s of %s: %s", mysqltable.Quote(r.fields[err.Column].Name), r.table, err.Reason)
		}
		keep(i, row)
		return nil
	}
}

func fieldIndex(fields []mirror.Field, name string) int {
	return slices.IndexFunc(fields, func(f mirror.Field) bool { return strings.EqualFold(f.Name, name) })
}
