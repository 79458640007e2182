package mysql

import (
	"context"
	"fmt"

	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// CopyTable creates a shadow table with the live table's keys, defaults and comments.
func (d *Dialect) CopyTable(ctx context.Context, s *Session, live string, shadow *sqlsink.Table) error {
	return s.Run(ctx, fmt.Sprintf("create table if not exists %s like %s", shadow.Quoted, d.Quote(live)))
}

// RelationQuery describes a live table.
func (d *Dialect) RelationQuery(table string) string {
	return fmt.Sprintf(`select table_type = 'BASE TABLE',
		(select group_concat(trigger_name order by trigger_name separator ', ') from information_schema.triggers%s),
		(select group_concat(distinct concat(table_schema, '.', table_name) separator ', ') from information_schema.key_column_usage%s
			and not (table_schema = referenced_table_schema and table_name = referenced_table_name)), ''
		from information_schema.tables%s`, d.where(table, "event_object_schema", "event_object_table"),
		d.where(table, "referenced_table_schema", "referenced_table_name"), d.where(table, "table_schema", "table_name"))
}

// BlockLive begins a transaction and locks the live checkpoints.
func (d *Dialect) BlockLive(ctx context.Context, s *Session, r *subscription.Replacement) (blocked bool, err error) {
	_, err = s.Query(ctx, begin+d.SelectLanes()+" where subscription = "+mysqltable.Text(r.Live)+" order by shard, lane for update")
	if hasNumber(err, 1205) {
		return false, nil // another node holds the locks
	}
	return err == nil, err
}

// BeforeMerge does nothing, because a merge needs no checks beyond the server's.
func (*Dialect) BeforeMerge(context.Context, *Session, *sqlsink.Merge) error { return nil }
