package postgres

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// Shadow redirects the target to a shadow table in the same schema.
func (d *Dialect) Shadow(name string) {
	if schema, _ := sqlsink.SplitName(d.Plan.Table); schema != "" {
		name = schema + "." + name
	}
	d.live, d.Plan = d.target(), d.Plan.WithTable(name)
}

// copyTable returns the statements that create the shadow table. It gains new columns in the same way as the live
// table.
func (d *Dialect) copyTable() []Query {
	mark := fmt.Sprintf("comment on table %s is %s", d.target(), Literal(managedComment))
	markIfManaged := fmt.Sprintf("begin if obj_description(%s::regclass, 'pg_class') like 'Made by Gesta%%' then execute %s; end if; end",
		Literal(d.live), Literal(mark))
	return []Query{
		{SQL: fmt.Sprintf("create table %s (like %s including all)", d.target(), d.live)},
		{SQL: "do " + Literal(markIfManaged)},
	}
}

// Inspect begins a transaction and describes the live table.
func (d *Dialect) Inspect(ctx context.Context, s *Session) (*sqlsink.Relation, error) {
	results, err := s.Run(ctx, append(Begin(), Query{Params: []Param{Text(d.target())}, SQL: `
select c.relkind in ('r', 'p'),
	(select string_agg(quote_ident(tgname), ', ' order by tgname) from pg_trigger where tgrelid = c.oid and not tgisinternal),
	(select string_agg(distinct conrelid::regclass::text, ', ') from pg_constraint
		where confrelid = c.oid and conrelid <> c.oid and contype = 'f')
from pg_class c where c.oid = to_regclass($1)`})...)
	if err != nil || len(results[len(results)-1].Rows) == 0 {
		return nil, err
	}
	row := results[len(results)-1].Rows[0]
	return &sqlsink.Relation{BaseTable: string(row[0]) == "t", Triggers: string(row[1]), ReferencedBy: string(row[2])}, nil
}

// TryShadow creates a shadow table in the transaction of Inspect, which is never committed.
func (d *Dialect) TryShadow(ctx context.Context, s *Session, name string) error {
	trial := Dialect{pool: d.pool, Plan: d.Plan}
	trial.Shadow(name)
	_, err := s.Run(ctx, trial.copyTable()...)
	return d.AddGrantHint(err)
}

// BlockLive begins a transaction and locks the live checkpoints.
func (d *Dialect) BlockLive(ctx context.Context, s *Session, r *subscription.Replacement) (blocked bool, err error) {
	results, err := s.Run(ctx, append(Begin(),
		Query{SQL: "select pg_try_advisory_xact_lock(hashtextextended($1, 0))", Params: []Param{Text("gesta rebuild " + d.live)}})...)
	if err != nil || string(results[len(results)-1].Rows[0][0]) != "t" {
		return false, err
	}
	lock := "select from " + d.qualified(internalTables[0].name) + " where subscription = $1 order by shard, lane for update"
	_, err = s.Run(ctx, Query{SQL: lock, Params: []Param{Text(r.Live)}})
	return err == nil, err
}

// Switch copies the shadow table's rows and checkpoints, drops it and commits.
func (d *Dialect) Switch(ctx context.Context, s *Session, r *subscription.Replacement) (done bool, err error) {
	if err := d.CheckRowSecurity(ctx, s, d.accesses()); err != nil {
		return false, err
	}
	if d.Plan.Custom() {
		s.Queue(d.transferCheckpoints(r, "")...)
		return true, s.Commit(ctx)
	}
	results, err := s.Run(ctx, describeTable(d.live, d.live), d.describe())
	if err != nil {
		return false, err
	}
	live, rebuilt := parseTable(results[0]), parseTable(results[1])
	keys, others, _ := d.columnsToCopy(live, rebuilt)
	for _, c := range others {
		if !c.identity {
			continue
		}
		if err := checkIdentity(ctx, s, d.live, keys, c, d.target()+" as n", nil); err != nil {
			return false, err
		}
	}
	s.Queue(d.switchOver(live, rebuilt, r)...)
	return true, s.Commit(ctx)
}

// DropShadow drops the shadow table if it exists.
func (d *Dialect) DropShadow(ctx context.Context, s *Session) error {
	s.Rollback()
	_, err := s.Run(ctx, append(Begin(), Query{SQL: "drop table if exists " + d.target()}, Query{SQL: "commit"})...)
	return err
}

// Progress reads the checkpoints of the live subscription and the rebuild.
func (d *Dialect) Progress(ctx context.Context, s *Session, r *subscription.Replacement,
	lock bool) (*sqlsink.Progress, error) {
	how := ""
	if lock {
		how = " for update"
	}
	results, err := s.Run(ctx, Query{Params: []Param{Text(r.Live), Text(r.Rebuilt), number(r.Lanes)},
		SQL: "select subscription, shard, lane, encode(cursor, 'hex'), table_name from " + d.qualified(internalTables[0].name) +
			" where subscription in ($1, $2) and lane < $3 order by subscription, shard, lane" + how})
	if err != nil {
		return nil, err
	}
	p := &sqlsink.Progress{Replacement: *r, Table: d.live}
	for _, row := range results[0].Rows {
		at, err := hex.AppendDecode(nil, row[3])
		if err != nil {
			return nil, err
		}
		p.Add(string(row[0]), string(row[1])+"/"+string(row[2]), at, string(row[4]))
	}
	return p, nil
}

