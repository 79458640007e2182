package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// complete finds the large values that the stream left out of a row and that its stream in the log lacks: after a change of the key, and
// where the source began without reading the tables. The row is read when others see the change. Should it have changed since, then the
// stream brings that too; and should it be gone, its deletion.
func (f *feed) complete(ctx context.Context, c *Change, at place) error {
	if c.Op != opUpdate {
		return nil
	}
	if c.Complete(); !f.origin.fromEnd && !c.MovesKey() {
		return nil
	}
	missing := c.Lacks()
	if len(missing) == 0 {
		return nil
	}
	if err := f.awaitSeen(ctx, at.xid); err != nil {
		return err
	}
	i := slices.IndexFunc(f.tables, func(t *table) bool { return t.oid == oidOf(c.Relation) })
	if i < 0 {
		return nil // the table was replaced, so a new snapshot follows
	}
	t := f.tables[i]
	if !f.origin.publications.foreign && !f.excluded.applies(c.Relation) {
		return f.fetch(ctx, t, c, missing)
	}
	missing, err := f.lockCaptured(ctx, t, missing)
	if err == nil && len(missing) > 0 {
		err = f.fetch(ctx, t, c, missing)
	}
	if err != nil && code(err) != "42P01" {
		return err
	}
	_, err = f.sql.run(ctx, "rollback")
	return err
}

// lockCaptured begins a transaction and returns those of the names that refer to captured columns in it. The table
// can be ahead of the stream, so a name may by now belong to a column that is excluded or not published.
func (f *feed) lockCaptured(ctx context.Context, t *table, names []string) ([]string, error) {
	if _, err := f.sql.run(ctx, beginLocked(t)); err != nil {
		return nil, err
	}
	of, numbers, _, err := f.readable(ctx, f.sql, t)
	if err == nil {
		of, err = f.excluded.flag(ctx, of, numbers)
	}
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(names, func(name string) bool {
		return !slices.ContainsFunc(of.Columns, func(c Column) bool { return c.Name == name && !c.Excluded })
	}), nil
}

// fetch reads the missing columns of a changed row from its table.
func (f *feed) fetch(ctx context.Context, t *table, c *Change, missing []string) error {
	from := t.quoted()
	if t.kind != "p" {
		from = "only " + from // a table that inherits from it can have a row with the same key
	}
	names, where, params := make([]string, len(missing)), []string{}, []string{}
	for i, name := range missing {
		names[i] = quoted(name)
	}
	for i, column := range c.Relation.Columns {
		if column.Key {
			params = append(params, string(c.New[i].Text))
			where = append(where, fmt.Sprintf("%s = $%d", quoted(column.Name), len(params)))
		}
	}
	if len(where) == 0 {
		return nil
	}
	values := make([][]byte, len(params))
	for i, p := range params {
		values[i] = []byte(p)
	}
	result := f.sql.ExecParams(ctx, "select "+strings.Join(names, ", ")+" from "+from+" where "+
		strings.Join(where, " and "), values, nil, nil, nil).Read()
	if code(result.Err) == "42703" || code(result.Err) == "42P01" {
		return nil // the stream is behind a change of the table, after which it is read again
	}
	if result.Err != nil || len(result.Rows) != 1 {
		return result.Err
	}
	c.Fill(missing, result.Rows[0])
	return nil
}

// awaitSeen waits until others see what a transaction has written. The stream can be ahead of that.
func (f *feed) awaitSeen(ctx context.Context, xid uint32) error {
	tick := time.NewTicker(seenEvery)
	defer tick.Stop()
	for {
		all, err := f.sql.run(ctx, "select pg_current_snapshot()")
		if err != nil {
			return err
		}
		now, err := readSnapshot(all[0][0])
		if err != nil || now.sees(xid) {
			return err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
