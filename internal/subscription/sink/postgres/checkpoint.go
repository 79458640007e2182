package postgres

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// internalTables lists the tables that this package maintains.
var internalTables = []struct{ name, columns string }{
	{"gesta_cursors", `subscription text not null, shard bigint not null, lane bigint not null, counter bigint not null default 0,
		cursor bytea not null default '', paused boolean not null default false, table_name text, table_oid oid, primary key (subscription, shard, lane)`},
	{"gesta_deleted", `table_oid oid not null, key text not null, version numeric not null, primary key (table_oid, key)`},
}

// internalDDL returns the statements that create the missing internal tables.
func (d *dialect) internalDDL(have *pgconn.Result) (all []query) {
	for i, t := range internalTables {
		if have.Rows[0][i] == nil && (i == 0 || d.plan.Version != "") {
			all = append(all, query{sql: fmt.Sprintf("create table if not exists %s (%s)", d.qualified(t.name), t.columns)})
		}
	}
	return all
}

func (d *dialect) internalTablesQuery() query {
	return query{sql: "select to_regclass($1), to_regclass($2)", params: []param{text(d.qualified(internalTables[0].name)), text(d.qualified(internalTables[1].name))}}
}

// createInternalTables creates the internal tables. It checks for them first, because an unprivileged user may not run
// even CREATE TABLE IF NOT EXISTS.
func (d *dialect) createInternalTables(ctx context.Context, s *session) error {
	results, err := s.run(ctx, d.internalTablesQuery())
	if err != nil || len(d.internalDDL(results[0])) == 0 {
		return err
	}
	turn := query{sql: "select pg_advisory_xact_lock(hashtextextended('gesta', 0))"}
	if results, err = s.run(ctx, append(begin(), turn, d.internalTablesQuery())...); err != nil {
		return err
	}
	_, err = s.run(ctx, append(d.internalDDL(results[len(results)-1]), query{sql: "commit"})...)
	return d.addGrantHint(err)
}

func laneParams(lane subscription.Lane) []param {
	return []param{text(lane.Subscription), number(lane.Shard), number(lane.Number)}
}

const whereLane = " where subscription = $1 and shard = $2 and lane = $3"

// ensure returns a statement that creates the lane's row if it is missing.
func (d *dialect) ensure(lane subscription.Lane) query {
	return query{sql: "insert into " + d.qualified(internalTables[0].name) + " (subscription, shard, lane) values ($1, $2, $3) on conflict do nothing", params: laneParams(lane)}
}

// LoadCheckpoint creates the internal tables and the lane's row if they are missing, and waits for the row's lock.
func (d *dialect) LoadCheckpoint(ctx context.Context, s *session, lane subscription.Lane) (*sqlsink.Checkpoint, error) {
	if err := d.createInternalTables(ctx, s); err != nil {
		return nil, err
	}
	if _, err := s.run(ctx, d.ensure(lane)); err != nil {
		return nil, err
	}
	return d.lock(ctx, s, lane, true)
}

// LockCheckpoint begins a transaction and locks the lane's row. It does not wait for another transaction's lock,
// because connections are scarce and the lock holder may need another one to finish.
func (d *dialect) LockCheckpoint(ctx context.Context, s *session, lane subscription.Lane,
	meanwhile func()) (*sqlsink.Checkpoint, error) {
	return sqlsink.Overlap(func() (*sqlsink.Checkpoint, error) { return d.lock(ctx, s, lane, false) }, meanwhile)
}

