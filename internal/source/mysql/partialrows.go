package mysql

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/retry"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// complete fetches the values that the binlog omitted from a row. The row is read once the change is visible to other
// sessions. If the row has been updated or deleted since, the stream delivers that change too.
func (f *feed) complete(ctx context.Context, c *cdc.Change, lacks omitted, at *changePos) error {
	c.Complete()
	for _, i := range lacks.changed {
		c.New[i] = cdc.Cell{Kind: cdc.Unchanged}
	}
	missing := c.Lacks()
	if len(missing) == 0 {
		return nil
	}
	table := tableName{c.Relation.Schema, c.Relation.Table}
	name := f.catalog.nameOf(table)
	t, err := f.catalog.findOne(ctx, table)
	if t == nil {
		return err
	}
	q := queryOf(t)
	var where []string
	for i, column := range c.Relation.Columns {
		n := slices.IndexFunc(q.rel.Columns, func(now cdc.Column) bool { return now.Name == column.Name })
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
		if !f.sees(found.low, at.seen) {
			if err = retry.Sleep(ctx, visibilityInterval); err != nil {
				return err
			}
			continue
		}
		if len(found.rows) != 1 {
			return nil
		}
		if t, err = f.catalog.findOne(ctx, table); t == nil {
			return err
		}
		if !f.sameColumns(name, c.Relation, queryOf(t).rel) { // a new snapshot supplies the values instead
			return f.resnapshotIfOlder(ctx, name, time.Now().Add(time.Second))
		}
		fill(c, missing, q.rel, found.rows[0])
		return nil
	}
}

// sees reports whether a query with the given low watermark sees g, the transaction that is being streamed.
func (f *feed) sees(low gtids, g gtid) bool {
	if !low.mariadb || len(low.bySource[g.sourceID].spans) == 0 || low.last(g.sourceID).server == g.server {
		return low.has(g)
	}
	return !f.merger.position().has(low.last(g.sourceID)) // a transaction that is not emitted yet follows g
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
