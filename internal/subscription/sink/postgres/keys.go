package postgres

import (
	"context"
	"fmt"

	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// keyReader implements sqlsink.KeyReader.
type keyReader struct{ *writer }

// ReadKeys begins a read-only transaction with a single snapshot.
func (d *Dialect) ReadKeys(ctx context.Context, s *Session) (sqlsink.KeyReader, error) {
	start := Begin()
	start[0].SQL = "begin isolation level repeatable read read only"
	results, err := s.Run(ctx, append(start, d.describe())...)
	if err != nil {
		return nil, err
	}
	t := parseTable(results[len(start)])
	if t.oid == "" {
		return nil, nil
	}
	return keyReader{d.writer(s, t, nil)}, nil
}

// List returns the keys of up to limit rows.
func (r keyReader) List(ctx context.Context, limit int) ([][]string, error) {
	return r.selectKeys(ctx, fmt.Sprint("limit ", limit), nil)
}

// Find returns the keys of the rows that have one of the given keys.
func (r keyReader) Find(ctx context.Context, keys [][]string) ([][]string, error) {
	from, params := keyRows(r.keys, keys).fromClause()
	return r.selectKeys(ctx, "join "+from+" on "+joinColumns(r.keys, "t.? = n.?", " and "), params)
}

func (r keyReader) selectKeys(ctx context.Context, clause string, params []Param) (keys [][]string, _ error) {
	sql := fmt.Sprintf("select %s from %s as t %s", joinColumns(r.keys, "t.?", ", "), r.target(), clause)
	result, err := r.session.Flush(ctx, Query{SQL: sql, Params: params})
	if err != nil {
		return nil, err
	}
	for _, row := range result.Rows {
		key := make([]string, len(row))
		for i := range row {
			key[i] = string(row[i])
		}
		keys = append(keys, key)
	}
	return keys, nil
}
