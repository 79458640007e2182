package mysql

import (
	"maps"
	"slices"
	"strings"
)

// declaredTypes holds the column types that the binlog does not identify. MariaDB logs uuid, inet6 and inet4 as binary
// and json as longtext, and both products log tinyint(1) as tinyint. The catalog can be ahead of the stream, so the
// checkpoint stores these types and follows them through DDL statements.
//
// Each entry is a type, a space and a lower-case column name. A list is sorted, and is nil only in the checkpoint of a
// release that did not record types.
type declaredTypes []string

// The declared types other than uuid, inet6 and inet4.
const (
	declaredBinary = "binary" // binary(16) or binary(4)
	declaredJSON   = "json"
	declaredBool   = "tinyint(1)"
)

// declaredAs returns the declared type for a type in the catalog's notation, or "" if the binlog identifies it.
func declaredAs(typ string) string {
	switch typ {
	case "uuid", "inet6", "inet4", declaredBool:
		return typ
	case "binary(16)", "binary(4)":
		return declaredBinary
	case "bool", "boolean":
		return declaredBool
	}
	return ""
}

// newDeclaredTypes converts a map from column names to types. It omits empty types.
func newDeclaredTypes(types map[string]string) declaredTypes {
	d := declaredTypes{}
	for name, typ := range types {
		if typ != "" {
			d = append(d, typ+" "+strings.ToLower(name))
		}
	}
	slices.Sort(d)
	return d
}

// byColumn returns the types by lower-case column name.
func (d declaredTypes) byColumn() map[string]string {
	types := make(map[string]string, len(d))
	for _, entry := range d {
		typ, name, _ := strings.Cut(entry, " ")
		types[name] = typ
	}
	return types
}

// altered returns the types after an ALTER TABLE statement.
func (d declaredTypes) altered(e *effect) declaredTypes {
	before := d.byColumn()
	types := maps.Clone(before)
	for from := range e.renames {
		delete(types, from)
	}
	for from, to := range e.renames {
		if to != "" {
			types[to] = before[from]
		}
	}
	for _, c := range e.declared {
		if _, exists := types[c.name]; !exists || !c.optional {
			types[c.name] = c.typ
		}
	}
	return newDeclaredTypes(types)
}

// declaration is a column that a statement defines. optional is set by IF NOT EXISTS.
type declaration struct {
	name, typ string
	optional  bool
}

// tableElements are the words that start an element of a table's definition other than a column.
var tableElements = []string{"constraint", "primary", "unique", "foreign", "check", "index", "key", "fulltext", "spatial", "partition", "like"}

// declarations parses a list of column definitions and constraints, as in CREATE TABLE.
func (s *statement) declarations() (all []declaration) {
	for _, clause := range s.clauses() {
		if !clause.acceptAny(tableElements...) {
			all = append(all, clause.declaration())
		}
	}
	return all
}

// declaration parses a column definition.
func (s *statement) declaration() declaration {
	d := declaration{name: s.column()}
	typ, checked, validated := s.columnType(), false, false
	if s.accept("zerofill") {
		return d
	}
	for ; len(s.words) > 0; s.next() {
		if s.accept("check", "(") {
			checked, validated = true, s.accept("json_valid", "(") && s.column() == d.name && s.accept(")", ")")
		}
	}
	// In MariaDB, json is a longtext with a check that another check replaces.
	if d.typ = declaredAs(typ); typ == "json" && !checked || (typ == "json" || typ == "longtext") && validated {
		d.typ = declaredJSON
	}
	return d
}

// alteredDeclarations returns the columns that the clauses of an ALTER TABLE statement add or redefine.
func (s *statement) alteredDeclarations() (all []declaration) {
	for _, clause := range s.clauses() {
		changes := clause.accept("change")
		if !changes && !clause.acceptAny("add", "modify") {
			continue
		}
		clause.accept("column")
		clause.accept("if", "exists")
		optional := clause.accept("if", "not", "exists")
		if changes {
			clause.column()
		}
		if list := clause.group(); list != nil {
			clause = list
		}
		for _, d := range clause.declarations() {
			d.optional = optional
			all = append(all, d)
		}
	}
	return all
}
