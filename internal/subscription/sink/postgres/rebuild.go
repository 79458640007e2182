package postgres

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// A rebuild copies the shadow table's rows into the live table instead of renaming it. This preserves the live table's
// grants, views, foreign keys, triggers, publications and any columns that other writers fill. Only rows that differ
// are written.

var _ subscription.Rebuilder = (*TxSink)(nil)

// Shadow redirects the sink to a shadow table, which is created like the live table.
func (l *TxSink) Shadow(name string) {
	other := *l.plan
	if schema, _ := splitName(l.plan.Table); schema != "" {
		name = schema + "." + name
	}
	other.Table = name
	l.live, l.plan = l.target(), &other
}

// copyTable returns the statements that create the shadow table. It gains new columns in the same way as the live
// table.
func (l *TxSink) copyTable() []query {
	text := func(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }
	mark := fmt.Sprintf("comment on table %s is %s", l.target(), text(managedComment))
	markIfOurs := fmt.Sprintf("begin if obj_description(%s::regclass, 'pg_class') like 'Made by Gesta%%' then execute %s; end if; end",
		text(l.live), text(mark))
	return []query{
		{sql: fmt.Sprintf("create table %s (like %s including all)", l.target(), l.live)},
		{sql: "do " + text(markIfOurs)},
	}
}

// Rebuildable checks that a rebuild is possible by creating a shadow table and rolling back.
func (l *TxSink) Rebuildable(ctx context.Context) (notes []string, err error) {
	s, err := l.session(ctx)
	if err != nil {
		return nil, l.failure(err)
	}
	defer s.release()
	results, err := s.run(ctx, append(begin(), query{params: []param{text(l.target())}, sql: `
select c.relkind in ('r', 'p'),
	(select string_agg(quote_ident(tgname), ', ' order by tgname) from pg_trigger where tgrelid = c.oid and not tgisinternal),
	(select string_agg(distinct conrelid::regclass::text, ', ') from pg_constraint
		where confrelid = c.oid and conrelid <> c.oid and contype = 'f')
from pg_class c where c.oid = to_regclass($1)`})...)
	if err != nil {
		return nil, l.failure(err)
	}
	found := results[len(results)-1].Rows
	if len(found) == 0 {
		return nil, errs.New(errs.Invalid, "table %s does not exist; restart the subscription to populate it from the start", l.target())
	}
	if string(found[0][0]) != "t" {
		return nil, errs.New(errs.Invalid, "%s is not a base table; a view or foreign table cannot be rebuilt", l.target())
	}
	if triggers := found[0][1]; triggers != nil {
		notes = append(notes, fmt.Sprintf("triggers on %s will fire for changed rows: %s", l.target(), triggers))
	}
	if others := found[0][2]; others != nil {
		notes = append(notes, fmt.Sprintf("the rebuild is blocked if it must delete a row that a foreign key references; see %s", others))
	}
	trial := TxSink{pool: l.pool, plan: l.plan, to: l.to}
	trial.Shadow("gesta_rebuild_trial")
	_, err = s.run(ctx, trial.copyTable()...)
	return notes, l.failure(l.addGrantHint(err))
}

// Replace copies the shadow table's rows to the live table, while holding locks on the live checkpoints.
func (l *TxSink) Replace(ctx context.Context, r subscription.Replacement) (done bool, err error) {
	s, err := l.session(ctx)
	if err != nil {
		return false, l.failure(err)
	}
	defer s.release()
	done, err = l.replace(ctx, s, &r)
	return done, l.failure(err)
}

func (l *TxSink) replace(ctx context.Context, s session, r *subscription.Replacement) (done bool, err error) {
	p, err := l.progress(ctx, s, r, "")
	if err != nil || p.Done {
		return err == nil, err
	}
	if behind, err := p.Behind(); err != nil || behind > subscription.MaxSwitchLag {
		return false, err
	}
	cursors := l.qualified(internalTables[0].name)
	results, err := s.run(ctx, append(begin(),
		query{sql: "select pg_try_advisory_xact_lock(hashtextextended($1, 0))", params: []param{text("gesta rebuild " + l.live)}})...)
	if err != nil || string(results[len(results)-1].Rows[0][0]) != "t" {
		return false, err // another node is performing the switch
	}
	lock := query{sql: "select from " + cursors + " where subscription = $1 order by shard, lane for update", params: []param{text(r.Live)}}
	if _, err := s.run(ctx, lock); err != nil {
		return false, err
	}
	if p, err = sqlsink.CatchUp(ctx, func() (*sqlsink.Progress, error) { return l.progress(ctx, s, r, "") }); err != nil || p.Done {
		return err == nil, err
	}
	if p, err = l.progress(ctx, s, r, " for update"); err != nil || p.Done {
		return err == nil, err
	}
	if behind, err := p.Behind(); err != nil || behind > 0 {
		return false, err // the rebuild was restarted in the meantime
	}
	results, err = s.run(ctx, describeTable(l.live), describeTable(l.target()))
	if err != nil {
		return false, err
	}
	all := l.switchOver(parseTable(results[0]), parseTable(results[1]), r)
	return true, l.finish(ctx, s, all)
}

