package sqlite

import (
	"context"
	"database/sql"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/connector/sqltable/sqlitetable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/mirror"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/sqlite"
)

// Read reads the rows that q selects.
func (dialect) Read(ctx context.Context, s *sink.Session, q *mirror.Query, yield func(int, tabledef.Row) error) error {
	// The unary plus hides the declared type, by which the driver would parse times.
	query := "select 1" + sqltable.Join(mirror.ColumnsOf(q.Columns), ", +{}", "") + " from " + q.Table.Quoted
	var byKey *sqlitetable.Rows
	switch {
	case q.Keys != nil:
		byKey = statements(q.Keys, len(q.Keys.Columns))
		query += byKey.Where()
	case q.NullIn != nil:
		query += " where " + sqlitetable.Quote(q.NullIn.Name) + " is null"
		separator := " order by "
		for _, name := range q.Table.Key {
			query, separator = query+separator+sqlitetable.Quote(name)+" desc", ", "
		}
		query += " limit 1"
	}
	prepared, err := prepare(ctx, s, query)
	if err != nil {
		return err
	}
	defer prepared.Close()
	index, row := 0, make(tabledef.Row, len(q.Columns))
	convert := func(cells []any) error {
		for i, f := range q.Columns {
			row[i] = valueOf(q.Engine, f, cells[i+1])
		}
		return yield(index, row)
	}
	if q.Keys == nil {
		return eachRow(ctx, prepared, nil, convert)
	}
	args := make([]any, len(q.Keys.Columns))
	for index = range q.Keys.Values {
		if bindRow(q.Keys, byKey, index, args) != nil {
			continue // no row has a key that cannot be stored
		}
		if err := eachRow(context.WithoutCancel(ctx), prepared, args, convert); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// eachRow runs a query and calls yield for each row, which is valid only during the call.
func eachRow(ctx context.Context, query *sql.Stmt, args []any, yield func([]any) error) error {
	found, err := query.QueryContext(ctx, args...)
	if err != nil {
		return err
	}
	defer found.Close()
	columns, err := found.Columns()
	if err != nil {
		return err
	}
	row, into := make([]any, len(columns)), make([]any, len(columns))
	for i := range row {
		into[i] = &row[i]
	}
	for found.Next() {
		if err := found.Scan(into...); err != nil {
			return err
		}
		if err := yield(row); err != nil {
			return err
		}
	}
	return found.Err()
}

// queryStrings returns the result of a query as strings. NULL becomes the empty string.
func queryStrings(ctx context.Context, s *sink.Session, query string, args ...any) (rows [][]string, err error) {
	statement, err := prepare(ctx, s, query)
	if err != nil {
		return nil, err
	}
	defer statement.Close()
	err = eachRow(ctx, statement, args, func(row []any) error {
		cells := make([]string, len(row))
		for i, cell := range row {
			cells[i] = string(sqlitetable.TextOf(cell))
		}
		rows = append(rows, cells)
		return nil
	})
	return rows, err
}
