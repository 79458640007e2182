package postgres

import (
	"context"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable/pgtable"
	"github.com/gesta-db/gesta/internal/mirror"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/postgres"
)

// SuspendTriggers sets session_replication_role if a table or one of its partitions has a trigger or a rule. Foreign
// keys are implemented as triggers. Other tables are written without that privilege. It also checks row-level security.
func (d *dialect) SuspendTriggers(ctx context.Context, s *sink.Session, tables []*mirror.Table) error {
	oids, accesses := make([]string, len(tables)), make([]sink.Access, len(tables))
	for i, t := range tables {
		oids[i], accesses[i] = t.ID.Mark, sink.Access{Table: pgtable.QuoteName(t.Name), Commands: sink.UpdatesAndDeletes}
	}
	s.Queue(sink.Query{Params: []pgtable.Param{pgtable.Text("{" + strings.Join(oids, ",") + "}")}, SQL: `
		select set_config('session_replication_role', 'replica', true)
		from (select $1::oid[] || array(select relid::oid from unnest($1::oid[]) o, pg_partition_tree(o)) oids) t
		where current_setting('session_replication_role') <> 'replica' and (
			exists (select from pg_trigger where tgrelid = any(oids) and tgenabled = 'O') or
			exists (select from pg_rewrite where ev_class = any(oids) and ev_enabled = 'O'))`})
	secured, err := s.Flush(ctx, sink.RowSecurityActive(accesses))
	if err == nil && len(secured.Rows) > 0 {
		return d.CheckRowSecurity(ctx, s, accesses)
	}
	return addHint(err, "42501", "the target has foreign keys or triggers, which must not act on mirrored rows; as a "+
		"superuser, run: GRANT SET ON PARAMETER session_replication_role TO %s (in PostgreSQL 14: "+
		"ALTER ROLE %[1]s SET session_replication_role = replica)", pgtable.Quote(d.User()))
}