// switchOver returns the statements that make the live table equal to the shadow table, transfer the checkpoints and
// drop the shadow table.
func (d *Dialect) switchOver(live, rebuilt *table, r *subscription.Replacement) []Query {
	keys, others, added := d.columnsToCopy(live, rebuilt)
	var all []Query
	for _, c := range added {
		all = append(all, Query{SQL: fmt.Sprintf("alter table %s add column %s %s", d.live, Quote(c.name), c.declaredType)})
	}
	all = append(all, merge(d.live, d.target(), keys, others)...)
	if deleted := d.qualified(internalTables[1].name); d.Plan.Version != "" {
		oids := []Param{Text(live.oid), Text(rebuilt.oid)}
		all = append(all, Query{SQL: "delete from " + deleted + " where table_oid = $1::oid", Params: oids[:1]},
			Query{SQL: "update " + deleted + " set table_oid = $1::oid where table_oid = $2::oid", Params: oids})
	}
	return append(all, d.transferCheckpoints(r, live.oid)...)
}

// transferCheckpoints returns the statements that end a switch. oid is that of the live table, or "" if there is none.
func (d *Dialect) transferCheckpoints(r *subscription.Replacement, oid string) (all []Query) {
	all = append(all, Query{Params: []Param{Text(r.Live), Text(r.Rebuilt), Text(d.live), Text(oid)}, SQL: fmt.Sprintf(
		`insert into %s as c (subscription, shard, lane, counter, cursor, table_name, table_oid)
		select $1, shard, lane, 1, cursor, $3, nullif($4, '')::oid from %[1]s where subscription = $2 and cursor <> ''
		on conflict (subscription, shard, lane) do update
		set counter = c.counter + 1, cursor = excluded.cursor, table_name = excluded.table_name, table_oid = excluded.table_oid`,
		d.qualified(internalTables[0].name))})
	return append(all, d.dropShadow(r.Rebuilt, d.live)...)
}

// columnsToCopy returns the columns to copy from the shadow table. added lists those that must first be added to a
// managed live table.
func (d *Dialect) columnsToCopy(live, rebuilt *table) (keys, others, added []*column) {
	for i := range rebuilt.columns {
		c := &rebuilt.columns[i]
		named := func(of sqlsink.Column) bool { return of.Name == c.name }
		switch {
		case slices.ContainsFunc(d.Plan.Keys, named):
			keys = append(keys, c)
		case c.generated || !d.Plan.DynamicColumns && !slices.ContainsFunc(d.Plan.Columns, named):
		case live.find(c.name) != nil:
			others = append(others, live.find(c.name))
		case live.managed:
			others, added = append(others, c), append(added, c)
		}
	}
	return keys, others, added
}

// merge returns statements that make the rows of into equal to those of from. They compare text, because json has no
// equality operator.
func merge(into, from string, keys, others []*column) (all []Query) {
	same := joinColumns(keys, "t.? = n.?", " and ")
	all = append(all, Query{SQL: fmt.Sprintf("delete from %s as t where not exists (select from %s as n where %s)", into, from, same)})
	if set := updatable(others); len(set) > 0 {
		all = append(all, Query{SQL: fmt.Sprintf("update %s as t set %s from %s as n where %s and row(%s) is distinct from row(%s)",
			into, joinColumns(set, "? = n.?", ", "), from, same, joinColumns(set, "t.?::text", ", "), joinColumns(set, "n.?::text", ", "))})
	}
	columns := slices.Concat(keys, others)
	return append(all, Query{SQL: fmt.Sprintf(`insert into %s (%s) overriding system value
		select %s from %s as n where not exists (select from %s as t where %s)`,
		into, joinColumns(columns, "?", ", "), joinColumns(columns, "n.?", ", "), from, into, same)})
}

// Abandon drops the shadow table.
func (d *Dialect) Abandon(ctx context.Context, s *Session, subscription string) error {
	s.Queue(append(Begin(), d.dropShadow(subscription, "")...)...)
	return s.Commit(ctx)
}

// dropShadow returns statements that drop the shadow table and pause its checkpoints, so that a late worker cannot
// recreate it. The rows record which table received the data.
func (d *Dialect) dropShadow(subscription, into string) []Query {
	return []Query{
		{Params: []Param{Text(subscription), Text(into)}, SQL: "update " + d.qualified(internalTables[0].name) +
			" set counter = counter + 1, paused = true, cursor = '', table_name = $2, table_oid = null where subscription = $1"},
		{SQL: "drop table if exists " + d.target()},
	}
}
