package sqlite

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	driver "modernc.org/sqlite"
	lib "modernc.org/sqlite/lib"

	"github.com/gesta-db/gesta/internal/mirror"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// columnDetail is the Detail of a mirror.Column.
type columnDetail struct {
	affinity affinity
	// key is set if the column is part of the primary key.
	key bool
}

// idOf identifies an existing table by its CREATE statement.
func idOf(create string) sqlsink.TableID {
	id := sqlsink.TableID{Exists: true}
	if at := markOf.FindStringSubmatch(create); at != nil {
		id.Mark = at[1]
	}
	return id
}

// Identify returns the IDs of tables.
func (mirrorDialect) Identify(ctx context.Context, s *session, names []mirror.Name) ([]sqlsink.TableID, error) {
	list, err := json.Marshal(names)
	if err != nil {
		return nil, err
	}
	found, err := queryStrings(ctx, s, `select name, sql from sqlite_schema
		where type = 'table' and name collate nocase in (select value ->> 'table' from json_each(?))`, string(list))
	byName := make(map[string]sqlsink.TableID, len(found))
	for _, row := range found {
		byName[strings.ToLower(row[0])] = idOf(row[1])
	}
	ids := make([]sqlsink.TableID, len(names))
	for i, name := range names {
		ids[i] = byName[strings.ToLower(name.Table)]
	}
	return ids, err
}

// Describe reads a table from the catalog.
func (mirrorDialect) Describe(ctx context.Context, s *session, name mirror.Name) (*mirror.Table, error) {
	found, err := queryStrings(ctx, s, "select sql from sqlite_schema where type in ('table', 'view') and name = ? collate nocase", name.Table)
	if len(found) == 0 {
		return nil, err
	}
	ddl := parseDDL(found[0][0])
	if ddl == nil {
		return nil, fmt.Errorf("%s is a view or a virtual table; rename it, or exclude the table from the source", name)
	}
	t := &mirror.Table{Name: name, ID: idOf(ddl.sql), Detail: ddl}
	columns, err := queryStrings(ctx, s, `select name, lower(type), "notnull" or pk > 0, hidden > 1, pk > 0 from pragma_table_xinfo(?)`, name.Table)
	if err != nil {
		return nil, err
	}
	for _, row := range columns {
		stores := affinityOf(row[1])
		if row[1] == untyped || row[1] == "any" && ddl.option("strict") >= 0 {
			stores = blob
		}
		t.Columns = append(t.Columns, &mirror.Column{Name: row[0], Type: row[1], NotNull: row[2] == "1", Generated: row[3] == "1",
			Detail: columnDetail{affinity: stores, key: row[4] == "1"}})
	}
	return t, describeKeys(ctx, s, t)
}

func describeKeys(ctx context.Context, s *session, t *mirror.Table) error {
	key, err := queryStrings(ctx, s, "select name from pragma_table_info(?) where pk > 0 order by pk", t.Name.Table)
	if err != nil {
		return err
	}
	t.Key = slices.Concat(key...)
	parts, err := queryStrings(ctx, s, `select c.seqno, c.name, i.partial or c.name is null
		from pragma_index_list(?) i, pragma_index_info(i.name) c where i."unique" and i.origin <> 'pk' order by i.seq, c.seqno`, t.Name.Table)
	for _, row := range parts {
		if row[0] == "0" {
			t.Unique = append(t.Unique, []string{})
		}
		if index := &t.Unique[len(t.Unique)-1]; row[2] == "1" {
			*index = nil
		} else if *index != nil {
			*index = append(*index, row[1])
		}
	}
	return err
}

// CreateTable creates a table with a new mark.
func (mirrorDialect) CreateTable(ctx context.Context, s *session, t *mirror.Table) error {
	var items []string
	for _, c := range t.Columns {
		item := strings.TrimSpace(quote(c.Name) + " " + c.Type)
		if c.NotNull {
			item += " not null"
		}
		items = append(items, item)
	}
	if len(t.Key) > 0 {
		items = append(items, "primary key ("+quoteAll(t.Key)+")")
	}
	const create = "create table %s ( /* made by Gesta: %s */\n  %s\n)"
	return s.exec(ctx, fmt.Sprintf(create, quote(t.Name.Table), rand.Text(), strings.Join(items, ",\n  ")))
}

// Alter applies one step.
func (d mirrorDialect) Alter(ctx context.Context, s *session, t *mirror.Table, step mirror.Step) error {
	if err := s.restoreTriggers(ctx); err != nil { // so that they follow a rename
		return err
	}
	ddl, table, column := t.Detail.(*tableDDL), quote(t.Name.Table), quote(step.Column)
	if ddl.option("strict") >= 0 {
		step.Type = strictTypes[affinityOf(step.Type)]
	}
	switch step.Op {
	case mirror.AddColumn:
		return s.exec(ctx, "alter table "+table+" add column "+column+" "+step.Type)
	case mirror.RenameColumn:
		return s.exec(ctx, "alter table "+table+" rename column "+column+" to "+quote(step.To))
	case mirror.RetypeColumn:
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
		return s.exec(ctx, "drop table "+table)
	}
	return fmt.Errorf("schema change %d: %w", step.Op, errors.ErrUnsupported)
}

// dropColumn drops a column and the indexes on it, which would make SQLite refuse.
func dropColumn(ctx context.Context, s *session, t *mirror.Table, column string) error {
	indexes, err := queryStrings(ctx, s, `select i.name from pragma_index_list(?) i, pragma_index_info(i.name) c
		where i.origin = 'c' and c.name = ? group by 1`, t.Name.Table, column)
	if err != nil {
		return err
	}
	for _, index := range indexes {
		if err := s.exec(ctx, "drop index "+quote(index[0])); err != nil {
			return err
		}
	}
	if ddl := t.Detail.(*tableDDL); ddl.has("unique") || ddl.has("foreign") {
		if err := copyTable(ctx, s, t, ddl.withoutConstraintsOn(column), ""); err != nil {
			return err
		}
	}
	return s.exec(ctx, "alter table "+quote(t.Name.Table)+" drop column "+quote(column))
}

// copyTable replaces a table by one with the given definition, which starts at the opening parenthesis. It keeps the
// rows, indexes and triggers, and sets the column named reset to NULL. If it fails, it changes nothing.
func copyTable(ctx context.Context, s *session, t *mirror.Table, definition, reset string) error {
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
			names, values = append(names, c.Name), append(values, quote(c.Name))
		}
	}
	// The legacy behavior leaves views and other triggers alone, which refer to the missing table during the rename.
	if err := s.exec(ctx, "savepoint copy", "pragma legacy_alter_table = on"); err != nil {
		return err
	}
	table := quote(t.Name.Table)
	err = s.exec(ctx, append([]string{
		"create table gesta_copy " + definition,
		fmt.Sprintf("insert or abort into gesta_copy (%s) select %s from %s", quoteAll(names), strings.Join(values, ", "), table),
		"drop table " + table,
		"alter table gesta_copy rename to " + table,
	}, slices.Concat(dependents...)...)...)
	// The pragma outlives the transaction, so it is reset even if ctx is canceled.
	_, restored := s.conn.ExecContext(context.WithoutCancel(ctx), "pragma legacy_alter_table = off")
	if err != nil {
		return errors.Join(err, s.exec(ctx, "rollback to copy", "release copy"))
	}
	return errors.Join(restored, s.exec(ctx, "release copy"))
}
