package mysql

import (
	"context"
	"fmt"

	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// keyReader implements sqlsink.KeyReader.
type keyReader struct{ *writer }

// ReadKeys begins a read-only transaction with a single snapshot.
func (d *Dialect) ReadKeys(ctx context.Context, s *Session) (sqlsink.KeyReader, error) {
	t, err := d.read(ctx, s, d.name())
	if err != nil || !t.exists {
		return nil, err
	}
	err = s.Run(ctx, resetSession+"set transaction isolation level repeatable read; start transaction read only")
	return keyReader{d.writer(s, t, nil)}, err
}

// List returns the keys of up to limit rows.
func (r keyReader) List(ctx context.Context, limit int) ([][]string, error) {
	return r.selectKeys(ctx, fmt.Sprint(" limit ", limit))
}

// Find returns the keys of the rows that have one of the given keys.
func (r keyReader) Find(ctx context.Context, keys [][]string) ([][]string, error) {
	return r.selectKeys(ctx, " where "+r.in(keys))
}

func (r keyReader) selectKeys(ctx context.Context, clause string) (keys [][]string, _ error) {
	results, err := r.session.Query(ctx, "select "+joinColumns(r.keys, "?", ", ")+" from "+r.target()+clause)
	if err != nil {
		return nil, err
	}
	for _, row := range results[0] {
		keys = append(keys, r.keyOf(row))
	}
	return keys, nil
}
