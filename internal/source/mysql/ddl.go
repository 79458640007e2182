package mysql

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/retry"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// applyStatement determines the effect of a statement on the captured tables. It returns the truncated tables and the
// checkpoint changes. The catalog can be ahead of the statement; in that case, a table that has changed since gets a
// snapshot, which sees the later change.
func (f *feed) applyStatement(ctx context.Context, g gtid, schema, text string) (emptied []*cdc.Relation, changes patch, err error) {
	var named []effect
	all := effects(schema, text)
	for _, e := range all {
		for _, t := range f.connector.tables {
			if e.table == t || e.table == (tableName{schema: t.schema}) || f.server.caseInsensitive && strings.EqualFold(e.table.String(), t.String()) {
				e.table = t
				named = append(named, e)
			}
		}
	}
	changes, states := patch{}, patch{}
	if len(named) > 0 {
		if emptied, err = f.applyEffects(ctx, g, named, changes, states); err != nil {
			return nil, nil, err
		}
	}
	if slices.ContainsFunc(all, func(e effect) bool { return e.kind == anyRowsChanged }) {
		f.deferSnapshots(states)
	}
	if len(states) > 0 {
		changes["tables"] = states
		f.wakeSnapshotter()
	}
	return emptied, changes, nil
}

// applyEffects applies the effects of transaction g on captured tables, and returns the truncated tables. It adds the
// changed lineages to changes, and the changed table states to states.
func (f *feed) applyEffects(ctx context.Context, g gtid, all []effect, changes, states patch) (emptied []*cdc.Relation, err error) {
	if err = f.awaitCatalog(ctx, g); err != nil {
		return nil, err
	}
	catalog, err := f.catalog(ctx)
	if err != nil {
		return nil, err
	}
	lineages, err := f.followDDL(all)
	if err != nil {
		return nil, err
	}
	if len(lineages) > 0 {
		changes["lineages"] = lineages
	}
	for _, e := range all {
		name := e.table.String()
		t := catalog[name]
		if e.kind == tableTruncated {
			emptied = append(emptied, queryOf(t).rel)
			continue
		}
		if f.connector.outbox && e.kind == tableRowsChanged {
			return nil, gap("%s %s, so events may be missing", name, e.reason)
		}
		if err = f.findCascades(ctx, t); err != nil {
			return nil, err
		}
		if e.alter.cascade && f.missesCascades() { // it may have changed rows and been dropped since
			e.reason = "has a new cascading foreign key"
		}
		if err = f.connector.rejectCascade(t); err != nil && e.reason != "" {
			return nil, err
		}
		if now := f.redefine(name, t, e); now != nil {
			states[name] = *now
		}
	}
	return emptied, nil
}

// awaitCatalog waits until the catalog reflects transaction g. MySQL writes DDL to the binlog before it commits it to
// the data dictionary, whereas MariaDB's catalog queries wait for the statement's lock.
func (f *feed) awaitCatalog(ctx context.Context, g gtid) error {
	for !f.server.mariadb {
		executed, err := f.server.executed(ctx, f.sql)
		if err != nil || executed.has(g) {
			return err
		}
		if err = retry.Sleep(ctx, visibilityInterval); err != nil {
			return err
		}
	}
	return nil
}

// missingTableTimeout is how long a table may be missing. Restoring a backup drops tables and recreates them right
// away.
const missingTableTimeout = 30 * time.Second

// catalog looks up the selected tables, waiting up to missingTableTimeout for dropped ones to return.
func (f *feed) catalog(ctx context.Context) (all map[string]*table, err error) {
	const again = 500 * time.Millisecond
	for end := time.Now().Add(missingTableTimeout); ; {
		all, err = f.connector.catalog(ctx, f.sql, f.server.caseInsensitive)
		var stopped *source.Stop
		if !errors.As(err, &stopped) || time.Now().After(end) {
			return all, err
		}
		if err = retry.Sleep(ctx, again); err != nil {
			return nil, err
		}
	}
}

// redefine updates a table's state after a statement and schedules a snapshot if needed. It returns the new state, or
// nil if nothing changed.
func (f *feed) redefine(name string, t *table, e effect) *tableState {
	f.merger.mu.Lock()
	defer f.merger.mu.Unlock()
	was, now := f.at.Tables[name], f.connector.stateOf(t)
	now.inherit(was, slices.Collect(maps.Keys(e.renames)))
	why := cmp.Or(e.reason, e.alter.changesRows(now.Dropped, t), was.changed(now, t))
	switch {
	case why != "" && !f.connector.outbox:
		now.Unread = true
		delete(f.deferred.since, name)
	case was.same(now):
		return nil
	default:
		now.Unread, now.After, now.Again = was.Unread, was.After, was.Again
	}
	f.at.Tables[name], f.merger.unfinished = now, true
	return now
}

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
	name := f.configuredName(c.Relation.Schema + "." + c.Relation.Table)
	t, err := f.find(ctx, name)
	if err != nil {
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
		if t, err = f.find(ctx, name); err != nil {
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
