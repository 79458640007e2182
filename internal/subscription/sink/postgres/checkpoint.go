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

// InternalDDL returns the statements that create the missing internal tables.
func (d *Dialect) InternalDDL(have *pgconn.Result) (all []Query) {
	for i, t := range internalTables {
		if have.Rows[0][i] == nil && (i == 0 || d.Plan.Version != "") {
			all = append(all, Query{SQL: fmt.Sprintf("create table if not exists %s (%s)", d.qualified(t.name), t.columns)})
		}
	}
	return all
}

// InternalTablesQuery returns the query whose result InternalDDL takes.
func (d *Dialect) InternalTablesQuery() Query {
	return Query{SQL: "select to_regclass($1), to_regclass($2)", Params: []Param{Text(d.qualified(internalTables[0].name)), Text(d.qualified(internalTables[1].name))}}
}

// createInternalTables creates the internal tables. It checks for them first, because an unprivileged user may not run
// even CREATE TABLE IF NOT EXISTS.
func (d *Dialect) createInternalTables(ctx context.Context, s *Session) error {
	results, err := s.Run(ctx, d.InternalTablesQuery())
	if err != nil || len(d.InternalDDL(results[0])) == 0 {
		return err
	}
	lockQuery := Query{SQL: "select pg_advisory_xact_lock(hashtextextended('gesta', 0))"}
	if results, err = s.Run(ctx, append(Begin(), lockQuery, d.InternalTablesQuery())...); err != nil {
		return err
	}
	_, err = s.Run(ctx, append(d.InternalDDL(results[len(results)-1]), Query{SQL: "commit"})...)
	return d.AddGrantHint(err)
}

func laneParams(lane subscription.Lane) []Param {
	return []Param{Text(lane.Subscription), number(lane.Shard), number(lane.Number)}
}

const whereLane = " where subscription = $1 and shard = $2 and lane = $3"

// ensure returns a statement that creates the lane's row if it is missing.
func (d *Dialect) ensure(lane subscription.Lane) Query {
	return Query{SQL: "insert into " + d.qualified(internalTables[0].name) + " (subscription, shard, lane) values ($1, $2, $3) on conflict do nothing", Params: laneParams(lane)}
}

// LoadCheckpoint creates the internal tables and the lane's row if they are missing, and waits for the row's lock.
func (d *Dialect) LoadCheckpoint(ctx context.Context, s *Session, lane subscription.Lane) (*sqlsink.Checkpoint, error) {
	if err := d.createInternalTables(ctx, s); err != nil {
		return nil, err
	}
	if _, err := s.Run(ctx, d.ensure(lane)); err != nil {
		return nil, err
	}
	return d.lock(ctx, s, lane, true)
}

// LockCheckpoint begins a transaction and locks the lane's row. It does not wait for another transaction's lock,
// because connections are scarce and the lock holder may need another one to finish.
func (d *Dialect) LockCheckpoint(ctx context.Context, s *Session, lane subscription.Lane,
	concurrently func()) (*sqlsink.Checkpoint, error) {
	return sqlsink.LockConcurrently(func() (*sqlsink.Checkpoint, error) { return d.lock(ctx, s, lane, false) }, concurrently)
}

