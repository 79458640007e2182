package sqlite

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// keyReader implements sqlsink.KeyReader. It returns the SQL literals of a key's values as a single string.
type keyReader struct{ *writer }

// ReadKeys begins a transaction, which excludes all other writers.
func (d *Dialect) ReadKeys(ctx context.Context, s *Session) (sqlsink.KeyReader, error) {
	if err := s.Begin(ctx); err != nil {
		return nil, err
	}
	t, err := d.describe(ctx, s.Tx)
	if err != nil || !t.exists {
		return nil, err
	}
	return keyReader{d.writer(s, t, nil)}, nil
}

// List returns the keys of up to limit rows.
func (r keyReader) List(ctx context.Context, limit int) ([][]string, error) {
	found, err := r.session.Tx.QueryContext(ctx, r.selectKeys()+" limit ?", limit)
	if err != nil {
		return nil, err
	}
	return appendKeys(nil, found)
}

// Find returns the keys of the rows that have one of the given keys.
func (r keyReader) Find(ctx context.Context, keys [][]string) (all [][]string, _ error) {
	lookup, err := r.session.Tx.PrepareContext(ctx, r.selectKeys()+" where "+joinColumns(r.keys, "? = %", " and "))
	if err != nil {
		return nil, err
	}
	defer lookup.Close()
	uncanceled := context.WithoutCancel(ctx) // the driver starts a goroutine for each cancelable statement
	for _, key := range keys {
		found, err := lookup.QueryContext(uncanceled, anyOf(key)...)
		if err != nil {
			return nil, err
		}
		if all, err = appendKeys(all, found); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func (r keyReader) selectKeys() string {
	return fmt.Sprintf("select %s from %s", joinColumns(r.keys, "quote(?)", " || ',' || "), Quote(r.plan.Table))
}

func appendKeys(keys [][]string, found *sql.Rows) ([][]string, error) {
	defer found.Close()
	for found.Next() {
		var key string
		if err := found.Scan(&key); err != nil {
			return nil, err
		}
		keys = append(keys, []string{key})
	}
	return keys, found.Err()
}
