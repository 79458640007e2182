package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// ReadTables returns a reader for the tables of the subscription with the given ID.
func (s *Sink[C]) ReadTables(ctx context.Context, subscription string) (tabledef.RowReader, error) {
	c, err := s.dialect.ConnectReader(ctx)
	if err != nil {
		return nil, s.dialect.Failure(err)
	}
	c.Release()
	return &reader[C]{Sink: s, subscription: subscription}, nil
}

// reader takes a connection for each call, so that it holds none of the few that the lanes share while it is idle.
type reader[C sqlsink.Conn] struct {
	*Sink[C]
	subscription string
}

func (*reader[C]) Close() {}

func (r *reader[C]) Scan(ctx context.Context, t *tabledef.Table, yield func(tabledef.Row) error) error {
	return r.read(ctx, t, nil, yield)
}

func (r *reader[C]) Lookup(ctx context.Context, t *tabledef.Table, keys [][]tabledef.Value,
	yield func(tabledef.Row) error) error {
	if len(keys) == 0 {
		return nil
	}
	rows := make([]tabledef.Row, len(keys))
	for i, key := range keys {
		rows[i] = key
	}
	seen := map[string]bool{} // two spellings of a key can select the same row
	return r.read(ctx, t, rows, func(row tabledef.Row) error {
		var key []byte
		for _, name := range t.Key {
			key = appendIdentity(key, row[t.Index(name):][:1])
		}
		if seen[string(key)] {
			return nil
		}
		seen[string(key)] = true
		return yield(row)
	})
}

func (r *reader[C]) read(ctx context.Context, def *tabledef.Table, keys []tabledef.Row, yield func(tabledef.Row) error) error {
	c, err := r.dialect.ConnectReader(ctx)
	if err != nil {
		return r.dialect.Failure(err)
	}
	defer c.Release()
	q, mismatch, err := r.query(ctx, c, def, keys)
	if mismatch != "" {
		return &tabledef.MismatchError{Reason: mismatch}
	}
	var stopped error
	for err == nil {
		err = r.dialect.Read(ctx, c, q, func(_ int, row tabledef.Row) error {
			stopped = yield(row)
			return stopped
		})
		if !dropInvalidKey(q, err) {
			break
		}
		if err = nil; len(q.Keys.Values) == 0 {
			break
		}
	}
	if stopped != nil {
		return stopped
	}
	return r.dialect.Failure(err)
}

// dropInvalidKey removes a key from q if err says that the target cannot store it, so that no row has it.
func dropInvalidKey(q *Query, err error) bool {
	var invalid *ValueError
	if q.Keys == nil || !errors.As(err, &invalid) {
		return false
	}
	q.Keys.Values = slices.Delete(q.Keys.Values, invalid.Row, invalid.Row+1)
	return true
}

// query returns the query for a table's copy, or the reason why the target has no complete copy.
func (r *reader[C]) query(ctx context.Context, c C, def *tabledef.Table,
	keys []tabledef.Row) (q *Query, mismatch string, err error) {
	naming := r.dialect.Naming(c)
	name := r.target(naming, def)
	found, err := r.dialect.ReadRecords(ctx, c, naming.recordName(name))
	if err != nil {
		return nil, "", err
	}
	for _, data := range found {
		rec, err := decodeRecord(data)
		if err != nil {
			return nil, "", err
		}
		if d := rec.Definition; rec.Owner.ID != r.subscription || d.Source != def.Source || !sameTable(d, def) {
			return nil, fmt.Sprintf("table %s in the target is the copy of %s by subscription %s",
				name, d.QualifiedName(), rec.Owner.Subscription), nil
		}
	}
	t, err := r.dialect.Describe(ctx, c, name)
	if err != nil {
		return nil, "", err
	}
	if t == nil {
		return nil, fmt.Sprintf("table %s is missing in the target", name), nil
	}
	q = &Query{Table: t, Engine: def.Engine}
	for i, source := range def.Columns {
		column := naming.column(t, source.Name)
		if column == nil {
			return nil, fmt.Sprintf("column %s is missing in the target", source.Name), nil
		}
		q.Columns = append(q.Columns, Field{column, &def.Columns[i].Type})
	}
	if keys != nil {
		q.Keys = &Rows{Table: t, Engine: def.Engine, Keys: len(def.Key), Values: keys}
		for _, name := range def.Key {
			q.Keys.Columns = append(q.Keys.Columns, q.Columns[def.Index(name)])
		}
	}
	return q, "", nil
}
