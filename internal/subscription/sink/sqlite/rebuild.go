package sqlite

import (
	"cmp"
	"context"
	"crypto/rand"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// A rebuild copies the shadow table's rows into the live table instead of renaming it. This preserves the live table's
// indexes, views, triggers and any columns that other writers fill. Only rows that differ are written.

var _ subscription.Rebuilder = (*TxSink)(nil)

// Shadow redirects the sink to a shadow table, which is created like the live table.
func (l *TxSink) Shadow(name string) {
	other := *l.plan
	other.Table = name
	l.live, l.plan = l.plan.Table, &other
}

// copyTable creates the shadow table. The live table's indexes and triggers are not copied, so they apply only during
// the switch.
func (l *TxSink) copyTable(ctx context.Context, tx *sql.Tx) (*table, error) {
	live, err := describe(ctx, tx, l.live)
	if err != nil {
		return nil, err
	}
	if !live.exists {
		return nil, &subscription.Failure{Fault: subscription.FaultSink, Table: l.live, Message: "no such table: " + quote(l.live)}
	}
	var strict bool
	const ofTable = "select strict from pragma_table_list where schema = 'main' and name = ? collate nocase"
	if err := tx.QueryRowContext(ctx, ofTable, l.live).Scan(&strict); err != nil {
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
		part := quote(c.name) + " " + c.declared
		if l.hasColumn(l.plan.Keys, c.name) {
			part, keys = part+" not null", append(keys, quote(c.name))
		}
		parts = append(parts, part)
	}
	parts = append(parts, "primary key ("+strings.Join(keys, ", ")+")")
	create := fmt.Sprintf("create table %s (%s%s)%s", quote(l.plan.Table), mark, strings.Join(parts, ", "), options)
	if _, err := tx.ExecContext(ctx, create); err != nil {
		return nil, err
	}
	return l.describe(ctx, tx)
}

func (l *TxSink) hasColumn(columns []sqlsink.Column, name string) bool {
	return slices.ContainsFunc(columns, func(c sqlsink.Column) bool { return strings.EqualFold(c.Name, name) })
}

// Rebuildable checks that a rebuild is possible by creating a shadow table and rolling back.
func (l *TxSink) Rebuildable(ctx context.Context) (notes []string, err error) {
	var unfit error
	err = l.transaction(ctx, false, func(tx *sql.Tx) error {
		if err := createInternalTables(ctx, tx); err != nil {
			return err
		}
		var kind string
		var triggers sql.NullString
		err := tx.QueryRowContext(ctx, `select type, (select group_concat(name, ', ') from sqlite_schema where type = 'trigger' and tbl_name = s.name)
			from sqlite_schema s where type in ('table', 'view') and name = ? collate nocase`, l.plan.Table).Scan(&kind, &triggers)
		switch {
		case err == sql.ErrNoRows:
			unfit = errs.New(errs.Invalid, "table %s does not exist; restart the subscription to populate it from the start", quote(l.plan.Table))
			return nil
		case err != nil:
			return err
		case kind != "table":
			unfit = errs.New(errs.Invalid, "%s is not a base table; a view cannot be rebuilt", quote(l.plan.Table))
			return nil
		case triggers.Valid:
			notes = append(notes, fmt.Sprintf("triggers on %s will fire for changed rows: %s", quote(l.plan.Table), triggers.String))
		}
		trial := TxSink{files: l.files, file: l.file, to: l.to, plan: l.plan}
		trial.Shadow("gesta_rebuild_trial")
		_, err = trial.copyTable(ctx, tx)
		return err
	})
	return notes, cmp.Or(unfit, err)
}

// Replace copies the shadow table's rows to the live table. It blocks the live subscription once the rebuild has almost
// caught up.
func (l *TxSink) Replace(ctx context.Context, r subscription.Replacement) (done bool, err error) {
	p, err := l.replace(ctx, &r)
	if err != nil || p.Done {
		return err == nil, err
	}
	if behind, err := p.Behind(); err != nil || behind > subscription.MaxSwitchLag {
		return false, err
	}
	defer l.file.hold(r.Live)()
	p, err = sqlsink.CatchUp(ctx, func() (*sqlsink.Progress, error) { return l.replace(ctx, &r) })
	return err == nil && p.Done, err
}

// replace performs the switch if the rebuild has caught up.
func (l *TxSink) replace(ctx context.Context, r *subscription.Replacement) (p *sqlsink.Progress, err error) {
	err = l.transaction(ctx, true, func(tx *sql.Tx) error {
		if p, err = l.progress(ctx, tx, r); err != nil || p.Done {
			return err
		}
		if behind, err := p.Behind(); err != nil || behind > 0 {
			return err
		}
		live, err := describe(ctx, tx, l.live)
		if err != nil {
			return err
		}
		rebuilt, err := l.describe(ctx, tx)
		if err != nil {
			return err
		}
		p.Done = true
		return l.switchOver(ctx, tx, live, rebuilt, r)
	})
	return p, err
}

// progress reads the checkpoints of the live subscription and the rebuild.
func (l *TxSink) progress(ctx context.Context, tx *sql.Tx, r *subscription.Replacement) (*sqlsink.Progress, error) {
	found, err := tx.QueryContext(ctx, `select subscription, shard || '/' || lane, cursor, coalesce(table_name, '') from gesta_cursors
		where subscription in (?, ?) and lane < ?`, r.Live, r.Rebuilt, r.Lanes)
	if err != nil {
		return nil, err
	}
	defer found.Close()
	p := &sqlsink.Progress{Replacement: *r, Table: l.live}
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
func (l *TxSink) switchOver(ctx context.Context, tx *sql.Tx, live, rebuilt *table, r *subscription.Replacement) error {
	keys, others, err := l.columnsToCopy(ctx, tx, live, rebuilt)
	if err != nil {
		return err
	}
	for _, text := range merge(quote(l.live), quote(l.plan.Table), keys, others) {
		if _, err := tx.ExecContext(ctx, text); err != nil {
			return err
		}
	}
	was, now := markOfRows(l.live, live), markOfRows(l.plan.Table, rebuilt)
	if _, err := tx.ExecContext(ctx, "delete from gesta_deleted where mark = ?", was); err != nil {
		return err
	}
	if _, err := tx.ExecContext(ctx, "update gesta_deleted set mark = ? where mark = ?", was, now); err != nil {
		return err
	}
	_, err = tx.ExecContext(ctx, `insert into gesta_cursors as c (subscription, shard, lane, counter, cursor, table_name, mark)
		select ?1, shard, lane, 1, cursor, ?3, ?4 from gesta_cursors where subscription = ?2 and cursor <> x''
		on conflict (subscription, shard, lane) do update
		set counter = c.counter + 1, cursor = excluded.cursor, table_name = excluded.table_name, mark = excluded.mark`,
		r.Live, r.Rebuilt, l.live, live.mark)
	if err != nil {
		return err
	}
	return l.dropShadow(ctx, tx, r.Rebuilt, l.live)
}

// columnsToCopy returns the columns to copy from the shadow table. It adds missing ones to a managed live table.
func (l *TxSink) columnsToCopy(ctx context.Context, tx *sql.Tx, live, rebuilt *table) (keys, others []*column, err error) {
	for i := range rebuilt.columns {
		c := &rebuilt.columns[i]
		switch {
		case l.hasColumn(l.plan.Keys, c.name):
			keys = append(keys, c)
		case !l.plan.Open && !l.hasColumn(l.plan.Columns, c.name):
		case live.find(c.name) != nil:
			others = append(others, c)
		case live.mark != "":
			others = append(others, c)
			if _, err := tx.ExecContext(ctx, fmt.Sprintf("alter table %s add column %s %s", quote(l.live), quote(c.name), c.declared)); err != nil {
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
func (l *TxSink) Abandon(ctx context.Context, sub string) error {
	return l.transaction(ctx, true, func(tx *sql.Tx) error {
		if err := createInternalTables(ctx, tx); err != nil {
			return err
		}
		return l.dropShadow(ctx, tx, sub, "")
	})
}

// dropShadow drops the shadow table and pauses its checkpoints, so that a late worker cannot recreate it. The rows
// record which table received the data.
func (l *TxSink) dropShadow(ctx context.Context, tx *sql.Tx, sub, into string) error {
	_, err := tx.ExecContext(ctx, `update gesta_cursors set counter = counter + 1, paused = 1, cursor = x'', table_name = ?2, mark = null
		where subscription = ?1`, sub, into)
	if err != nil {
		return err
	}
	_, err = tx.ExecContext(ctx, "drop table if exists "+quote(l.plan.Table))
	return err
}
