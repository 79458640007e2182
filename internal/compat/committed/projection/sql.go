package projection

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/resource"
)

// sql is a part of a statement. Its elements have the types string, arg and sql.
type sql []any

// arg is a parameter of a statement, and the CEL expression for its value.
type arg struct {
	expression string
	resource.CommittedValue
}

// required returns the argument for a path that the entity must have.
func required(p document.Path, conversion string) arg {
	missing := "the entity's data has no value at " + p.Text
	return arg{p.Expression, resource.CommittedValue{Select: p.Select, As: conversion, Missing: missing}}
}

// joined returns parts with a separator between them.
func joined[T any](parts []T, separator string) (all sql) {
	for i, part := range parts {
		if i > 0 {
			all = append(all, separator)
		}
		all = append(all, part)
	}
	return all
}

// dialect generates the SQL that differs between the databases.
type dialect struct{ document.Dialect }

func (d dialect) choose(postgres, mysql any) any {
	if d.Dialect == document.MySQL {
		return mysql
	}
	return postgres
}

// statement returns a statement that runs if a condition is true.
func (d dialect) statement(when string, parts ...any) resource.Statement {
	s := resource.Statement{When: resource.Expression(when)}
	var text strings.Builder
	var write func(parts sql)
	write = func(parts sql) {
		for _, part := range parts {
			switch part := part.(type) {
			case sql:
				write(part)
			case arg:
				s.Args, s.Committed = append(s.Args, resource.Expression(part.expression)), append(s.Committed, part.CommittedValue)
				write(sql{d.choose("$"+strconv.Itoa(len(s.Args)), "?")})
			default:
				text.WriteString(part.(string))
			}
		}
	}
	write(parts)
	s.SQL = text.String()
	return s
}

// text returns SQL that has no arguments.
func (d dialect) text(parts ...any) string { return d.statement("", parts...).SQL }

// hash returns the SHA-256 of a string.
func (d dialect) hash(text any) any {
	return d.choose(sql{"sha256(convert_to(", text, "::text, 'UTF8'))"}, sql{"unhex(sha2(convert(", text, " using utf8mb4), 256))"})
}

// upsert returns the statement that writes one row. The first keys of its columns are the primary key.
func (d dialect) upsert(table string, keys int, columns []string, values []any) sql {
	var quoted, updates []any
	for i, name := range columns {
		name = d.Quote(name)
		if quoted = append(quoted, name); i >= keys {
			updates = append(updates, sql{name, " = ", d.choose("excluded."+name, "values("+name+")")})
		}
	}
	return sql{
		"insert into ", d.QuoteTable(table), " (", joined(quoted, ", "), ") values (", joined(values, ", "), ") ",
		d.choose(sql{"on conflict (", joined(quoted[:keys], ", "), ") do update set "}, "on duplicate key update "), joined(updates, ", "),
	}
}

// attributes matches what follows the type in a column's definition.
var attributes = regexp.MustCompile(`(?i) (not|null|default|unique|primary|references|check|collate|constraint|generated|compression|storage)\b.*`)

// assignable converts text from a helper table so that it can be assigned to a column. MySQL needs no conversion.
// Character types get no cast, which would truncate silently.
func (d dialect) assignable(text sql, c document.Column) sql {
	switch {
	case d.Dialect == document.MySQL, c.IsText(), c.Conversion() == resource.AsBytes:
		return text
	case c.Conversion() == resource.AsInteger: // serial is not a type
		return sql{"cast(", text, " as numeric)"}
	}
	return sql{"cast(", text, " as ", attributes.ReplaceAllString(c.Type, ""), ")"}
}
