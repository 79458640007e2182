package sqlite

import (
	"context"
	"database/sql"

	"github.com/gesta-db/gesta/internal/subscription"
)

// internalDDL creates the internal tables that this package maintains.
const internalDDL = `create table if not exists gesta_cursors (subscription text not null, shard integer not null, lane integer not null, counter integer not null default 0,
	cursor blob not null default x'', paused integer not null default 0, table_name text, mark text, primary key (subscription, shard, lane)) strict;
create table if not exists gesta_deleted (mark text not null, key text not null, version text not null, primary key (mark, key)) strict;
create table if not exists gesta_columns (mark text not null, name text not null collate nocase, primary key (mark, name)) strict`

func createInternalTables(ctx context.Context, tx *sql.Tx) error {
	_, err := tx.ExecContext(ctx, internalDDL)
	return err
}

// lockedRow is a lane's checkpoint row, locked by the current transaction.
type lockedRow struct {
	subscription.Row
	mark sql.NullString
}

// identity returns the value that identifies the table in the checkpoint row: its mark, or nil if it does not exist.
func (t *table) identity() any {
	if !t.exists {
		return nil
	}
	return t.mark
}

// lost reports whether the checkpoint's table has been dropped or replaced.
func (r *lockedRow) lost(t *table) bool {
	return r.mark.Valid && (!t.exists || t.mark != r.mark.String)
}

const whereLane = " where subscription = ?1 and shard = ?2 and lane = ?3"

func laneArgs(lane subscription.Lane) []any { return []any{lane.Subscription, lane.Shard, lane.Number} }

// lock returns the lane's row, creating it if necessary, and the description of the target table.
func (l *TxSink) lock(ctx context.Context, tx *sql.Tx, lane subscription.Lane) (*lockedRow, *table, error) {
	if err := createInternalTables(ctx, tx); err != nil {
		return nil, nil, err
	}
	if _, err := tx.ExecContext(ctx, "insert into gesta_cursors (subscription, shard, lane) values (?, ?, ?) on conflict do nothing", laneArgs(lane)...); err != nil {
		return nil, nil, err
	}
	r, t := &lockedRow{}, &table{}
	err := tx.QueryRowContext(ctx, "select counter, cursor, paused, mark from gesta_cursors"+whereLane, laneArgs(lane)...).Scan(&r.Counter, &r.Cursor, &r.Paused, &r.mark)
	if err == nil && l.plan.Table != "" {
		t, err = l.describe(ctx, tx)
	}
	return r, t, err
}

// moved reports whether the row differs from the worker's copy or does not permit a batch.
func (r *lockedRow) moved(known subscription.Row, t *table, batch bool) bool {
	return r.Counter != known.Counter || r.Paused && batch || r.lost(t) && !known.Lost
}

// Pause sets or clears the row's pause flag. Resuming a row that is not paused leaves it unchanged.
func (l *TxSink) Pause(ctx context.Context, lane subscription.Lane, paused bool) error {
	return l.transaction(ctx, true, func(tx *sql.Tx) error {
		if _, _, err := l.lock(ctx, tx, lane); err != nil {
			return err
		}
		_, err := tx.ExecContext(ctx, "update gesta_cursors set counter = counter + 1, paused = ?4"+whereLane+" and (paused or ?4)", append(laneArgs(lane), paused)...)
		return err
	})
}
