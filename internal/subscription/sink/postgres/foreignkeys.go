package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/connector/sqltable/pgtable"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

var _ sqlsink.ForeignKeyEnforcer[*Session] = (*Dialect)(nil)

// ForeignKeys returns the foreign keys of all schemas.
func (d *Dialect) ForeignKeys(ctx context.Context, s *Session) (target string, all []sqlsink.ForeignKey, _ error) {
	results, err := s.send(ctx, nil, Query{SQL: "select to_regclass($1)::text", Params: []pgtable.Param{pgtable.Text(d.target())}}, Query{SQL: `
		select conname, conrelid::regclass::text, confrelid::regclass::text, confdeltype not in ('a', 'r'),
			(select bool_and(attnotnull) from pg_attribute where attrelid = conrelid and attnum = any(conkey)),
			confupdtype not in ('a', 'r') and not (select indisprimary from pg_index where indexrelid = conindid)
		from pg_constraint where contype = 'f' and conparentid = 0 order by 2, 1`})
	if err != nil {
		return "", nil, err
	}
	for _, row := range results[1].Rows {
		all = append(all, sqlsink.ForeignKey{Name: string(row[0]), Table: string(row[1]), References: string(row[2]),
			ActsOnDelete: string(row[3]) == "t", Required: string(row[4]) == "t", ActsOnUpdate: string(row[5]) == "t"})
	}
	return string(results[0].Rows[0][0]), all, nil
}

// ViolatedForeignKey returns the constraint of a foreign_key_violation or restrict_violation.
func (*Dialect) ViolatedForeignKey(err error) string {
	var dbErr *pgconn.PgError
	if errors.As(err, &dbErr) && (dbErr.Code == "23503" || dbErr.Code == "23001") {
		return dbErr.ConstraintName
	}
	return ""
}

// SuspendForeignKeys sets session_replication_role, unless that would change which of the user's triggers and rules
// fire. Deferrable unique and exclusion constraints are implemented as triggers, so they count too.
func (d *Dialect) SuspendForeignKeys(ctx context.Context, s *Session) error {
	result, err := s.Flush(ctx, Query{Params: []pgtable.Param{pgtable.Text(d.target())}, SQL: `
		select set_config('session_replication_role', 'replica', true)
		from (select $1::regclass::oid || array(select relid::oid from pg_partition_tree($1::regclass)) oids) t
		where not exists (select from pg_trigger where tgrelid = any(oids) and tgenabled in ('O', 'R')
				and not exists (select from pg_constraint c where c.oid = tgconstraint and c.contype = 'f'))
			and not exists (select from pg_rewrite where ev_class = any(oids) and ev_enabled in ('O', 'R'))`})
	switch {
	case hasCode(err, "42501"):
		return sqlsink.CannotSuspendError(fmt.Sprintf("it lacks the privilege; as a superuser of PostgreSQL 15 or later, run: "+
			"GRANT SET ON PARAMETER session_replication_role TO %s", pgtable.Quote(d.pool.user)))
	case err == nil && len(result.Rows) == 0:
		return sqlsink.CannotSuspendError("that would also suspend the triggers, rules or deferrable constraints of " + d.target() +
			"; make the constraints NOT DEFERRABLE, and disable the others or set them to ENABLE ALWAYS")
	}
	return err
}
