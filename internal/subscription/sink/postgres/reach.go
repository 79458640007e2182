package postgres

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// Check creates any missing tables and runs an empty batch, in a transaction that is never committed.
func (d *dialect) Check(ctx context.Context, s *session) error {
	results, err := s.run(ctx, append(begin(), d.internalTablesQuery(), d.describe())...)
	if err != nil {
		return err
	}
	if _, err := s.run(ctx, append(d.internalDDL(results[len(results)-2]), query{sql: "select"})...); err != nil {
		return d.addGrantHint(err)
	}
	if err := d.checkRowSecurity(ctx, s, d.accesses()); err != nil {
		return err
	}
	if d.plan.Custom() {
		_, err := d.parameters(ctx, s)
		return err
	}
	t := parseTable(results[len(results)-1])
	if t.oid == "" {
		if d.plan.NoCreate {
			return sqlsink.Missing(d.plan.Table, d.target())
		}
		if results, err = s.run(ctx, append(d.create(&sqlsink.Batch{}, d.assumeText()), d.describe())...); err != nil {
			return d.addGrantHint(err)
		}
		t = parseTable(results[len(results)-1])
	}
	return d.tryWrite(ctx, s, t)
}

// tryWrite runs the statements of an empty batch, so that the server checks names, privileges and the key's unique
// index.
func (d *dialect) tryWrite(ctx context.Context, s *session, t *table) error {
	var names []string
	for _, c := range d.plan.Columns {
		if !t.managed || t.find(c.Name) != nil {
			names = append(names, c.Name)
		}
	}
	w := d.writer(s, t, nil)
	_, err := s.run(ctx, append(w.upsert(newRows(slices.Concat(w.keys, t.named(names)))), w.delete(keyRows(w.keys, nil)))...)
	return err
}

// assumeText returns the column kinds to use when no events are available.
func (d *dialect) assumeText() sqlsink.Kinds {
	k := sqlsink.Kinds{}
	for _, c := range slices.Concat(d.plan.Keys, d.plan.Columns) {
		k[c.Name] = filter.Text
	}
	return k
}
