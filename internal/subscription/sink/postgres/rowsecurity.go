package postgres

import (
	"context"
	"fmt"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable/pgtable"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// An UPDATE or DELETE silently skips the rows that row-level security hides, and its result is the same as if they did
// not exist. The sink therefore writes to a table only if its policies cannot hide a row from the sink's role.

// Access is a table, as a name for to_regclass, and the policy commands that must not hide any of its rows.
type Access struct{ Table, Commands string }

// The commands, as in pg_policy.polcmd. SELECT policies also apply to UPDATE and DELETE.
const (
	updates           = "rw"
	deletes           = "rd"
	UpdatesAndDeletes = "rwd"
)

// accessesOf returns the tables that a custom statement names as its targets.
func accessesOf(statement string) (all []Access) {
	writes, _ := syntax.Writes(statement)
	for _, w := range writes {
		for i, part := range w.Table {
			w.Table[i] = pgtable.Quote(part)
		}
		commands := map[string]string{"update": updates, "delete": deletes, "merge": UpdatesAndDeletes}[w.Verb]
		all = append(all, Access{strings.Join(w.Table, "."), commands})
	}
	return all
}

// CheckTable accepts every table, because the server rejects the statements for an unsuitable one. If it is a view, the
// table that it changes with the sink's privileges is added to those whose policies are checked.
func (d *Dialect) CheckTable(ctx context.Context, s *Session, t *sqlsink.Table) error {
	if !t.Strict || t.Name != d.Plan.Live { // every view is strict
		return nil
	}
	accesses := []Access{{t.Quoted, UpdatesAndDeletes}}
	written, err := s.send(ctx, []Query{{SQL: "delete from " + t.Quoted, parse: true}}, Query{SQL: writtenTables, Params: accessParams(accesses)[:1]})
	if err != nil {
		return err
	}
	for _, row := range stringsOf(written[0]) {
		if row[1] == "t" {
			accesses = append(accesses, Access{row[2], UpdatesAndDeletes})
		}
	}
	d.accesses.Store(&accesses)
	return nil
}

func accessParams(all []Access) []pgtable.Param {
	var tables, commands pgtable.TextArray
	for _, a := range all {
		tables.Add(a.Table)
		commands.Add(a.Commands)
	}
	return []pgtable.Param{tables.Param(), commands.Param()}
}

// RowSecurityActive returns a query that has a row if any of the tables needs CheckRowSecurity. It is cheap enough for
// every batch.
func RowSecurityActive(all []Access) Query {
	return Query{SQL: "select from unnest($1) t where row_security_active(to_regclass(t))", Params: accessParams(all)[:1]}
}

// hidingPolicies selects a table and a command for which the role has no unconditional permissive policy, or has a
// conditional restrictive one.
const hidingPolicies = `
select to_regclass(name), case command when 'r' then 'SELECT' when 'w' then 'UPDATE' else 'DELETE' end
from unnest($1, $2) t(name, commands), regexp_split_to_table(commands, '') command
where command <> '' and row_security_active(to_regclass(name)) and (
	select bool_or(polpermissive and always) and bool_and(polpermissive or always)
	from pg_policy, lateral (select pg_get_expr(polqual, polrelid) = 'true' as always) q
	where polrelid = to_regclass(name) and polcmd::text in (command, '*') and polqual is not null
		and exists (select from unnest(polroles) r where case r when 0 then true else pg_has_role(r, 'usage') end)
	) is not true
limit 1`

// CheckRowSecurity sends the queued statements, and fails if row-level security could hide a row of one of the tables.
func (d *Dialect) CheckRowSecurity(ctx context.Context, s *Session, all []Access) error {
	found, err := s.Flush(ctx, Query{SQL: hidingPolicies, Params: accessParams(all)})
	if err != nil || len(found.Rows) == 0 {
		return err
	}
	table, command := string(found.Rows[0][0]), string(found.Rows[0][1])
	return &subscription.Failure{Fault: subscription.FaultSink, Table: table, Message: fmt.Sprintf(
		"row-level security could hide rows of %s from %s, so that changes would be lost without an error; give the "+
			"sink's role the BYPASSRLS attribute, or a policy FOR ALL with USING (true) and no restrictive policy", table, command)}
}

// checkBatchRowSecurity is CheckRowSecurity for a transaction that has locked its checkpoint.
func (d *Dialect) checkBatchRowSecurity(ctx context.Context, s *Session) error {
	if !s.rowSecurity {
		return nil
	}
	return d.CheckRowSecurity(ctx, s, *d.accesses.Load())
}
