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

// prefixIndex is the name of the index that replaces the primary key if the key is too wide for one. It is not unique,
// so the mirror looks a key up before it inserts.
const prefixIndex = "gesta_key"

// tableDetail is the Detail of a mirror.Table.
type tableDetail struct {
	transactional bool
	// prefixKey is set if the key is a prefixIndex. exactKey is set if a primary key covers its columns completely.
	prefixKey, exactKey bool
}

// columnDetail is the Detail of a mirror.Column.
type columnDetail struct {
	*mysqltable.SQLType
	autoIncrement, invisible bool
	// checkedJSON is set for MariaDB's json type, which is text with a check constraint.
	checkedJSON bool
	// collated makes comparisons follow the collation instead of being exact.
	collated bool
}

// needsExactComparison reports whether a condition on the column must override its collation.
func (c *columnDetail) needsExactComparison() bool { return c.Folds() && !c.collated }

func detailOf(t *mirror.Table) *tableDetail { return t.Detail.(*tableDetail) }
func typeOf(c *mirror.Column) *columnDetail { return c.Detail.(*columnDetail) }

// findColumn returns the named column, or nil. Like the server, it ignores case.
func findColumn(t *mirror.Table, name string) *mirror.Column {
	if i := slices.IndexFunc(t.Columns, func(c *mirror.Column) bool { return strings.EqualFold(c.Name, name) }); i >= 0 {
		return t.Columns[i]
	}
	return nil
}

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
	return " where table_schema = " + mysqltable.Text(d.Database) + " and table_name = " + mysqltable.Text(name.Table)
}

// Describe reads a table from the catalog.
func (d *dialect) Describe(ctx context.Context, s *sink.Session, name mirror.Name) (*mirror.Table, error) {
	// Reading from the table waits for any DDL.
	if _, err := s.Query(ctx, "select 1 from "+d.Qualified(name.Table)+" limit 0"); errorNumber(err) == errNoSuchTable {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	where := d.whereName(name)
	query := `select table_type, table_comment, (select transactions from information_schema.engines e where e.engine = t.engine)
		from information_schema.tables t` + where + `;
		select column_name, column_type, collation_name, is_nullable, generation_expression, lower(extra)
		from information_schema.columns` + where + ` order by ordinal_position;
		select index_name, column_name, sub_part, seq_in_index from information_schema.statistics` + where +
		" and (non_unique = 0 or index_name = '" + prefixIndex + "') order by index_name, seq_in_index"
	if s.Info.MariaDB {
		query += "; select check_clause from information_schema.check_constraints" + strings.Replace(where, "table_schema", "constraint_schema", 1)
	}
	results, err := s.Query(ctx, query)
	if err != nil || len(results[0]) == 0 {
		return nil, err
	}
	row := results[0][0]
	if row[0].String == "VIEW" {
		return nil, fmt.Errorf("%s is a view; rename it, or exclude the table from the source", name)
	}
	t := &mirror.Table{Name: name, ID: mirrorID(row[1].String), Detail: &tableDetail{transactional: row[2].String == "YES"}}
	for _, row := range results[1] {
		parsed, extra := mysqltable.ParseType(row[1].String), row[5].String
		parsed.Collation = row[2].String
		t.Columns = append(t.Columns, &mirror.Column{
			Name: row[0].String, Type: parsed.String(), NotNull: row[3].String == "NO", Generated: row[4].String != "",
			Detail: &columnDetail{SQLType: parsed, autoIncrement: strings.Contains(extra, "auto_increment"),
				invisible: strings.Contains(extra, "invisible")},
		})
	}
	addIndexes(t, results[2])
	for _, row := range slices.Concat(results[3:]...) {
		if check := scanDefinition(row[0].String); len(check) == 4 && check[0].Is("json_valid") {
			if c := t.Column(check[2].Text); c != nil && typeOf(c).Name == "longtext" {
				c.Type, typeOf(c).checkedJSON = "json", true
			}
		}
	}
	return t, nil
}

// addIndexes sets the key and the unique indexes from the rows of information_schema.statistics.
func addIndexes(t *mirror.Table, parts sink.Result) {
	detail := detailOf(t)
	for len(parts) > 0 {
		name, exact := parts[0][0].String, true
		var columns []string
		for ; len(parts) > 0 && parts[0][0].String == name; parts = parts[1:] {
			columns, exact = append(columns, parts[0][1].String), exact && parts[0][1].Valid && !parts[0][2].Valid
		}
		switch {
		case name == prefixIndex:
			t.Key, detail.prefixKey, detail.exactKey = columns, true, false
		case name == "PRIMARY" && !detail.prefixKey:
			t.Key, detail.exactKey = columns, exact
		case exact:
			t.Unique = append(t.Unique, columns)
		default:
			t.Unique = append(t.Unique, nil)
		}
	}
}
