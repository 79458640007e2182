package mysql

import (
	"context"
	"reflect"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// complete fetches the values that the binlog omitted from a row. The row is read once the change is visible to other
// sessions. If the row has been updated or deleted since, the stream delivers that change too.
func (f *feed) complete(ctx context.Context, c *cdc.Change, lacks omitted, at *changePos) error {
	c.Complete()
	for _, i := range lacks.changed {
		c.New[i] = cdc.Cell{Kind: cdc.Unchanged}
	}
	missing := c.MissingColumns()
	if len(missing) == 0 {
		return nil
	}
	c.ReadAhead = true
	table := tableName{c.Relation.Schema, c.Relation.Table}
	name := f.catalog.nameOf(table)
	t, err := f.catalog.findOne(ctx, table)
	if t == nil {
		return err
	}
	q := queryOf(t)
	var where []string
	mayMiss := false
	for i, column := range c.Relation.Columns {
		n := slices.IndexFunc(q.rel.Columns, func(now cdc.Column) bool { return now.Name == column.Name })
		if column.Key && n >= 0 && c.New[i].Kind == cdc.Text {
			where = append(where, q.columns[n].equals(column.Name, string(c.New[i].Text)))
			mayMiss = mayMiss || t.columns[n].mayMiss(c.New[i].Text)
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
		if len(found.rows) == 0 && mayMiss && !f.connector.outbox {
			return f.requestSnapshot(ctx, name, func(o *outcome) { f.delaySnapshot(name, staleKeyText, o) })
		}
		if len(found.rows) != 1 {
			return nil
		}
		if t, err = f.catalog.findOne(ctx, table); t == nil {
			return err
		}
		if f.connector.outbox || f.canFill(name, c.Relation, missing, q.rel) && f.canFill(name, c.Relation, missing, queryOf(t).rel) {
			fill(c, missing, q.rel, found.rows[0])
			return nil
		}
		return f.requestSnapshot(ctx, name, func(o *outcome) { f.markStale(name, o) }) // which supplies the values instead
	}
}

// canFill reports whether the missing values of a streamed relation can be read by name from a table with the current
// columns. The table may be ahead of the stream, so a name may by now refer to an excluded column or to another type.
func (f *feed) canFill(name string, streamed *cdc.Relation, missing []string, current *cdc.Relation) bool {
	for _, was := range streamed.Columns {
		redefined := func(now cdc.Column) bool {
			return now.Name == was.Name && (was.NotNull && !now.NotNull || !reflect.DeepEqual(now.SQLType, was.SQLType))
		}
		if slices.Contains(missing, was.Name) && slices.ContainsFunc(current.Columns, redefined) {
			return false
		}
	}
	return f.sameColumns(name, streamed, current)
}

// staleKeyText is the reason for a snapshot that supplies the values of a row which may or may not have been deleted.
const staleKeyText = "a partially logged row was not found by the text of its key; set binlog_row_image = FULL"

// requestSnapshot calls schedule for a snapshot of a table that sees the transaction being streamed.
func (f *feed) requestSnapshot(ctx context.Context, name string, schedule func(*outcome)) error {
	f.merger.mu.Lock()
	defer f.merger.mu.Unlock()
	if f.checkpoint.Tables[name] == nil {
		return nil
	}
	o := &outcome{}
	schedule(o)
	if len(o.changes) == 0 {
		return nil
	}
	f.wakeSnapshotter()
	_, err := f.queue.Put(ctx, checkpointBatch(o.changes), 0)
	return err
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
