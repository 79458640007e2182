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
func (l *TxSink) internalDDL(have *pgconn.Result) (all []query) {
	for i, t := range internalTables {
		if have.Rows[0][i] == nil && (i == 0 || l.plan.Version != "") {
			all = append(all, query{sql: fmt.Sprintf("create table if not exists %s (%s)", l.qualified(t.name), t.columns)})
		}
	}
	return all
}

func (l *TxSink) internalTablesQuery() query {
	return query{sql: "select to_regclass($1), to_regclass($2)", params: []param{text(l.qualified(internalTables[0].name)), text(l.qualified(internalTables[1].name))}}
}

// createInternalTables creates the internal tables. It checks for them first, because an unprivileged user may not run
// even CREATE TABLE IF NOT EXISTS.
func (l *TxSink) createInternalTables(ctx context.Context, s session) error {
	results, err := s.run(ctx, l.internalTablesQuery())
	if err != nil || len(l.internalDDL(results[0])) == 0 {
		return err
	}
	turn := query{sql: "select pg_advisory_xact_lock(hashtextextended('gesta', 0))"}
	if results, err = s.run(ctx, append(begin(), turn, l.internalTablesQuery())...); err != nil {
		return err
	}
	_, err = s.run(ctx, append(l.internalDDL(results[len(results)-1]), query{sql: "commit"})...)
	return l.addGrantHint(err)
}

// lockedRow is a lane's checkpoint row, locked by the current transaction.
type lockedRow struct {
	subscription.Row
	// table and oid identify the table that the checkpoint belongs to. currentOID is the OID of the table that now has
	// the configured name. Empty means none.
	table, oid, currentOID string
}

// lost reports whether the checkpoint's table has been dropped or replaced.
func (r *lockedRow) lost() bool { return r.oid != "" && r.oid != r.currentOID }

func laneParams(lane subscription.Lane) []param {
	return []param{text(lane.Subscription), number(lane.Shard), number(lane.Number)}
}

const whereLane = " where subscription = $1 and shard = $2 and lane = $3"

// ensure returns a statement that creates the lane's row if it is missing.
func (l *TxSink) ensure(lane subscription.Lane) query {
	return query{sql: "insert into " + l.qualified(internalTables[0].name) + " (subscription, shard, lane) values ($1, $2, $3) on conflict do nothing", params: laneParams(lane)}
}

// lock begins a transaction and locks the lane's row. It returns ErrMoved if there is no row. It waits for another
// transaction's lock only if wait is set, because connections are scarce and the lock holder may need another one to
// finish.
func (l *TxSink) lock(ctx context.Context, s session, lane subscription.Lane, wait bool) (*lockedRow, error) {
	forUpdate := " for update nowait"
	if wait {
		forUpdate = " for update"
	}
	results, err := s.run(ctx, append(begin(),
		query{sql: "select counter, encode(cursor, 'hex'), paused, table_name, table_oid::text from " + l.qualified(internalTables[0].name) + whereLane + forUpdate, params: laneParams(lane)},
		// a separate query, so that it runs after the lock is granted
		query{sql: "select to_regclass($1)::oid::text", params: []param{text(l.target())}},
	)...)
	r := &lockedRow{}
	var dbErr *pgconn.PgError
	if errors.As(err, &dbErr) && dbErr.Code == "42P01" {
		return r, subscription.ErrMoved // the checkpoint table was dropped
	} else if err != nil {
		return r, err
	}
	rows, now := results[len(results)-2].Rows, results[len(results)-1].Rows
	if len(rows) != 1 {
		return r, subscription.ErrMoved
	}
	r.table, r.oid, r.currentOID = string(rows[0][3]), string(rows[0][4]), string(now[0][0])
	if l.plan.Custom() {
		r.oid = "" // custom statements have no single target table
	}
	r.Paused = string(rows[0][2]) == "t"
	if r.Counter, err = strconv.ParseUint(string(rows[0][0]), 10, 64); err == nil && len(rows[0][1]) > 0 {
		r.Cursor, err = hex.AppendDecode(nil, rows[0][1])
	}
	return r, err
}

// moved returns ErrMoved if the row differs from the worker's copy or does not permit a batch.
func (r *lockedRow) moved(known subscription.Row, batch bool) error {
	if r.Counter != known.Counter || r.Paused && batch || r.lost() && !known.Lost {
		return subscription.ErrMoved
	}
	return nil
}

// updateCheckpoint returns the statement that writes the checkpoint at the end of a batch. If the table has been
// replaced since the row was locked, the counter becomes NULL and the transaction fails. Once the batch's statements
// have run, their locks prevent a replacement.
func (l *TxSink) updateCheckpoint(lane subscription.Lane, next []byte, table string) query {
	return query{
		sql: "update " + l.qualified(internalTables[0].name) + ` set counter = case when to_regclass($5)::oid::text is not distinct from nullif($6, '') then counter + 1 end,
			cursor = $4, table_name = $5, table_oid = nullif($6, '')::oid` + whereLane,
		params: append(laneParams(lane), raw(next), text(l.target()), text(table)),
	}
}

// replaced reports whether err shows that updateCheckpoint found a replaced table.
func replaced(err error) bool {
	var dbErr *pgconn.PgError
	return errors.As(err, &dbErr) && dbErr.Code == "23502" && dbErr.TableName == internalTables[0].name
}

// handleLostTable applies on_loss to a checkpoint whose table has been dropped or replaced.
func (l *TxSink) handleLostTable(ctx context.Context, s session, lane subscription.Lane, r *lockedRow) error {
	if l.to.OnLoss == "refill" {
		r.Counter, r.Cursor = r.Counter+1, nil
		_, err := s.run(ctx, query{params: laneParams(lane),
			sql: "update " + l.qualified(internalTables[0].name) + " set counter = counter + 1, cursor = '', table_name = null, table_oid = null" + whereLane})
		return err
	}
	return sqlsink.Lost(l.plan.Table, l.target(), r.currentOID == "")
}

// Pause sets or clears the row's pause flag. Resuming a row that is not paused leaves it unchanged.
func (l *TxSink) Pause(ctx context.Context, lane subscription.Lane, paused bool) error {
	s, err := l.session(ctx)
	if err != nil {
		return l.failure(err)
	}
	defer s.release()
	if err := l.createInternalTables(ctx, s); err != nil {
		return l.failure(err)
	}
	change := query{params: laneParams(lane), sql: fmt.Sprintf("update %s set counter = counter + 1, paused = %t%s and (paused or %[2]t)", l.qualified(internalTables[0].name), paused, whereLane)}
	_, err = s.run(ctx, append(begin(), l.ensure(lane), change, query{sql: "commit"})...)
	return l.failure(err)
}
