package mysql

import (
	"cmp"
	"slices"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/connector/sqltext"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/mirror"
)

// withFormats returns the fields with a Source in each. The dialect's own format is that of a MySQL source.
func withFormats(fields []mirror.Field) []mirror.Field {
	fields = slices.Clone(fields)
	for i, f := range fields {
		if t := mysqltable.TypeOf(f.Column); f.Source == nil {
			fields[i].Source = &tabledef.Type{Kind: cmp.Or(t.Kind(), tabledef.Other)}
		}
	}
	return fields
}

// literalRow is a row of SQL literals.
type literalRow struct {
	values [][]byte
	// lenient is set if the server rejects a value in strict mode, although its column can hold it. Writing the row
	// then causes the given number of warnings.
	lenient  bool
	warnings int
}

// encoder converts rows to literals, which share its buffer.
type encoder struct {
	fields []mirror.Field
	engine tabledef.Engine
	buffer []byte
}

// row converts one row. The Row of an error is not set.
func (e *encoder) row(values tabledef.Row) (literalRow, *mirror.ValueError) {
	row := literalRow{values: make([][]byte, len(e.fields))}
	if cap(e.buffer)-len(e.buffer) < 1<<10 {
		e.buffer = make([]byte, 0, min(2*cap(e.buffer)+2<<10, 64<<10))
	}
	for i, f := range e.fields {
		literal, err := e.append(e.buffer[len(e.buffer):], f, values[i], &row)
		if err != nil {
			return row, &mirror.ValueError{Column: i, Reason: err.Error()}
		}
		e.buffer, row.values[i] = literal, literal
	}
	return row, nil
}

func (e *encoder) append(dst []byte, f mirror.Field, v tabledef.Value, row *literalRow) (literal []byte, err error) {
	if v == nil {
		return append(dst, "null"...), nil
	}
	t := mysqltable.TypeOf(f.Column)
	value := sqltable.Captured(e.engine, f.Source, v)
	switch {
	case isMariaDBJSON(t):
		doc := sqltext.FromValue(f.Source, v)
		row.lenient = row.lenient || len(doc) == 0 || nesting(doc) >= mariaDBMaxNesting
	case t.Name == "enum" && value.SQLText() == "" && !slices.Contains(t.Labels, ""):
		row.lenient = true
		row.warnings++
	}
	return t.Append(dst, value)
}

// statements returns the generator of SQL for rows. Its conditions match the first keys fields exactly. t may be nil if
// only conditions are needed.
func statements(t *mirror.Table, fields []mirror.Field, keys int, rows []literalRow) *mysqltable.Rows {
	literal := func(dst []byte, row, column int) ([]byte, error) {
		return append(dst, rows[row].values[column]...), nil
	}
	return &mysqltable.Rows{Table: t, Columns: mirror.ColumnsOf(fields), Keys: keys,
		Len: len(rows), Literal: literal, Compare: exactly}
}

// exactly returns the comparison under which only identical values are equal.
func exactly(t *mysqltable.Type) mysqltable.Comparison {
	switch {
	case t.Name == "json" || t.IsOpaque():
		return mysqltable.Bytewise
	case t.Folds() && !t.Collated:
		return mysqltable.Spelled
	}
	return mysqltable.Collated
}

// mariaDBMaxNesting limits the nesting of documents in MariaDB's check constraint and its functions.
const mariaDBMaxNesting = 32

// nesting returns the depth of a document's arrays and objects.
func nesting(doc []byte) (deepest int) {
	depth := 0
	for _, token := range mysqltable.JSONTokens(doc) {
		switch token[0] {
		case '{', '[':
			depth++
			deepest = max(deepest, depth)
		case '}', ']':
			depth--
		}
	}
	return deepest
}
