package sqlite

import (
	"context"

	"github.com/gesta-db/gesta/internal/connector/sqltable/sqlitetable"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// internalDDL creates the internal tables that this package maintains.
const internalDDL = `create table if not exists gesta_cursors (subscription text not null, shard integer not null, lane integer not null, counter integer not null default 0,
	cursor blob not null default x'', paused integer not null default 0, table_name text, mark text, primary key (subscription, shard, lane)) strict;
create table if not exists gesta_deleted (mark text not null, key text not null, version text not null, primary key (mark, key)) strict;
create table if not exists gesta_columns (mark text not null, name text not null collate nocase, primary key (mark, name)) strict`

// LoadCheckpoint takes the file's write lock and returns the lane's row, creating it if necessary.
func (d *Dialect) LoadCheckpoint(ctx context.Context, s *Session, lane subscription.Lane) (*sqlsink.Checkpoint, error) {
	if err := s.Begin(ctx); err != nil {
		return nil, err
	}
	if err := s.Exec(ctx, d.EnsureLanes(lane)); err != nil {
		return nil, err
	}
	rows, err := s.Select(ctx, d.SelectLanes()+d.WhereLane(lane))
	if err != nil {
		return nil, err
	}
	r, err := sqlsink.ParseCheckpoint(rows)
	if err == nil && d.plan.Table != "" {
		r.Current, _, err = sqlitetable.Identify(ctx, s.query, d.plan.Table)
	}
	return r, err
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

// SaveCheckpoint writes the checkpoint at the end of a batch.
func (d *Dialect) SaveCheckpoint(ctx context.Context, s *Session, lane subscription.Lane, locked *sqlsink.Checkpoint,
	next []byte) error {
	return d.Save(ctx, s, lane, locked, next, d.plan.Table, "")
}
