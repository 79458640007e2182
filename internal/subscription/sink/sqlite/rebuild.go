package sqlite

import (
	"cmp"
	"context"
	"crypto/rand"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// Shadow redirects the target to a shadow table. Custom statements have no live table, so a placeholder marks their
// switch in the checkpoint rows.
func (d *Dialect) Shadow(name string) {
	d.live, d.plan = cmp.Or(d.plan.Table, "(statements)"), d.plan.WithTable(name)
}

// copyTable creates the shadow table. The live table's indexes and triggers are not copied, so they apply only during
// the switch.
func (d *Dialect) copyTable(ctx context.Context, tx *sql.Tx) (*table, error) {
	live, err := describe(ctx, tx, d.live)
	if err != nil {
		return nil, err
	}
	if !live.exists {
		return nil, &subscription.Failure{Fault: subscription.FaultSink, Table: d.live, Message: "no such table: " + Quote(d.live)}
	}
	var strict bool
	const ofTable = "select strict from pragma_table_list where schema = 'main' and name = ? collate nocase"
	if err := tx.QueryRowContext(ctx, ofTable, d.live).Scan(&strict); err != nil {
		return nil, err
	}
	mark, options := "", ""
	if strict {
		options = " strict"
	}
	if live.mark != "" {
		made := rand.Text()
		mark = fmt.Sprintf("/* made by Gesta: %s */ ", made)
		if _, err := tx.ExecContext(ctx, "insert into gesta_columns select ?, name from gesta_columns where mark = ?", made, live.mark); err != nil {
			return nil, err
		}
	}
	var parts, keys []string
	for _, c := range live.columns {
		part := Quote(c.name) + " " + c.declaredType
		if d.hasColumn(d.plan.Keys, c.name) {
			part, keys = part+" not null", append(keys, Quote(c.name))
		} else if c.jsonNull {
			part += " not null default 'null'" // stores a null as the live table does
		}
		parts = append(parts, part)
	}
	parts = append(parts, "primary key ("+strings.Join(keys, ", ")+")")
	create := fmt.Sprintf("create table %s (%s%s)%s", Quote(d.plan.Table), mark, strings.Join(parts, ", "), options)
	if _, err := tx.ExecContext(ctx, create); err != nil {
		return nil, err
	}
	return d.describe(ctx, tx)
}

func (d *Dialect) hasColumn(columns []sqlsink.Column, name string) bool {
	return slices.ContainsFunc(columns, func(c sqlsink.Column) bool { return strings.EqualFold(c.Name, name) })
}

// Inspect begins a transaction and describes the live table.
func (d *Dialect) Inspect(ctx context.Context, s *Session) (*sqlsink.Relation, error) {
	if err := s.Begin(ctx); err != nil {
		return nil, err
	}
	t := &sqlsink.Relation{}
	err := s.Tx.QueryRowContext(ctx, `select type = 'table',
		(select coalesce(group_concat(name, ', '), '') from sqlite_schema where type = 'trigger' and tbl_name = s.name)
		from sqlite_schema s where type in ('table', 'view') and name = ? collate nocase`,
		d.plan.Table).Scan(&t.BaseTable, &t.Triggers)
	if err == sql.ErrNoRows {
		return nil, nil
	}
	return t, err
}

// TryShadow creates a shadow table in the transaction of Inspect, which is never committed.
func (d *Dialect) TryShadow(ctx context.Context, s *Session, name string) error {
	trial := *d
	trial.Shadow(name)
	_, err := trial.copyTable(ctx, s.Tx)
	return err
}

// BlockLive makes the live subscription's batches wait. It cannot use the file's lock, which the rebuild needs to catch
// up.
func (d *Dialect) BlockLive(_ context.Context, s *Session, r *subscription.Replacement) (blocked bool, err error) {
	s.unblock = d.file.hold(r.Live)
	return true, nil
}

// Switch copies the shadow table's rows and checkpoints, drops it and commits.
func (d *Dialect) Switch(ctx context.Context, s *Session, r *subscription.Replacement) (done bool, err error) {
	ctx = erasing(ctx) // a rebuild is the remedy for rows that a tombstone cannot identify
	if d.plan.Custom() {
		if err := d.transferCheckpoints(ctx, s.Tx, r, sql.NullString{}); err != nil {
			return false, err
		}
		return true, s.Commit(ctx)
	}
	live, err := describe(ctx, s.Tx, d.live)
	if err != nil {
		return false, err
	}
	rebuilt, err := d.describe(ctx, s.Tx)
	if err != nil {
		return false, err
	}
	if err := d.switchOver(ctx, s.Tx, live, rebuilt, r); err != nil {
		return false, err
	}
	return true, s.Commit(ctx)
}

// DropShadow drops the shadow table if it exists.
func (d *Dialect) DropShadow(ctx context.Context, s *Session) error {
	s.Rollback()
	if err := s.Begin(ctx); err != nil {
		return err
	}
	if _, err := s.Tx.ExecContext(ctx, "drop table if exists "+Quote(d.plan.Table)); err != nil {
		return err
	}
	return s.Commit(ctx)
}

// Progress reads the checkpoints of the live subscription and the rebuild.
func (d *Dialect) Progress(ctx context.Context, s *Session, r *subscription.Replacement,
	lock bool) (*sqlsink.Progress, error) {
	if err := s.Begin(ctx); err != nil {
		return nil, err
	}
	if !lock {
		defer s.Rollback()
	}
	found, err := s.Tx.QueryContext(ctx, `select subscription, shard || '/' || lane, cursor, coalesce(table_name, '') from gesta_cursors
		where subscription in (?, ?) and lane < ?`, r.Live, r.Rebuilt, r.Lanes)
	if err != nil {
		return nil, err
	}
	defer found.Close()
	p := &sqlsink.Progress{Replacement: *r, Table: d.live}
	for found.Next() {
		var of, lane, table string
		var cursor []byte
		if err := found.Scan(&of, &lane, &cursor, &table); err != nil {
			return nil, err
		}
		p.Add(of, lane, cursor, table)
	}
	return p, found.Err()
}

// switchOver makes the live table equal to the shadow table, transfers the checkpoints and drops the shadow table.
func (d *Dialect) switchOver(ctx context.Context, tx *sql.Tx, live, rebuilt *table, r *subscription.Replacement) error {
	keys, others, err := d.columnsToCopy(ctx, tx, live, rebuilt)
	if err != nil {
		return err
	}
	for _, text := range merge(Quote(d.live), Quote(d.plan.Table), keys, others) {
		if _, err := tx.ExecContext(ctx, text); err != nil {
			return err
		}
	}
	was, now := markOfRows(d.live, live), markOfRows(d.plan.Table, rebuilt)
	if _, err := tx.ExecContext(ctx, "delete from gesta_deleted where mark = ?", was); err != nil {
		return err
	}
	if _, err := tx.ExecContext(ctx, "update gesta_deleted set mark = ? where mark = ?", was, now); err != nil {
		return err
	}
	return d.transferCheckpoints(ctx, tx, r, sql.NullString{String: live.mark, Valid: true})
}

// transferCheckpoints ends a switch. mark is that of the live table, if there is one.
func (d *Dialect) transferCheckpoints(ctx context.Context, tx *sql.Tx, r *subscription.Replacement, mark sql.NullString) error {
	_, err := tx.ExecContext(ctx, `insert into gesta_cursors as c (subscription, shard, lane, counter, cursor, table_name, mark)
		select ?1, shard, lane, 1, cursor, ?3, ?4 from gesta_cursors where subscription = ?2 and cursor <> x''
		on conflict (subscription, shard, lane) do update
		set counter = c.counter + 1, cursor = excluded.cursor, table_name = excluded.table_name, mark = excluded.mark`,
		r.Live, r.Rebuilt, d.live, mark)
	if err != nil {
		return err
	}
	return d.dropShadow(ctx, tx, r.Rebuilt, d.live)
}

// columnsToCopy returns the columns to copy from the shadow table. It adds missing ones to a managed live table.
func (d *Dialect) columnsToCopy(ctx context.Context, tx *sql.Tx, live, rebuilt *table) (keys, others []*column, err error) {
	for i := range rebuilt.columns {
		c := &rebuilt.columns[i]
		switch {
		case d.hasColumn(d.plan.Keys, c.name):
			keys = append(keys, c)
		case !d.plan.DynamicColumns && !d.hasColumn(d.plan.Columns, c.name):
		case live.find(c.name) != nil:
			if !live.find(c.name).generated { // an ordinary column in the shadow table
				others = append(others, c)
			}
		case live.mark != "":
			others = append(others, c)
			if _, err := tx.ExecContext(ctx, fmt.Sprintf("alter table %s add column %s %s", Quote(d.live), Quote(c.name), c.declaredType)); err != nil {
				return nil, nil, err
			}
			if _, err := tx.ExecContext(ctx, "insert into gesta_columns values (?, ?) on conflict do nothing", live.mark, c.name); err != nil {
				return nil, nil, err
			}
		}
	}
	return keys, others, nil
}

// merge returns statements that make the rows of into equal to those of from.
func merge(into, from string, keys, others []*column) (all []string) {
	same := joinColumns(keys, "t.? = n.?", " and ")
	all = append(all, fmt.Sprintf("delete from %s as t where not exists (select 1 from %s as n where %s)", into, from, same))
	if len(others) > 0 {
		all = append(all, fmt.Sprintf("update %s as t set %s from %s as n where %s and (%s)",
			into, joinColumns(others, "? = n.?", ", "), from, same, joinColumns(others, "t.? is not n.?", " or ")))
	}
	columns := slices.Concat(keys, others)
	return append(all, fmt.Sprintf("insert into %s (%s) select %s from %s as n where not exists (select 1 from %s as t where %s)",
		into, joinColumns(columns, "?", ", "), joinColumns(columns, "n.?", ", "), from, into, same))
}

// Abandon drops the shadow table.
func (d *Dialect) Abandon(ctx context.Context, s *Session, sub string) error {
	if err := s.Begin(ctx); err != nil {
		return err
	}
	if err := d.dropShadow(ctx, s.Tx, sub, ""); err != nil {
		return err
	}
	return s.Commit(ctx)
}

// dropShadow drops the shadow table and pauses its checkpoints, so that a late worker cannot recreate it. The rows
// record which table received the data.
func (d *Dialect) dropShadow(ctx context.Context, tx *sql.Tx, sub, into string) error {
	_, err := tx.ExecContext(ctx, `update gesta_cursors set counter = counter + 1, paused = 1, cursor = x'', table_name = ?2, mark = null
		where subscription = ?1`, sub, into)
	if err != nil {
		return err
	}
	_, err = tx.ExecContext(ctx, "drop table if exists "+Quote(d.plan.Table))
	return err
}
