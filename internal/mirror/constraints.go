package mirror

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/api/jsonwalk"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// A definition can be ahead of or behind the rows. Rows lack a new NOT NULL column until its snapshot has passed, and
// PostgreSQL streams an enum label before the source has noticed it. Neither may block a batch.

// obstacles lists what keeps a table from accepting a batch.
type obstacles struct {
	// notNull names the columns whose constraint must be lifted for now.
	notNull []string
	// labels holds the missing enum labels by column name.
	labels map[string][]string
}

func (o *obstacles) any() bool { return len(o.notNull)+len(o.labels) > 0 }

// inspect notes the obstacles to writing r. It fails if a constraint that the source does not have rejects a row.
func (t *tableBatch) inspect(r *Rows) error {
	for i, f := range r.Columns {
		if f.Source == nil || !f.NotNull && f.Labels == nil {
			continue
		}
		for n, row := range r.Values {
			// An array that is given as a string is not examined.
			if row[i] != nil && f.Labels != nil && (f.Source.Kind != tabledef.Array || row[i][0] == '[') {
				t.obstacles.addLabels(f.Column, row[i])
			}
			if row[i] != nil || !f.NotNull || slices.Contains(t.obstacles.notNull, f.Name) {
				continue
			}
			if !t.linkTo(f.Name).Source.NotNull {
				return t.explain(r, &ValueError{Row: n, Column: i,
					Reason: "the value is NULL, but the column is NOT NULL in the target; drop that constraint"})
			}
			t.obstacles.notNull = append(t.obstacles.notNull, f.Name)
		}
	}
	return nil
}

func (o *obstacles) addLabels(c *Column, v tabledef.Value) {
	if list, ok := jsonwalk.List(v); ok {
		for element, more := list.Next(); more; element, more = list.Next() {
			if element[0] != 'n' {
				o.addLabels(c, element)
			}
		}
		return
	}
	label := string(Text(v))
	if slices.Contains(c.Labels, label) || slices.Contains(o.labels[c.Name], label) {
		return
	}
	if o.labels == nil {
		o.labels = map[string][]string{}
	}
	o.labels[c.Name] = append(o.labels[c.Name], label)
}

// removeObstacles alters the tables of a batch so that they accept its rows.
func (l *lane[C]) removeObstacles(ctx context.Context, b *batch) error {
	for _, t := range b.tables {
		o := t.obstacles
		if t.obstacles = (obstacles{}); !o.any() {
			continue
		}
		err := l.alterOwn(ctx, t.mirrored, func(m *migration[C]) error {
			for _, name := range o.notNull {
				link := m.linkTo(name)
				if link == nil || m.table.Column(name) == nil {
					return errObstacles // the worker retries with a fresh description
				}
				link.AwaitsNotNull = true
				if err := m.allowNull(link); err != nil {
					return err
				}
			}
			for name, labels := range o.labels {
				if err := m.step(Step{Op: AddLabels, Column: name, Names: labels}); err != nil {
					return err
				}
			}
			return m.save()
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// addPendingNotNull adds the awaited NOT NULL constraints that no row violates.
func (l *lane[C]) addPendingNotNull(ctx context.Context, t *mirrored) error {
	var ready []string
	err := l.fenced(ctx, func(c C) error {
		if err := l.describe(ctx, c, t); err != nil {
			return err
		}
		for _, link := range t.Columns {
			if !link.AwaitsNotNull {
				continue
			}
			if found, err := l.hasNull(ctx, c, t, t.cached.table.Column(link.Target)); err != nil {
				return err
			} else if !found {
				ready = append(ready, link.Target)
			}
		}
		return nil
	})
	if err != nil || len(ready) == 0 {
		return err
	}
	return l.alterOwn(ctx, t, func(m *migration[C]) error {
		for _, link := range m.Columns {
			c := m.table.Column(link.Target)
			if c == nil || !slices.Contains(ready, c.Name) {
				continue
			}
			if !c.NotNull {
				if err := m.step(Step{Op: SetNotNull, Column: c.Name}); err != nil {
					return err
				}
			}
			link.AwaitsNotNull = false
		}
		return m.save()
	})
}

// hasNull reports whether a column is NULL in some row. It first checks the row that it found the last time. That is
// the one that a snapshot reaches last, so the table is not scanned after every batch.
func (l *lane[C]) hasNull(ctx context.Context, c C, t *mirrored, column *Column) (found bool, err error) {
	y := t.cached
	if key := t.nullRows[column.Name]; key != nil {
		q := y.query([]Field{{Column: column}}, []tabledef.Row{key})
		err := l.dialect.Read(ctx, c, q, func(_ int, row tabledef.Row) error {
			found = row[0] == nil
			return nil
		})
		if found || err != nil {
			return found, err
		}
	}
	q := y.query(append(y.fields[:y.keys:y.keys], Field{Column: column}), nil)
	q.NullIn = column
	err = l.dialect.Read(ctx, c, q, func(_ int, row tabledef.Row) error {
		if found = true; y.keys > 0 {
			if t.nullRows == nil {
				t.nullRows = map[string]tabledef.Row{}
			}
			t.nullRows[column.Name] = cloneRow(row[:y.keys])
		}
		return nil
	})
	return found, err
}

func cloneRow(row tabledef.Row) tabledef.Row {
	clone := make(tabledef.Row, len(row))
	for i, v := range row {
		clone[i] = slices.Clone(v)
	}
	return clone
}