// lock begins a transaction and locks the lane's row. It returns ErrCheckpointConflict if there is no row. It waits for
// another transaction's lock only if wait is set.
func (d *Dialect) lock(ctx context.Context, s *Session, lane subscription.Lane, wait bool) (*sqlsink.Checkpoint, error) {
	forUpdate := " for update nowait"
	if wait {
		forUpdate = " for update"
	}
	results, err := s.Run(ctx, append(Begin(), RowSecurityActive(d.accesses()),
		Query{SQL: "select counter, encode(cursor, 'hex'), paused, table_oid::text, table_name is not null from " + d.qualified(internalTables[0].name) + whereLane + forUpdate, Params: laneParams(lane)},
		// a separate query, so that it runs after the lock is granted
		Query{SQL: "select to_regclass($1)::oid::text", Params: []Param{Text(d.target())}},
	)...)
	r := &sqlsink.Checkpoint{}
	var dbErr *pgconn.PgError
	if errors.As(err, &dbErr) && dbErr.Code == "42P01" {
		return r, subscription.ErrCheckpointConflict // the checkpoint table was dropped
	} else if err != nil {
		return r, err
	}
	s.rowSecurity = len(results[len(results)-3].Rows) > 0
	rows, now := results[len(results)-2].Rows, results[len(results)-1].Rows
	if len(rows) != 1 {
		return r, subscription.ErrCheckpointConflict
	}
	r.Current = TableID(now[0][0])
	if !d.Plan.Custom() { // custom statements have no single target table
		r.Stored = TableID(rows[0][3])
	}
	r.Paused, r.Saved = string(rows[0][2]) == "t", string(rows[0][4]) == "t"
	if r.Counter, err = strconv.ParseUint(string(rows[0][0]), 10, 64); err == nil && len(rows[0][1]) > 0 {
		r.Cursor, err = hex.AppendDecode(nil, rows[0][1])
	}
	return r, err
}

// TableID identifies a table by its OID, which is empty if the table does not exist.
func TableID(oid []byte) sqlsink.TableID {
	return sqlsink.TableID{Exists: len(oid) > 0, Mark: string(oid)}
}

// SaveCheckpoint queues the statement that writes the checkpoint at the end of a batch. If the table has been replaced
// since the row was locked, the counter becomes NULL and the transaction fails. Once the batch's statements have run,
// their locks prevent a replacement.
func (d *Dialect) SaveCheckpoint(_ context.Context, s *Session, lane subscription.Lane, locked *sqlsink.Checkpoint,
	next []byte) error {
	s.Queue(Query{
		SQL: "update " + d.qualified(internalTables[0].name) + ` set counter = case when to_regclass($5)::oid::text is not distinct from nullif($6, '') then counter + 1 end,
			cursor = $4, table_name = $5, table_oid = nullif($6, '')::oid` + whereLane,
		Params: append(laneParams(lane), raw(next), Text(d.target()), Text(locked.Current.Mark)),
	})
	return nil
}

// replaced reports whether err shows that SaveCheckpoint found a replaced table.
func replaced(err error) bool {
	var dbErr *pgconn.PgError
	return errors.As(err, &dbErr) && dbErr.Code == "23502" && dbErr.TableName == internalTables[0].name
}

// ResetCheckpoint queues the statement that moves the checkpoint to the start.
func (d *Dialect) ResetCheckpoint(_ context.Context, s *Session, lane subscription.Lane) error {
	const reset = " set counter = counter + 1, cursor = '', table_name = null, table_oid = null"
	s.Queue(Query{SQL: "update " + d.qualified(internalTables[0].name) + reset + whereLane, Params: laneParams(lane)})
	return nil
}

// PauseCheckpoint queues a transaction that sets or clears the pause flag.
func (d *Dialect) PauseCheckpoint(ctx context.Context, s *Session, lane subscription.Lane, paused bool) error {
	if err := d.createInternalTables(ctx, s); err != nil {
		return err
	}
	change := fmt.Sprintf("update %s set counter = counter + 1, paused = %t%s and (paused or %[2]t)",
		d.qualified(internalTables[0].name), paused, whereLane)
	s.Queue(append(Begin(), d.ensure(lane), Query{SQL: change, Params: laneParams(lane)})...)
	return nil
}

// ListCheckpoints returns the cursors of all subscriptions for a shard.
func (d *Dialect) ListCheckpoints(ctx context.Context, s *Session, shard uint32) (map[subscription.Lane][]byte, error) {
	results, err := s.Run(ctx, Query{Params: []Param{number(shard)},
		SQL: "select subscription, lane, encode(cursor, 'hex') from " + d.qualified(internalTables[0].name) + " where shard = $1"})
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
