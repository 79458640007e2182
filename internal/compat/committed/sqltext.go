package committed

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/compat/committed/projection"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

const deleteCondition = `type == "` + resource.TypeDelete + `"`

// expression returns the expression for a column's value. Without conversions, it must decode bytes itself.
func (v *version) expression(c document.Column, value string) resource.Expression {
	if !v.Converts && c.Conversion() == resource.AsBytes {
		value = "base64Decode(" + value + ")"
	}
	return resource.Expression(value)
}

// tableMapping returns the configuration of the SQL sink for a syncable. A deletion has no data, so its row is
// identified by the entity's key.
func tableMapping(c *catalog, dialect document.Dialect, v *version) resource.Table {
	t := v.Table
	if t.Projection != nil {
		return projectionMapping(c, dialect, t)
	}
	if usesRowStatements(t) {
		return resource.Table{Statements: rowStatements(dialect, v)}
	}
	mapping := resource.Table{Table: t.Name, NoCreate: true, Delete: deleteCondition, Upsert: map[string]resource.Column{}}
	columns := map[string]resource.Column{}
	mapping.CommittedColumns = map[string]resource.CommittedValue{}
	for _, c := range t.Columns {
		part, key := slices.Index(t.Key, c.Name), projection.KeyExpression
		as := c.Conversion()
		converts := as == resource.AsBytes || (as != "" && part < 0) // the sink must be able to compare keys
		if v.Converts && (converts || c.Select != "") {
			mapping.CommittedColumns[c.Name] = resource.CommittedValue{Select: c.Select, As: as}
		}
		if part < 0 {
			columns[c.Name] = resource.Column{Value: v.expression(c, c.Value)}
			continue
		}
		if len(t.Key) > 1 {
			key = fmt.Sprintf("parseJSON(%s)[%d]", key, part)
		}
		mapping.Upsert[c.Name] = resource.Column{Value: v.expression(c, deleteCondition+" ? dyn("+key+") : "+c.Value)}
	}
	if len(columns) > 0 {
		mapping.Columns.Each = columns
	}
	return mapping
}

// usesRowStatements reports whether t is the table of a SQL syncable whose deletions do not use a primary key.
func usesRowStatements(t *document.Table) bool {
	return t.Projection == nil && (len(t.Key) == 0 || t.KeyColumn != "" && !slices.Equal(t.Key, []string{t.KeyColumn}))
}

// rowStatements returns the statements for a table for which usesRowStatements is true.
func rowStatements(dialect document.Dialect, v *version) map[string]resource.Statements {
	t := v.Table
	statements, table := map[string]resource.Statements{}, dialect.QuoteTable(t.Name)
	var insert resource.Statement
	var names, parameters, updates []string
	for i, c := range t.Columns {
		name, parameter, first := dialect.Quote(c.Name), fmt.Sprint("$", i+1), "$1"
		update := name + " = excluded." + name
		if dialect == document.MySQL {
			parameter, first, update = "?", "?", name+" = values("+name+")"
		}
		names, parameters, updates = append(names, name), append(parameters, parameter), append(updates, update)
		var how []resource.CommittedValue
		if v.Converts {
			how = append(how, resource.CommittedValue{Select: c.Select, As: c.Conversion()})
		}
		insert.Args, insert.Committed = append(insert.Args, v.expression(c, c.Value)), append(insert.Committed, how...)
		if c.Name == t.KeyColumn {
			statements[resource.TypeDelete] = resource.Statements{{
				SQL: "delete from " + table + " where " + name + " = " + first, Args: []resource.Expression{v.expression(c, projection.KeyExpression)},
				Committed: how,
			}}
			// The key of an erased stream may be any text, which another type could reject or convert to another row's key.
			erase := statements[resource.TypeDelete][0]
			if as := c.Conversion(); v.Converts && (as == resource.AsInteger || as == resource.AsNumber) {
				erase.When = `key.matches("^-?[0-9]+$")`
			}
			if erase.When != "" || c.IsText() {
				statements[event.Tombstone] = resource.Statements{erase}
			}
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
	table, indexes := dialect.QuoteTable(t.Name), ""
	var parts []string
	for _, c := range t.Columns {
		parts = append(parts, dialect.Quote(c.Name)+" "+c.Type)
	}
	if len(t.Key) > 0 {
		parts = append(parts, "primary key "+quoteList(dialect, t.Key))
	}
	for _, index := range t.Indexes {
		if name, columns := dialect.Quote(index.Name), quoteList(dialect, index.Columns); dialect == document.MySQL {
			parts = append(parts, "index "+name+" "+columns)
		} else {
			indexes += "; create index if not exists " + name + " on " + table + " " + columns
		}
	}
	return "create table if not exists " + table + " (" + strings.Join(parts, ", ") + ")" + indexes
}

func quoteList(dialect document.Dialect, names []string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = dialect.Quote(name)
	}
	return "(" + strings.Join(quoted, ", ") + ")"
}
