package sqlite

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/connector/sqltable/sqlitetable"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// CopyTable creates a shadow table. For a table mapping, the live table's indexes, constraints and triggers are not
// copied, so they apply only during the switch.
func (d *Dialect) CopyTable(ctx context.Context, s *Session, name string, shadow *sqlsink.Table) error {
	if d.plan.Custom() {
		return copyDefinitions(ctx, s, name, shadow)
	}
	live, err := d.Describe(ctx, s, name)
	if err != nil {
		return err
	} else if !live.Exists {
		return &subscription.Failure{Fault: subscription.FaultSink, Table: name, Message: "no such table: " + live.Quoted}
	}
	var all, parts []string
	keys, comment := sqlsink.NewRows(d.plan, live, nil).Keys, ""
	if live.Managed {
		mark := rand.Text()
		comment = "/* made by Gesta: " + mark + " */ "
		all = append(all, fmt.Sprintf("insert into gesta_columns select '%s', name from gesta_columns where mark = '%s'", mark, live.Mark))
	}
	for _, f := range live.Columns {
		part := f.Quoted + " " + f.Type
		if slices.Contains(keys, f) {
			part += " not null"
		} else if sqlitetable.TypeOf(f).JSONNull {
			part += " not null default 'null'" // stores a null as the live table does
		}
		parts = append(parts, part)
	}
	options := ""
	if live.Detail.(sqlitetable.Detail).StrictTypes {
		options = " strict"
	}
	return s.Exec(ctx, append(all, fmt.Sprintf("create table %s (%s%s, primary key (%s))%s",
		shadow.Quoted, comment, strings.Join(parts, ", "), sqltable.List(keys), options))...)
}

// copyDefinitions creates a shadow table and its indexes from the live table's definitions.
func copyDefinitions(ctx context.Context, s *Session, live string, shadow *sqlsink.Table) error {
	rows, err := s.query(ctx, `select sql from sqlite_schema
		where tbl_name = ? collate nocase and type in ('table', 'index') and sql is not null order by type = 'index', name`, live)
	for i := 0; i < len(rows) && err == nil; i++ {
		tokens, kind := syntax.Scan(rows[i][0]), "table "
		if i > 0 {
			kind = "index " + sqlitetable.Quote(fmt.Sprint(shadow.Name, "_index_", i)) + " on "
		}
		if tokens.At(1).Is("unique") {
			kind = "unique " + kind
		}
		err = s.Exec(ctx, "create "+kind+shadow.Quoted+" "+rows[i][0][tokens.At(tokens.Find("(")).Start:])
	}
	return err
}

// RelationQuery describes a live table. The sink does not enforce foreign keys, so they matter only as an obstacle.
func (*Dialect) RelationQuery(table string) string {
	return `select type = 'table', (select group_concat(name, ', ') from sqlite_schema where type = 'trigger' and tbl_name = t.name), '',
		coalesce((select 'is a virtual table' from pragma_table_list where type = 'virtual' and name = t.name),
			(select 'is referenced by a foreign key of ' || s.name from sqlite_schema s, pragma_foreign_key_list(s.name) k
				where s.type = 'table' and k."table" = t.name collate nocase))
		from sqlite_schema t where type in ('table', 'view') and name = ` + sqlitetable.Literal(table) + " collate nocase"
}

// BlockLive makes the live subscription's batches wait. It cannot use the file's lock, which the rebuild needs to catch
// up.
func (d *Dialect) BlockLive(_ context.Context, s *Session, r *subscription.Replacement) (blocked bool, err error) {
	s.Rollback() // frees the file's connection
	s.unblock = d.file.hold(r.Live)
	return true, nil
}

// BeforeMerge requests a purge, because a rebuild is the remedy for rows that a tombstone cannot identify.
func (*Dialect) BeforeMerge(_ context.Context, s *Session, _ *sqlsink.Merge) error {
	s.merged = true
	return nil
}
