package mysqltable

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// PrefixIndex is the name of the index that replaces the primary key if the key is too wide for one. It is not unique,
// so a mirror looks a key up before it inserts.
const PrefixIndex = "gesta_key"

// Detail is the Detail of a sqltable.Table.
type Detail struct {
	// TableType is BASE TABLE, VIEW or another value of information_schema.
	TableType, Engine string
	Transactional     bool
	// PrefixKey is set if the key is a PrefixIndex. ExactKey is set if a primary key covers its columns completely.
	PrefixKey, ExactKey bool
	// Unique maps the name of each unique index to its columns, or to nil if it has a prefix or an expression.
	Unique map[string][]string
	// Triggers maps trigger names to their bodies.
	Triggers map[string]string
}

// DetailOf returns the Detail of an existing table.
func DetailOf(t *sqltable.Table) *Detail { return t.Detail.(*Detail) }

// Catalog reads tables from information_schema.
type Catalog struct {
	// Query executes several statements, and returns the rows of each with "" for NULL.
	Query   func(ctx context.Context, statements string) ([][][]string, error)
	MariaDB bool
	// Database contains the tables whose names have no schema.
	Database string
	// Constraints is set to read a table's Strict, Guard and Triggers, which take further statements.
	Constraints bool
}

// Where returns the WHERE clause that selects a table by two columns of information_schema.
func Where(database, table, schemaColumn, nameColumn string) string {
	return fmt.Sprintf(" where %s = %s and %s = %s", schemaColumn, Text(database), nameColumn, Text(table))
}

// Describe reads a table in one round trip. It returns nil if there is no such table.
func (c Catalog) Describe(ctx context.Context, name sqltable.Name) (*sqltable.Table, error) {
	database := cmp.Or(name.Schema, c.Database)
	at := func(schema, table string) string { return Where(database, name.Table, schema, table) }
	where := at("table_schema", "table_name")
	detail := &Detail{Unique: map[string][]string{}, Triggers: map[string]string{}}
	t := &sqltable.Table{Name: name, Quoted: Quote(database) + "." + Quote(name.Table), Detail: detail}
	var queries []string
	var parsers []func(*sqltable.Table, [][]string)
	read := func(parse func(*sqltable.Table, [][]string), query string) {
		queries = append(queries, query)
		parsers = append(parsers, parse)
	}
	if c.Constraints {
		// The checksum comes first, so that the guard detects any later change.
		checksum := `select sum(crc32(concat_ws(' ', hex(column_name), hex(column_type), hex(collation_name),
			hex(is_nullable), hex(extra), hex(column_comment)))) from information_schema.columns` + where
		read(func(t *sqltable.Table, rows [][]string) { t.Guard = "(" + checksum + ") = " + Text(rows[0][0]) }, checksum)
		read(parseTriggers, "select trigger_name, action_statement from information_schema.triggers"+
			at("event_object_schema", "event_object_table"))
	}
	read(parseTable, `select table_type, engine, table_comment,
		(select transactions from information_schema.engines e where e.engine = t.engine)
		from information_schema.tables t`+where)
	read(parseColumns, `select column_name, column_type, collation_name, is_nullable, column_default is null,
		generation_expression, lower(extra), column_comment
		from information_schema.columns`+where+" order by ordinal_position")
	read(parseIndexes, "select index_name, column_name, sub_part, non_unique from information_schema.statistics"+where+
		" and (non_unique = 0 or index_name = '"+PrefixIndex+"') order by index_name, seq_in_index")
	if c.MariaDB {
		read(parseChecks, "select check_clause from information_schema.check_constraints"+
			at("constraint_schema", "table_name"))
	} else if c.Constraints {
		read(parseChecks, `select check_clause from information_schema.table_constraints t
			join information_schema.check_constraints c using (constraint_schema, constraint_name)`+
			at("t.table_schema", "t.table_name")+" and t.constraint_type = 'CHECK' and t.enforced = 'YES'")
	}
	results, err := c.Query(ctx, strings.Join(queries, "; "))
	if err != nil {
		return nil, err
	}
	for i, parse := range parsers {
		parse(t, results[i])
	}
	if !t.Exists {
		return nil, nil
	}
	return t, nil
}

func parseTriggers(t *sqltable.Table, rows [][]string) {
	for _, row := range rows {
		DetailOf(t).Triggers[row[0]] = row[1]
		t.Strict = true
	}
}

func parseTable(t *sqltable.Table, rows [][]string) {
	if len(rows) == 0 {
		return
	}
	row := rows[0]
	t.Exists = true
	t.Comment = row[2]
	detail := DetailOf(t)
	detail.TableType = row[0]
	detail.Engine = row[1]
	detail.Transactional = row[3] == "YES"
}

func parseColumns(t *sqltable.Table, rows [][]string) {
	for _, row := range rows {
		typ := newType(row[1])
		typ.Collation = row[2]
		typ.notNull = row[3] == "NO"
		autoIncrement := strings.Contains(row[6], "auto_increment")
		typ.Invisible = strings.Contains(row[6], "invisible")
		t.Columns = append(t.Columns, &sqltable.Column{
			Name: row[0], Quoted: Quote(row[0]), Type: row[1], Comment: row[7], Detail: typ,
			NotNull: typ.notNull, Required: typ.notNull && row[4] == "1" && !autoIncrement, Generated: row[5] != "",
			Document: typ.kind == tabledef.JSON, Number: typ.IsInteger() || typ.kind == tabledef.Decimal,
			AutoIncrement: autoIncrement, Conversion: typ.conversion(), Precision: typ.Size(0),
		})
	}
}

func parseIndexes(t *sqltable.Table, parts [][]string) {
	detail := DetailOf(t)
	for len(parts) > 0 {
		name := parts[0][0]
		unique := parts[0][3] == "0"
		exact := true
		var columns, usable []string
		for ; len(parts) > 0 && parts[0][0] == name; parts = parts[1:] {
			columns = append(columns, parts[0][1])
			exact = exact && parts[0][1] != "" && parts[0][2] == ""
		}
		if exact {
			usable = columns
		}
		if unique {
			detail.Unique[name] = usable
		}
		switch {
		case name == PrefixIndex:
			t.Key = columns
			detail.PrefixKey = true
			detail.ExactKey = false
		case name == "PRIMARY" && !detail.PrefixKey:
			t.Key = columns
			detail.ExactKey = exact
		default:
			t.Unique = append(t.Unique, usable)
		}
	}
}

func parseChecks(t *sqltable.Table, rows [][]string) {
	for _, row := range rows {
		check := slices.DeleteFunc(Syntax.Scan(row[0]), func(t sqllex.Token) bool { return t.Is("(", ")") })
		if len(check) != 2 || !check[0].Is("json_valid") {
			t.Strict = true
		} else if c := t.ColumnFold(check[1].Text); c != nil {
			TypeOf(c).CheckedJSON = true
		}
	}
}
