package mysql

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// applyStatement determines the effect of a statement on the captured tables. It returns the truncated tables and the
// checkpoint changes. The catalog can be ahead of the statement; in that case, a table that has changed since gets a
// snapshot, which sees the later change.
func (f *feed) defined(ctx context.Context, schema, text string) (emptied []*cdc.Relation, changes patch, err error) {
	var all []effect
	for _, e := range effects(schema, text) {
		for _, t := range f.origin.tables {
			if e.table == t || e.table == (tableName{schema: t.schema}) || f.server.folded && strings.EqualFold(e.table.String(), t.String()) {
				e.table = t
				all = append(all, e)
			}
		}
	}
	if len(all) == 0 {
		return nil, nil, nil
	}
	catalog, err := f.catalog(ctx)
	if err != nil {
		return nil, nil, err
	}
	lineages, err := f.followDDL(all)
	if err != nil {
		return nil, nil, err
	}
	changes, marks := patch{}, patch{}
	if len(lineages) > 0 {
		changes["lineages"] = lineages
	}
	for _, e := range all {
		name := e.table.String()
		t := catalog[name]
		if e.what == tableEmptied {
			emptied = append(emptied, queryOf(t).of)
			continue
		}
		if f.origin.outbox && e.what == tableAnew {
			return nil, nil, gap("%s %s, so events may be missing", name, e.why)
		}
		if now := f.redefine(name, t, e); now != nil {
			marks[name] = now
		}
	}
	if len(marks) > 0 {
		changes["tables"] = marks
		f.want()
	}
	return emptied, changes, nil
}

// missingTableTimeout is how long a table may be missing. Restoring a backup drops tables and recreates them right
// away.
const comesBack = 30 * time.Second

// catalog looks up the selected tables, waiting up to missingTableTimeout for dropped ones to return.
func (f *feed) catalog(ctx context.Context) (all map[string]*table, err error) {
	const again = 500 * time.Millisecond
	for end := time.Now().Add(comesBack); ; {
		all, err = f.origin.catalog(ctx, f.sql, f.server.folded)
		var held *source.Stop
		if !errors.As(err, &held) || time.Now().After(end) {
			return all, err
		}
		if err = pause(ctx, again); err != nil {
			return nil, err
		}
	}
}

// redefine updates a table's state after a statement and schedules a snapshot if needed. It returns the new state, or
// nil if nothing changed.
func (f *feed) redefine(name string, t *table, e effect) *mark {
	f.beside.mu.Lock()
	defer f.beside.mu.Unlock()
	was, now := f.at.Tables[name], f.origin.markOf(t)
	why := e.why
	if e.what == tableDefined {
		why = was.changed(now, t)
	}
	for _, to := range e.renames {
		if to != "" { // columns that swap names leave the catalog as it was
			why = "has a renamed column"
		}
	}
	switch {
	case why != "" && !f.origin.outbox:
		now.Unread = true
	case was.same(now):
		return nil
	default:
		now.Unread, now.After = was.Unread, was.After
	}
	now.Read = was.Read
	f.at.Tables[name] = now
	return now
}

// complete fetches the values that the binlog omitted from a row. The row is read once the change is visible to other
// sessions. If the row has been updated or deleted since, the stream delivers that change too.
func (f *feed) complete(ctx context.Context, c *cdc.Change, lacks lacks, at *place) error {
	c.Complete()
	for _, i := range lacks.changed {
		c.New[i] = cdc.Cell{Kind: cdc.Unchanged}
	}
	missing := c.Lacks()
	if len(missing) == 0 {
		return nil
	}
	name := f.declared(c.Relation.Schema + "." + c.Relation.Table)
	t, err := f.find(ctx, name)
	if err != nil {
		return err
	}
	q := queryOf(t)
	var where []string
	for i, column := range c.Relation.Columns {
		n := slices.IndexFunc(q.of.Columns, func(now cdc.Column) bool { return now.Name == column.Name })
		if column.Key && n >= 0 && c.New[i].Kind == cdc.Text {
			where = append(where, quoted(column.Name)+" = "+q.columns[n].literal(string(c.New[i].Text)))
		}
	}
	if len(where) == 0 {
		return nil
	}
	for {
		found, _, err := f.chunk(ctx, q, strings.Join(where, " and "), 1)
		if err != nil {
			return err
		}
		if !found.low.has(at.seen) {
			if err = pause(ctx, seenEvery); err != nil {
				return err
			}
			continue
		}
		if len(found.rows) != 1 {
			return nil
		}
		if t, err = f.find(ctx, name); err != nil {
			return err
		}
		if !f.sameColumns(name, c.Relation, queryOf(t).of) { // a new snapshot supplies the values instead
			return f.readAgain(ctx, name, time.Now().Add(time.Second))
		}
		fill(c, missing, q.of, found.rows[0])
		return nil
	}
}

// fill copies the missing columns from a queried row into a change.
func fill(c *cdc.Change, missing []string, of *cdc.Relation, row []cdc.Cell) {
	for i, column := range c.Relation.Columns {
		n := slices.IndexFunc(of.Columns, func(now cdc.Column) bool { return now.Name == column.Name })
		if n >= 0 && slices.Contains(missing, column.Name) {
			c.New[i] = row[n]
		}
	}
}
