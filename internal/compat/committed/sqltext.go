package committed

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/resource"
)

const (
	// keyExpression is entityKey in CEL.
	keyExpression   = `("` + resource.MetadataEntityKey + `" in metadata ? metadata.` + resource.MetadataEntityKey + ` : key)`
	deleteCondition = `type == "` + resource.TypeDelete + `"`
)

// binaryType matches the column types whose values are base64 in an entity.
var binaryType = regexp.MustCompile(`(?i)^(bytea|(tiny|medium|long)?blob|(var)?binary)\b[^\[]*$`)

// decoded returns the expression that converts a value for its column.
func decoded(c document.Column, value string) resource.Expression {
	if binaryType.MatchString(c.Type) {
		value = "base64Decode(" + value + ")"
	}
	return resource.Expression(value)
}

// tableMapping returns the configuration of the SQL sink for a syncable. A deletion has no data, so its row is
// identified by the entity's key.
func tableMapping(dialect document.Dialect, t *document.Table) resource.Table {
	if len(t.Key) == 0 || t.KeyColumn != "" && !slices.Equal(t.Key, []string{t.KeyColumn}) {
		return resource.Table{Statements: rowStatements(dialect, t)}
	}
	mapping := resource.Table{Table: t.Name, NoCreate: true, Delete: deleteCondition, Upsert: map[string]resource.Column{}}
	columns := map[string]resource.Column{}
	for _, c := range t.Columns {
		part, key := slices.Index(t.Key, c.Name), keyExpression
		if part < 0 {
			columns[c.Name] = resource.Column{Value: decoded(c, c.Value)}
			continue
		}
		if len(t.Key) > 1 {
			key = fmt.Sprintf("parseJSON(%s)[%d]", key, part)
		}
		mapping.Upsert[c.Name] = resource.Column{Value: decoded(c, deleteCondition+" ? dyn("+key+") : "+c.Value)}
	}
	if len(columns) > 0 {
		mapping.Columns.Each = columns
	}
	return mapping
}

// rowStatements returns the statements for a table whose deletions do not use a primary key.
func rowStatements(dialect document.Dialect, t *document.Table) map[string]resource.Statements {
	statements, table := map[string]resource.Statements{}, quoteTable(dialect, t.Name)
	var insert resource.Statement
	var names, parameters, updates []string
	for i, c := range t.Columns {
		name, parameter, first := quote(dialect, c.Name), fmt.Sprint("$", i+1), "$1"
		update := name + " = excluded." + name
		if dialect == document.MySQL {
			parameter, first, update = "?", "?", name+" = values("+name+")"
		}
		names, parameters, updates = append(names, name), append(parameters, parameter), append(updates, update)
		insert.Args = append(insert.Args, decoded(c, c.Value))
		if c.Name == t.KeyColumn {
			statements[resource.TypeDelete] = resource.Statements{{
				SQL: "delete from " + table + " where " + name + " = " + first, Args: []resource.Expression{decoded(c, keyExpression)},
			}}
		}
	}
	insert.SQL = "insert into " + table + " (" + strings.Join(names, ", ") + ") values (" + strings.Join(parameters, ", ") + ")"
	switch {
	case len(t.Key) == 0:
	case dialect == document.MySQL:
		insert.SQL += " on duplicate key update " + strings.Join(updates, ", ")
	default:
		insert.SQL += " on conflict " + quoteList(dialect, t.Key) + " do update set " + strings.Join(updates, ", ")
	}
	statements[resource.TypeUpsert] = resource.Statements{insert}
	return statements
}

// createStatement returns the SQL that creates a syncable's table and indexes atomically.
func createStatement(dialect document.Dialect, t *document.Table) string {
	table, indexes := quoteTable(dialect, t.Name), ""
	var parts []string
	for _, c := range t.Columns {
		parts = append(parts, quote(dialect, c.Name)+" "+c.Type)
	}
	if len(t.Key) > 0 {
		parts = append(parts, "primary key "+quoteList(dialect, t.Key))
	}
	for _, index := range t.Indexes {
		if name, columns := quote(dialect, index.Name), quoteList(dialect, index.Columns); dialect == document.MySQL {
			parts = append(parts, "index "+name+" "+columns)
		} else {
			indexes += "; create index if not exists " + name + " on " + table + " " + columns
		}
	}
	return "create table if not exists " + table + " (" + strings.Join(parts, ", ") + ")" + indexes
}

func quote(dialect document.Dialect, name string) string {
	mark := `"`
	if dialect == document.MySQL {
		mark = "`"
	}
	return mark + strings.ReplaceAll(name, mark, mark+mark) + mark
}

// quoteTable quotes a table name that may be qualified.
func quoteTable(dialect document.Dialect, name string) string {
	if schema, table, qualified := strings.Cut(name, "."); qualified {
		return quote(dialect, schema) + "." + quote(dialect, table)
	}
	return quote(dialect, name)
}

func quoteList(dialect document.Dialect, names []string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = quote(dialect, name)
	}
	return "(" + strings.Join(quoted, ", ") + ")"
}
