package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/connector/sqltable/pgtable"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// internalTables lists the tables that this package maintains. A dump stores a regclass as a name, so that deleted rows
// belong to the same table after a restore.
var internalTables = []struct{ name, columns string }{
	{"gesta_cursors", `subscription text not null, shard bigint not null, lane bigint not null, counter bigint not null default 0,
		cursor bytea not null default '', paused boolean not null default false, table_name text, table_oid oid, primary key (subscription, shard, lane)`},
	{"gesta_deleted", `table_oid regclass not null, key text not null, version numeric not null, primary key (table_oid, key)`},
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
	return Query{SQL: `select to_regclass($1), to_regclass($2), (select 1 from pg_attribute join pg_class c on c.oid = attrelid
		where c.oid = to_regclass($2) and attname = 'table_oid' and atttypid = 'oid'::regtype and pg_has_role(relowner, 'usage'))`,
		Params: []pgtable.Param{pgtable.Text(d.qualified(internalTables[0].name)), pgtable.Text(d.qualified(internalTables[1].name))}}
}

// convertDeleted converts the gesta_deleted of an older release. Every release can use either type, so it gives up on any
// error, and soon if the table is in use: all writers queue behind its lock request.
const convertDeleted = "begin set local lock_timeout = '100ms'; alter table %s alter table_oid type regclass; exception when others then null; end"

// createInternalTables creates the internal tables. It checks for them first, because an unprivileged user may not run
// even CREATE TABLE IF NOT EXISTS.
func (d *Dialect) createInternalTables(ctx context.Context, s *Session) error {
	results, err := s.Run(ctx, d.InternalTablesQuery())
	if err == nil && d.Plan.Version != "" && results[0].Rows[0][2] != nil {
		_, err = s.Run(ctx, Query{SQL: "do " + pgtable.Literal(fmt.Sprintf(convertDeleted, d.qualified(internalTables[1].name)))})
	}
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

// LoadCheckpoint creates the internal tables and the lane's row if they are missing, and waits for the row's lock.
func (d *Dialect) LoadCheckpoint(ctx context.Context, s *Session, lane subscription.Lane) (*sqlsink.Checkpoint, error) {
	if err := d.createInternalTables(ctx, s); err != nil {
		return nil, err
	}
	if _, err := s.Run(ctx, Query{SQL: d.EnsureLanes(lane)}); err != nil {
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
	accesses := d.accesses.Load()
	results, err := s.send(ctx, Begin(), RowSecurityActive(*cmp.Or(accesses, new([]Access))),
		Query{SQL: d.SelectLanes() + d.WhereLane(lane) + forUpdate},
		// a separate query, so that it runs after the lock is granted
		Query{SQL: "select to_regclass($1)::oid::text", Params: []pgtable.Param{pgtable.Text(d.target())}})
	if hasCode(err, "42P01") {
		return nil, subscription.ErrCheckpointConflict // the checkpoint table was dropped
	} else if err != nil {
		return nil, err
	}
	s.rowSecurity = accesses == nil || len(results[0].Rows) > 0
	r, err := sqlsink.ParseCheckpoint(stringsOf(results[1]))
	if err != nil {
		return nil, err
	}
	if r.Current = TableID(results[2].Rows[0][0]); d.Plan.Custom() { // custom statements have no single target table
		r.Stored = sqlsink.TableID{}
	}
	return r, nil
}

// TableID identifies a table by its OID, which is empty if the table does not exist.
func TableID(oid []byte) sqlsink.TableID {
	return sqlsink.TableID{Exists: len(oid) > 0, Mark: string(oid)}
}

// SaveCheckpoint queues the statement that writes the checkpoint at the end of a batch. It fails the transaction if the
// table has been replaced since the row was locked.
func (d *Dialect) SaveCheckpoint(ctx context.Context, s *Session, lane subscription.Lane, locked *sqlsink.Checkpoint,
	next []byte) error {
	unreplaced := fmt.Sprintf("coalesce(to_regclass(%s)::oid::text, '') = %s", pgtable.Literal(d.target()), pgtable.Literal(locked.Current.Mark))
	return d.Save(ctx, s, lane, locked, next, d.target(), unreplaced)
}

// replaced reports whether err shows that SaveCheckpoint found a replaced or altered table.
func replaced(err error) bool {
	var dbErr *pgconn.PgError
	return errors.As(err, &dbErr) && dbErr.Code == "23502" && dbErr.TableName == internalTables[0].name
}