// lock begins a transaction and locks the lane's row. It returns ErrMoved if there is no row. It waits for another
// transaction's lock only if wait is set.
func (d *dialect) lock(ctx context.Context, s *session, lane subscription.Lane, wait bool) (*sqlsink.Checkpoint, error) {
	forUpdate := " for update nowait"
	if wait {
		forUpdate = " for update"
	}
	results, err := s.run(ctx, append(begin(), rowSecurityActive(d.accesses()),
		query{sql: "select counter, encode(cursor, 'hex'), paused, table_oid::text, table_name is not null from " + d.qualified(internalTables[0].name) + whereLane + forUpdate, params: laneParams(lane)},
		// a separate query, so that it runs after the lock is granted
		query{sql: "select to_regclass($1)::oid::text", params: []param{text(d.target())}},
	)...)
	r := &sqlsink.Checkpoint{}
	var dbErr *pgconn.PgError
	if errors.As(err, &dbErr) && dbErr.Code == "42P01" {
		return r, subscription.ErrMoved // the checkpoint table was dropped
	} else if err != nil {
		return r, err
	}
	s.rowSecurity = len(results[len(results)-3].Rows) > 0
	rows, now := results[len(results)-2].Rows, results[len(results)-1].Rows
	if len(rows) != 1 {
		return r, subscription.ErrMoved
	}
	r.Current = tableID(now[0][0])
	if !d.plan.Custom() { // custom statements have no single target table
		r.Stored = tableID(rows[0][3])
	}
	r.Paused, r.Saved = string(rows[0][2]) == "t", string(rows[0][4]) == "t"
	if r.Counter, err = strconv.ParseUint(string(rows[0][0]), 10, 64); err == nil && len(rows[0][1]) > 0 {
		r.Cursor, err = hex.AppendDecode(nil, rows[0][1])
	}
	return r, err
}

func tableID(oid []byte) sqlsink.TableID {
	return sqlsink.TableID{Exists: len(oid) > 0, Mark: string(oid)}
}

// SaveCheckpoint queues the statement that writes the checkpoint at the end of a batch. If the table has been replaced
// since the row was locked, the counter becomes NULL and the transaction fails. Once the batch's statements have run,
// their locks prevent a replacement.
func (d *dialect) SaveCheckpoint(_ context.Context, s *session, lane subscription.Lane, locked *sqlsink.Checkpoint,
	next []byte) error {
	s.queue(query{
		sql: "update " + d.qualified(internalTables[0].name) + ` set counter = case when to_regclass($5)::oid::text is not distinct from nullif($6, '') then counter + 1 end,
			cursor = $4, table_name = $5, table_oid = nullif($6, '')::oid` + whereLane,
		params: append(laneParams(lane), raw(next), text(d.target()), text(locked.Current.Mark)),
	})
	return nil
}

// replaced reports whether err shows that SaveCheckpoint found a replaced table.
func replaced(err error) bool {
	var dbErr *pgconn.PgError
	return errors.As(err, &dbErr) && dbErr.Code == "23502" && dbErr.TableName == internalTables[0].name
}

// ResetCheckpoint queues the statement that moves the checkpoint to the start.
func (d *dialect) ResetCheckpoint(_ context.Context, s *session, lane subscription.Lane) error {
	const reset = " set counter = counter + 1, cursor = '', table_name = null, table_oid = null"
	s.queue(query{sql: "update " + d.qualified(internalTables[0].name) + reset + whereLane, params: laneParams(lane)})
	return nil
}

// PauseCheckpoint queues a transaction that sets or clears the pause flag.
func (d *dialect) PauseCheckpoint(ctx context.Context, s *session, lane subscription.Lane, paused bool) error {
	if err := d.createInternalTables(ctx, s); err != nil {
		return err
	}
	change := fmt.Sprintf("update %s set counter = counter + 1, paused = %t%s and (paused or %[2]t)",
		d.qualified(internalTables[0].name), paused, whereLane)
	s.queue(append(begin(), d.ensure(lane), query{sql: change, params: laneParams(lane)})...)
	return nil
}

// ListCheckpoints returns the cursors of all subscriptions for a shard.
func (d *dialect) ListCheckpoints(ctx context.Context, s *session, shard uint32) (map[subscription.Lane][]byte, error) {
	results, err := s.run(ctx, query{params: []param{number(shard)},
		sql: "select subscription, lane, encode(cursor, 'hex') from " + d.qualified(internalTables[0].name) + " where shard = $1"})
	if err != nil {
		return nil, err
	}
	all := map[subscription.Lane][]byte{}
	for _, row := range results[0].Rows {
		lane := subscription.Lane{Subscription: string(row[0]), Shard: shard}
		if lane.Number, err = strconv.Atoi(string(row[1])); err != nil {
			return nil, err
		}
		if all[lane], err = hex.AppendDecode(nil, row[2]); err != nil {
			return nil, err
		}
	}
	return all, nil
}
