package postgres

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// Check creates any missing tables and runs an empty batch, in a transaction that is never committed.
func (d *Dialect) Check(ctx context.Context, s *Session) error {
	results, err := s.Run(ctx, append(Begin(), d.InternalTablesQuery(), d.describe())...)
	if err != nil {
		return err
	}
	if _, err := s.Run(ctx, append(d.InternalDDL(results[len(results)-2]), Query{SQL: "select"})...); err != nil {
		return d.AddGrantHint(err)
	}
	if err := d.CheckRowSecurity(ctx, s, d.accesses()); err != nil {
		return err
	}
	if d.Plan.Custom() {
		_, err := d.parameters(ctx, s)
		return err
	}
	t := parseTable(results[len(results)-1])
	if t.oid == "" {
		if d.Plan.NoCreate {
			return sqlsink.MissingTableFailure(d.Plan.Table, d.target())
		}
		if results, err = s.Run(ctx, append(d.create(&sqlsink.Batch{}, d.assumeText()), d.describe())...); err != nil {
			return d.AddGrantHint(err)
		}
		t = parseTable(results[len(results)-1])
	}
	return d.tryWrite(ctx, s, t)
}

// tryWrite runs the statements of an empty batch, so that the server checks names, privileges and the key's unique
// index.
func (d *Dialect) tryWrite(ctx context.Context, s *Session, t *table) error {
	var names []string
	for _, c := range d.Plan.Columns {
		if !t.managed || t.find(c.Name) != nil {
			names = append(names, c.Name)
		}
	}
	w := d.writer(s, t, nil)
	_, err := s.Run(ctx, append(w.upsert(newRows(slices.Concat(w.keys, t.named(names)))), w.delete(keyRows(w.keys, nil)))...)
	return err
}

// assumeText returns the column kinds to use when no events are available.
func (d *Dialect) assumeText() sqlsink.Kinds {
	k := sqlsink.Kinds{}
	for _, c := range slices.Concat(d.Plan.Keys, d.Plan.Columns) {
		k[c.Name] = filter.Text
	}
	return k
}
