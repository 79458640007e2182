package mirror

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/subscription"
)

// layout describes how the rows of a table are held in memory and written. It is immutable.
type layout struct {
	table  *Table
	engine tabledef.Engine
	// fields describes the values of a row: first those of the key, then the others that the target does not compute.
	// sources holds their source columns.
	fields  []Field
	sources []*tabledef.Column
	keys    int
	// extra lists the columns that only the target has.
	extra []Field
	// replace is set if rows must be deleted and inserted again instead of being updated. An update cannot swap the
	// values of a unique index or change an identity column.
	replace bool
}

func newLayout(r *record, t *Table) (*layout, error) {
	def := r.Definition
	y := &layout{table: t, engine: def.Engine, keys: len(def.Key)}
	y.replace = len(t.Unique) > 0 || !sameSet(r.targetKey(), t.Key)
	order := make([]*tabledef.Column, 0, len(def.Columns))
	for _, name := range def.Key {
		order = append(order, &def.Columns[def.Index(name)])
	}
	for i := range def.Columns {
		if !slices.Contains(def.Key, def.Columns[i].Name) {
			order = append(order, &def.Columns[i])
		}
	}
	mirrored := make(map[*Column]bool, len(order))
	for i, source := range order {
		l, isKey := r.link(source.ID), i < y.keys
		if l == nil { // the source dropped the table before a definition was applied
			l = &link{Target: source.Name, Type: source.Type.Native}
		}
		c := t.Column(l.Target)
		if c == nil {
			return nil, missingColumn(r, l)
		}
		if mirrored[c] = true; isKey || !c.Generated {
			y.fields, y.sources = append(y.fields, Field{c, &source.Type}), append(y.sources, source)
			y.replace = y.replace || c.Generated || c.Identity && !isKey
		}
	}
	for _, c := range t.Columns {
		if !mirrored[c] && !c.Generated {
			y.extra = append(y.extra, Field{Column: c})
		}
	}
	return y, nil
}

// describe reads a table's layout unless it is cached.
func (l *lane[C]) describe(ctx context.Context, c C, m *mirrored) error {
	if m.cached != nil {
		return nil
	}
	t, err := l.dialect.Describe(ctx, c, m.Name)
	if err != nil {
		return err
	}
	if t == nil || m.lost(t.ID) {
		return subscription.ErrCheckpointConflict
	}
	m.cached, err = newLayout(m.record, t)
	return err
}

// rows returns rows whose first values are their keys.
func (y *layout) rows(columns []Field, values []tabledef.Row) *Rows {
	return &Rows{Table: y.table, Engine: y.engine, Columns: columns, Keys: y.keys, Values: values}
}

func (y *layout) keyRows(keys []tabledef.Row) *Rows { return y.rows(y.fields[:y.keys], keys) }

// query returns a query for the rows with the given keys, or for all rows if keys is nil.
func (y *layout) query(columns []Field, keys []tabledef.Row) *Query {
	q := &Query{Table: y.table, Engine: y.engine, Columns: columns}
	if keys != nil {
		q.Keys = y.keyRows(keys)
	}
	return q
}
