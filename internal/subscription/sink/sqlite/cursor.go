package sqlite

import (
	"context"
	"database/sql"

	"github.com/gesta-db/gesta/internal/subscription"
)

// own are the tables of this package.
const own = `create table if not exists gesta_cursors (subscription text not null, shard integer not null, lane integer not null, counter integer not null default 0,
	cursor blob not null default x'', paused integer not null default 0, table_name text, mark text, primary key (subscription, shard, lane)) strict;
create table if not exists gesta_deleted (mark text not null, key text not null, version text not null, primary key (mark, key)) strict;
create table if not exists gesta_columns (mark text not null, name text not null collate nocase, primary key (mark, name)) strict`

func makeOwn(ctx context.Context, tx *sql.Tx) error {
	_, err := tx.ExecContext(ctx, own)
	return err
}

// locked is a lane's row while its transaction lasts.
type locked struct {
	subscription.Row
	mark sql.NullString
}

// identity names a table for as long as it is the same: a made one by its mark.
func (t *table) identity() any {
	if !t.there {
		return nil
	}
	return t.mark
}

// lost reports whether the cursor's table is gone, or another one.
func (r *locked) lost(t *table) bool { return r.mark.Valid && (!t.there || t.mark != r.mark.String) }

const ofLane = " where subscription = ?1 and shard = ?2 and lane = ?3"

func place(lane subscription.Lane) []any { return []any{lane.Subscription, lane.Shard, lane.Number} }

// lock reads the lane's row, which is made if it is missing, and what there is of the declared table.
func (l *Ledger) lock(ctx context.Context, tx *sql.Tx, lane subscription.Lane) (*locked, *table, error) {
	if err := makeOwn(ctx, tx); err != nil {
		return nil, nil, err
	}
	if _, err := tx.ExecContext(ctx, "insert into gesta_cursors (subscription, shard, lane) values (?, ?, ?) on conflict do nothing", place(lane)...); err != nil {
		return nil, nil, err
	}
	r, t := &locked{}, &table{}
	err := tx.QueryRowContext(ctx, "select counter, cursor, paused, mark from gesta_cursors"+ofLane, place(lane)...).Scan(&r.Counter, &r.Cursor, &r.Paused, &r.mark)
	if err == nil && l.plan.Table != "" {
		t, err = l.describe(ctx, tx)
	}
	return r, t, err
}

// moved reports whether the row is not as a worker knows it, or lets no batch begin.
func (r *locked) moved(known subscription.Row, t *table, batch bool) bool {
	return r.Counter != known.Counter || r.Paused && batch || r.lost(t) && !known.Lost
}

// Pause lets no batch begin any more, or ends that. A row that was not paused stays as it is when it is resumed.
func (l *Ledger) Pause(ctx context.Context, lane subscription.Lane, paused bool) error {
	return l.transaction(ctx, true, func(tx *sql.Tx) error {
		if _, _, err := l.lock(ctx, tx, lane); err != nil {
			return err
		}
		_, err := tx.ExecContext(ctx, "update gesta_cursors set counter = counter + 1, paused = ?4"+ofLane+" and (paused or ?4)", append(place(lane), paused)...)
		return err
	})
}
