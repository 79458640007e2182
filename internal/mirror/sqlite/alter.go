package sqlite

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"

	driver "modernc.org/sqlite"
	lib "modernc.org/sqlite/lib"

	"github.com/gesta-db/gesta/internal/connector/sqltable/sqlitetable"
	"github.com/gesta-db/gesta/internal/mirror"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/sqlite"
)

// CreateTable creates a table with a new mark.
func (dialect) CreateTable(ctx context.Context, s *sink.Session, t *mirror.Table) error {
	var items []string
	for _, c := range t.Columns {
		item := strings.TrimSpace(sqlitetable.Quote(c.Name) + " " + c.Type)
		if c.NotNull {
			item += " not null"
		}
		items = append(items, item)
	}
	if len(t.Key) > 0 {
		items = append(items, "primary key ("+quoteAll(t.Key)+")")
	}
	const create = "create table %s ( /* made by Gesta: %s */\n  %s\n)"
	return s.Exec(ctx, fmt.Sprintf(create, sqlitetable.Quote(t.Name.Table), rand.Text(), strings.Join(items, ",\n  ")))
}

// Alter applies one step.
func (d dialect) Alter(ctx context.Context, s *sink.Session, t *mirror.Table, step mirror.Step) error {
	if err := s.RestoreTriggers(ctx); err != nil { // so that they follow a rename
		return err
	}
	ddl, table, column := t.Detail.(*tableDDL), sqlitetable.Quote(t.Name.Table), sqlitetable.Quote(step.Column)
	if ddl.option("strict") >= 0 {
		step.Type = sqlitetable.StrictTypes[sqlitetable.AffinityOf(step.Type)]
	}
	switch step.Op {
	case mirror.AddColumn:
		return s.Exec(ctx, "alter table "+table+" add column "+column+" "+step.Type)
	case mirror.RenameColumn:
		return s.Exec(ctx, "alter table "+table+" rename column "+column+" to "+sqlitetable.Quote(step.To))
	case mirror.RetypeColumn:
		// SQLite parses text and rounds to 15 digits without an error.
		from, to := sqlitetable.AffinityOf(t.Column(step.Column).Type), sqlitetable.AffinityOf(step.Type)
		if step.Exact && from != to && to != sqlitetable.Blob && (from == sqlitetable.Text || from == sqlitetable.Float || to == sqlitetable.Float) {
			return mirror.ErrConversion
		}
		err := copyTable(ctx, s, t, ddl.withType(step.Column, step.Type), "")
		var dbErr *driver.Error
		if errors.As(err, &dbErr) && (dbErr.Code()&0xff == lib.SQLITE_CONSTRAINT || dbErr.Code() == lib.SQLITE_MISMATCH) {
			return mirror.ErrConversion
		}
		return err
	case mirror.ResetColumn:
		return copyTable(ctx, s, t, ddl.withType(step.Column, step.Type), step.Column)
	case mirror.SetNotNull, mirror.DropNotNull:
		return copyTable(ctx, s, t, ddl.withNotNull(step.Column, step.Op == mirror.SetNotNull), "")
	case mirror.DropColumn:
		return dropColumn(ctx, s, t, step.Column)
	case mirror.DropKey:
		return copyTable(ctx, s, t, ddl.withoutKey(), "")
	case mirror.AddKey:
		return copyTable(ctx, s, t, ddl.withKey(step.Names), "")
	case mirror.DropTable:
		return s.Exec(ctx, "drop table "+table)
	case mirror.RenameTable:
		return s.Exec(ctx, "alter table "+table+" rename to "+sqlitetable.Quote(step.Name.Table))
	}
	return fmt.Errorf("schema change %d: %w", step.Op, errors.ErrUnsupported)
}

// dropColumn drops a column and the indexes on it, which would make SQLite refuse.
func dropColumn(ctx context.Context, s *sink.Session, t *mirror.Table, column string) error {
	indexes, err := queryStrings(ctx, s, `select i.name from pragma_index_list(?) i, pragma_index_info(i.name) c
		where i.origin = 'c' and c.name = ? group by 1`, t.Name.Table, column)
	if err != nil {
		return err
	}
	for _, index := range indexes {
		if err := s.Exec(ctx, "drop index "+sqlitetable.Quote(index[0])); err != nil {
			return err
		}
	}
	if ddl := t.Detail.(*tableDDL); ddl.has("unique") || ddl.has("foreign") {
		if err := copyTable(ctx, s, t, ddl.withoutConstraintsOn(column), ""); err != nil {
			return err
		}
	}
	return s.Exec(ctx, "alter table "+sqlitetable.Quote(t.Name.Table)+" drop column "+sqlitetable.Quote(column))
}

// copyTable replaces a table by one with the given definition, which starts at the opening parenthesis. It keeps the
// rows, indexes and triggers, and sets the column named reset to NULL. If it fails, it changes nothing.
func copyTable(ctx context.Context, s *sink.Session, t *mirror.Table, definition, reset string) error {
	dependents, err := queryStrings(ctx, s, `select sql from sqlite_schema
		where type in ('index', 'trigger') and tbl_name = ? collate nocase and sql is not null order by rowid`, t.Name.Table)
	if err != nil {
		return err
	}
	var names, values []string
	for _, c := range t.Columns {
		if c.Name == reset && !c.Generated {
			names, values = append(names, c.Name), append(values, "null")
		} else if !c.Generated {
			names, values = append(names, c.Name), append(values, sqlitetable.Quote(c.Name))
		}
	}
	// The legacy behavior leaves views and other triggers alone, which refer to the missing table during the rename.
	if err := s.Exec(ctx, "savepoint copy", "pragma legacy_alter_table = on"); err != nil {
		return err
	}
	table := sqlitetable.Quote(t.Name.Table)
	err = s.Exec(ctx, append([]string{
		"create table gesta_copy " + definition,
		fmt.Sprintf("insert or abort into gesta_copy (%s) select %s from %s", quoteAll(names), strings.Join(values, ", "), table),
		"drop table " + table,
		"alter table gesta_copy rename to " + table,
	}, slices.Concat(dependents...)...)...)
	// The pragma outlives the transaction, so it is reset even if ctx is canceled.
	_, restored := s.Conn.ExecContext(context.WithoutCancel(ctx), "pragma legacy_alter_table = off")
	if err != nil {
		return errors.Join(err, s.Exec(ctx, "rollback to copy", "release copy"))
	}
	return errors.Join(restored, s.Exec(ctx, "release copy"))
}
