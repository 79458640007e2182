package mysql

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/mirror"
	"github.com/gesta-db/gesta/internal/subscription"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/mysql"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

const errNoSuchTable = 1146

const mirrorComment = "Mirrored by Gesta as "

var mirrorMark = regexp.MustCompile(`^` + mirrorComment + `([A-Z0-9]+)`)

func mirrorID(comment string) sqlsink.TableID {
	id := sqlsink.TableID{Exists: true}
	if at := mirrorMark.FindStringSubmatch(comment); at != nil {
		id.Mark = at[1]
	}
	return id
}

// fold returns the form of a table name in which equal names have equal text.
func (d *dialect) fold(table string) string {
	if d.server.Load().CaseInsensitiveTables {
		return strings.ToLower(table)
	}
	return table
}

// Identify returns the IDs of tables.
func (d *dialect) Identify(ctx context.Context, s *sink.Session, names []mirror.Name) ([]sqlsink.TableID, error) {
	ids, err := d.identify(ctx, s, names)
	for i := 0; err == nil && i < len(names); i++ {
		if ids[i].Exists || !s.Info.MariaDB {
			continue
		}
		// During ALTER TABLE, MariaDB's catalog can briefly omit the table. Reading from it waits for the statement.
		if _, readErr := s.Query(ctx, "select 1 from "+d.Qualified(names[i].Table)+" limit 0"); readErr == nil {
			ids, err = d.identify(ctx, s, names)
		}
	}
	return ids, err
}

func (d *dialect) identify(ctx context.Context, s *sink.Session, names []mirror.Name) ([]sqlsink.TableID, error) {
	if len(names) == 0 {
		return nil, nil
	}
	list := make([]string, len(names))
	for i, name := range names {
		list[i] = mysqltable.Text(name.Table)
	}
	results, err := s.Query(ctx, "select table_name, table_comment from information_schema.tables where table_schema = "+
		mysqltable.Text(d.Database)+" and table_name in ("+strings.Join(list, ", ")+")")
	if err != nil {
		return nil, err
	}
	found := make(map[string]sqlsink.TableID, len(names))
	for _, row := range results[0] {
		found[d.fold(row[0].String)] = mirrorID(row[1].String)
	}
	ids := make([]sqlsink.TableID, len(names))
	for i, name := range names {
		ids[i] = found[d.fold(name.Table)]
	}
	return ids, nil
}

// autoIncrement matches the table option that changes with the rows.
var autoIncrement = regexp.MustCompile(` AUTO_INCREMENT=\d+`)

// Pin takes the metadata locks that writes take. The version of a table is its definition.
func (d *dialect) Pin(ctx context.Context, s *sink.Session, names []mirror.Name) (versions []string, err error) {
	var statements []string
	for _, name := range names {
		table := d.Qualified(name.Table)
		statements = append(statements, "select 1 from "+table+" limit 0 for update", "show create table "+table)
	}
	results, err := s.Query(ctx, strings.Join(statements, "; "))
	if errorNumber(err) == errNoSuchTable {
		return nil, subscription.ErrCheckpointConflict
	}
	for _, row := range slices.Concat(results...) {
		versions = append(versions, autoIncrement.ReplaceAllString(row[1].String, ""))
	}
	return versions, err
}

// whereName returns the WHERE clause that selects a table in information_schema.
func (d *dialect) whereName(name mirror.Name) string {
	return mysqltable.Where(d.Database, name.Table, "table_schema", "table_name")
}

// Describe reads a table from the catalog.
func (d *dialect) Describe(ctx context.Context, s *sink.Session, name mirror.Name) (*mirror.Table, error) {
	// Reading from the table waits for any DDL.
	if _, err := s.Query(ctx, "select 1 from "+d.Qualified(name.Table)+" limit 0"); errorNumber(err) == errNoSuchTable {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	t, err := d.Catalog(s).Describe(ctx, mirror.Name{Table: name.Table})
	if t == nil {
		return nil, err
	}
	if mysqltable.DetailOf(t).TableType == "VIEW" {
		return nil, fmt.Errorf("%s is a view; rename it, or exclude the table from the source", name)
	}
	t.Name = name
	t.ID = mirrorID(t.Comment)
	for _, c := range t.Columns { // spell the types as ColumnTypes does
		c.Type = mysqltable.TypeOf(c).String()
		if isMariaDBJSON(mysqltable.TypeOf(c)) {
			c.Type = "json"
		}
	}
	return t, nil
}

func isMariaDBJSON(t *mysqltable.Type) bool { return t.CheckedJSON && t.Name == "longtext" }