// progress reads the checkpoints of the live subscription and the rebuild.
func (l *TxSink) progress(ctx context.Context, s session, r *subscription.Replacement, lock string) (*sqlsink.Progress, error) {
	results, err := s.run(ctx, query{params: []param{text(r.Live), text(r.Rebuilt), number(r.Lanes)},
		sql: "select subscription, shard, lane, encode(cursor, 'hex'), table_name from " + l.qualified(internalTables[0].name) +
			" where subscription in ($1, $2) and lane < $3 order by subscription, shard, lane" + lock})
	if err != nil {
		return nil, err
	}
	p := &sqlsink.Progress{Replacement: *r, Table: l.live}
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
func (l *TxSink) switchOver(live, rebuilt *table, r *subscription.Replacement) []query {
	keys, others, added := l.columnsToCopy(live, rebuilt)
	var all []query
	for _, c := range added {
		all = append(all, query{sql: fmt.Sprintf("alter table %s add column %s %s", l.live, quote(c.name), c.cast)})
	}
	all = append(all, merge(l.live, l.target(), keys, others)...)
	if deleted := l.qualified(internalTables[1].name); l.plan.Version != "" {
		oids := []param{text(live.oid), text(rebuilt.oid)}
		all = append(all, query{sql: "delete from " + deleted + " where table_oid = $1::oid", params: oids[:1]},
			query{sql: "update " + deleted + " set table_oid = $1::oid where table_oid = $2::oid", params: oids})
	}
	all = append(all, query{params: []param{text(r.Live), text(r.Rebuilt), text(l.live), text(live.oid)}, sql: fmt.Sprintf(
		`insert into %s as c (subscription, shard, lane, counter, cursor, table_name, table_oid)
		select $1, shard, lane, 1, cursor, $3, $4::oid from %[1]s where subscription = $2 and cursor <> ''
		on conflict (subscription, shard, lane) do update
		set counter = c.counter + 1, cursor = excluded.cursor, table_name = excluded.table_name, table_oid = excluded.table_oid`,
		l.qualified(internalTables[0].name))})
	return append(all, l.dropShadow(r.Rebuilt, l.live)...)
}

// columnsToCopy returns the columns to copy from the shadow table. added lists those that must first be added to a
// managed live table.
func (l *TxSink) columnsToCopy(live, rebuilt *table) (keys, others, added []*column) {
	for i := range rebuilt.columns {
		c := &rebuilt.columns[i]
		named := func(of sqlsink.Column) bool { return of.Name == c.name }
		switch {
		case slices.ContainsFunc(l.plan.Keys, named):
			keys = append(keys, c)
		case c.generated || !l.plan.Open && !slices.ContainsFunc(l.plan.Columns, named):
		case live.find(c.name) != nil:
			others = append(others, c)
		case live.managed:
			others, added = append(others, c), append(added, c)
		}
	}
	return keys, others, added
}

// merge returns statements that make the rows of into equal to those of from. They compare text, because json has no
// equality operator.
func merge(into, from string, keys, others []*column) (all []query) {
	same := joinColumns(keys, "t.? = n.?", " and ")
	all = append(all, query{sql: fmt.Sprintf("delete from %s as t where not exists (select from %s as n where %s)", into, from, same)})
	if len(others) > 0 {
		all = append(all, query{sql: fmt.Sprintf("update %s as t set %s from %s as n where %s and row(%s) is distinct from row(%s)",
			into, joinColumns(others, "? = n.?", ", "), from, same, joinColumns(others, "t.?::text", ", "), joinColumns(others, "n.?::text", ", "))})
	}
	columns := slices.Concat(keys, others)
	return append(all, query{sql: fmt.Sprintf(`insert into %s (%s) overriding system value
		select %s from %s as n where not exists (select from %s as t where %s)`,
		into, joinColumns(columns, "?", ", "), joinColumns(columns, "n.?", ", "), from, into, same)})
}

// Abandon drops the shadow table.
func (l *TxSink) Abandon(ctx context.Context, subscription string) error {
	s, err := l.session(ctx)
	if err != nil {
		return l.failure(err)
	}
	defer s.release()
	if _, err := s.run(ctx, begin()...); err != nil {
		return l.failure(err)
	}
	return l.failure(l.finish(ctx, s, l.dropShadow(subscription, "")))
}

// dropShadow returns statements that drop the shadow table and pause its checkpoints, so that a late worker cannot
// recreate it. The rows record which table received the data.
func (l *TxSink) dropShadow(subscription, into string) []query {
	return []query{
		{params: []param{text(subscription), text(into)}, sql: "update " + l.qualified(internalTables[0].name) +
			" set counter = counter + 1, paused = true, cursor = '', table_name = $2, table_oid = null where subscription = $1"},
		{sql: "drop table if exists " + l.target()},
	}
}
