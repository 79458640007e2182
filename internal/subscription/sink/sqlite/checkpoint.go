package sqlite

import (
	"context"
	"database/sql"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// internalDDL creates the internal tables that this package maintains.
const internalDDL = `create table if not exists gesta_cursors (subscription text not null, shard integer not null, lane integer not null, counter integer not null default 0,
	cursor blob not null default x'', paused integer not null default 0, table_name text, mark text, primary key (subscription, shard, lane)) strict;
create table if not exists gesta_deleted (mark text not null, key text not null, version text not null, primary key (mark, key)) strict;
create table if not exists gesta_columns (mark text not null, name text not null collate nocase, primary key (mark, name)) strict`

const whereLane = " where subscription = ?1 and shard = ?2 and lane = ?3"

func laneArgs(lane subscription.Lane) []any { return []any{lane.Subscription, lane.Shard, lane.Number} }

// LoadCheckpoint takes the file's write lock and returns the lane's row, creating it if necessary.
func (d *Dialect) LoadCheckpoint(ctx context.Context, s *Session, lane subscription.Lane) (*sqlsink.Checkpoint, error) {
	if err := s.Begin(ctx); err != nil {
		return nil, err
	}
	const ensure = "insert into gesta_cursors (subscription, shard, lane) values (?, ?, ?) on conflict do nothing"
	if _, err := s.Tx.ExecContext(ctx, ensure, laneArgs(lane)...); err != nil {
		return nil, err
	}
	r, mark := &sqlsink.Checkpoint{}, sql.NullString{}
	row := s.Tx.QueryRowContext(ctx, "select counter, cursor, paused, mark, table_name is not null from gesta_cursors"+whereLane, laneArgs(lane)...)
	if err := row.Scan(&r.Counter, &r.Cursor, &r.Paused, &mark, &r.Saved); err != nil {
		return nil, err
	}
	r.Stored = sqlsink.TableID{Exists: mark.Valid, Mark: mark.String}
	if d.plan.Table != "" {
		t, err := d.describe(ctx, s.Tx)
		if err != nil {
			return nil, err
		}
		r.Current = t.id()
	}
	s.target = r.Current
	return r, nil
}

// LockCheckpoint calls concurrently before it takes the file's write lock, so that lanes map their events in parallel.
func (d *Dialect) LockCheckpoint(ctx context.Context, s *Session, lane subscription.Lane,
	concurrently func()) (*sqlsink.Checkpoint, error) {
	concurrently()
	if err := d.file.await(ctx, lane.Subscription); err != nil {
		return nil, err
	}
	return d.LoadCheckpoint(ctx, s, lane)
}

// SaveCheckpoint writes the checkpoint at the end of a batch, which may have created the table.
func (d *Dialect) SaveCheckpoint(ctx context.Context, s *Session, lane subscription.Lane, _ *sqlsink.Checkpoint,
	next []byte) error {
	const save = "update gesta_cursors set counter = counter + 1, cursor = ?4, table_name = ?5, mark = ?6" + whereLane
	mark := sql.NullString{String: s.target.Mark, Valid: s.target.Exists}
	_, err := s.Tx.ExecContext(ctx, save, append(laneArgs(lane), append([]byte{}, next...), d.plan.Table, mark)...)
	return err
}

// ResetCheckpoint moves the checkpoint to the start.
func (*Dialect) ResetCheckpoint(ctx context.Context, s *Session, lane subscription.Lane) error {
	const reset = "update gesta_cursors set counter = counter + 1, cursor = x'', table_name = null, mark = null" + whereLane
	_, err := s.Tx.ExecContext(ctx, reset, laneArgs(lane)...)
	return err
}

// PauseCheckpoint takes the file's write lock and sets or clears the pause flag.
func (d *Dialect) PauseCheckpoint(ctx context.Context, s *Session, lane subscription.Lane, paused bool) error {
	if _, err := d.LoadCheckpoint(ctx, s, lane); err != nil {
		return err
	}
	const pause = "update gesta_cursors set counter = counter + 1, paused = ?4" + whereLane + " and (paused or ?4)"
	_, err := s.Tx.ExecContext(ctx, pause, append(laneArgs(lane), paused)...)
	return err
}

// ListCheckpoints returns the cursors of all subscriptions for a shard.
func (*Dialect) ListCheckpoints(ctx context.Context, s *Session, shard uint32) (map[subscription.Lane][]byte, error) {
	if err := s.Begin(ctx); err != nil {
		return nil, err
	}
	found, err := s.Tx.QueryContext(ctx, "select subscription, lane, cursor from gesta_cursors where shard = ?", shard)
	if err != nil {
		return nil, err
	}
	defer found.Close()
	all := map[subscription.Lane][]byte{}
	for found.Next() {
		lane, cursor := subscription.Lane{Shard: shard}, []byte(nil)
		if err := found.Scan(&lane.Subscription, &lane.Number, &cursor); err != nil {
			return nil, err
		}
		all[lane] = cursor
	}
	return all, found.Err()
}
