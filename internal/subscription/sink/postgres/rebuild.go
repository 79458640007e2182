package postgres

import (
	"context"
	"fmt"

	"github.com/gesta-db/gesta/internal/connector/sqltable/pgtable"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// CopyTable creates a shadow table with the live table's keys, defaults and constraints.
func (d *Dialect) CopyTable(ctx context.Context, s *Session, live string, shadow *sqlsink.Table) error {
	mark := fmt.Sprintf("comment on table %s is %s", shadow.Quoted, pgtable.Literal(managedComment))
	markIfManaged := fmt.Sprintf("begin if obj_description(%s::regclass, 'pg_class') like 'Made by Gesta%%' then execute %s; end if; end",
		pgtable.Literal(d.Quote(live)), pgtable.Literal(mark))
	return d.runDDL(ctx, s, fmt.Sprintf("create table %s (like %s including all)", shadow.Quoted, d.Quote(live)), "do "+pgtable.Literal(markIfManaged))
}

// RelationQuery describes a live table. An identity column is an obstacle, because the shadow table would have a
// sequence of its own.
func (d *Dialect) RelationQuery(table string) string {
	return `select c.relkind in ('r', 'p'),
	(select string_agg(quote_ident(tgname), ', ' order by tgname) from pg_trigger where tgrelid = c.oid and not tgisinternal),
	(select string_agg(distinct conrelid::regclass::text, ', ') from pg_constraint where confrelid = c.oid and conrelid <> c.oid and contype = 'f'),
	(select 'has the identity column ' || attname from pg_attribute where attrelid = c.oid and attidentity <> '' and not attisdropped limit 1)
from pg_class c where c.oid = to_regclass(` + pgtable.Literal(d.Quote(table)) + ")"
}

// BlockLive begins a transaction and locks the live checkpoints.
func (d *Dialect) BlockLive(ctx context.Context, s *Session, r *subscription.Replacement) (blocked bool, err error) {
	s.Queue(Begin()...)
	rows, err := s.Select(ctx, "select pg_try_advisory_xact_lock(hashtextextended("+pgtable.Literal("gesta rebuild "+d.Quote(d.Plan.Live))+", 0))")
	if err != nil || rows[0][0] != "t" {
		return false, err
	}
	_, err = s.Select(ctx, d.SelectLanes()+" where subscription = "+pgtable.Literal(r.Live)+" order by shard, lane for update")
	return err == nil, err
}

// BeforeMerge fails if row-level security could hide a live row, or if the merge would change an identity column.
func (d *Dialect) BeforeMerge(ctx context.Context, s *Session, m *sqlsink.Merge) error {
	if err := d.CheckRowSecurity(ctx, s, []Access{{m.Live.Quoted, UpdatesAndDeletes}}); err != nil {
		return err
	}
	return checkIdentities(ctx, s, m.Live, m.Keys, m.Others, func() (string, []pgtable.Param) { return m.Shadow.Quoted + " as n", nil })
}
