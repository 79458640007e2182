package mysql

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// declaredTypes holds the column types that the binlog does not identify. MariaDB logs uuid, inet6 and inet4 as binary
// and json as longtext, and both products log tinyint(1) as tinyint. The old temporal formats, to which any ALTER TABLE
// can convert a column, are logged without their precision. The catalog can be ahead of the stream, so the checkpoint
// stores these types and follows them through DDL statements.
//
// Each entry is a type, a space and a lower-case column name. A list is sorted, and is nil only in the checkpoint of a
// release that did not record types.
type declaredTypes []string

// The declared types other than uuid, inet6 and inet4.
const (
	declaredBinary = "binary" // binary(16) or binary(4)
	declaredJSON   = "json"
	declaredBool   = "tinyint(1)"
	// declaredPrecision is followed by a temporal column's digits of fractional seconds, or by ? if they are unknown.
	declaredPrecision = "precision:"
)

// temporalType matches a type that can have fractional seconds, and captures its precision. The catalog appends a
// comment to a type in an old format.
var temporalType = regexp.MustCompile(`^(?:time|datetime|timestamp)(?:\(0*([0-6])\))?(?:$|[ _]/\*)`)

// precisionOf returns the digits of fractional seconds of a declared type.
func precisionOf(declared string) (digits int, known bool) {
	text, temporal := strings.CutPrefix(declared, declaredPrecision)
	if !temporal || len(text) != 1 || text < "0" || text > "6" {
		return 0, false
	}
	return int(text[0] - '0'), true
}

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
	if match := temporalType.FindStringSubmatch(typ); match != nil {
		return declaredPrecision + cmp.Or(match[1], "0")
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

// withPrecisions adds the precisions that releases up to 0.5 did not record. columns is tableState.Columns.
func (d declaredTypes) withPrecisions(columns []string) declaredTypes {
	types := d.byColumn()
	for _, entry := range columns {
		parts := strings.SplitN(entry, " ", 3)
		if name := strings.ToLower(parts[2]); types[name] == "" && temporalType.MatchString(parts[0]) {
			types[name] = declaredAs(parts[0])
		}
	}
	return newDeclaredTypes(types)
}

// withoutPrecisions marks the precisions for which doubtful returns true as unknown. They must not be guessed, because a
// value of one precision is often valid in another.
func (d declaredTypes) withoutPrecisions(doubtful func(column, typ string, digits int) bool) declaredTypes {
	types := d.byColumn()
	for column, typ := range types {
		if digits, known := precisionOf(typ); known && doubtful(column, typ, digits) {
			types[column] = declaredPrecision + "?"
		}
	}
	return newDeclaredTypes(types)
}

// confirmedBy keeps only the fractional precisions that other has too.
func (d declaredTypes) confirmedBy(other declaredTypes) declaredTypes {
	types := other.byColumn()
	return d.withoutPrecisions(func(column, typ string, digits int) bool { return digits > 0 && types[column] != typ })
}

// checkedAgainst keeps only the precisions that the catalog does not contradict. The statement that changed one may be
// further on in the binlog, but it may also have run earlier without being logged. Whole seconds are kept if the column
// has left the old format, as it does by default when it gains a fraction. The binlog shows that change.
func (d declaredTypes) checkedAgainst(catalog *table) declaredTypes {
	types := catalog.types.byColumn()
	return d.withoutPrecisions(func(column, typ string, digits int) bool {
		differs := types[column] != "" && types[column] != typ
		return differs && (digits > 0 || catalog.hasOldFormat(column))
	})
}

// assumedTypes returns the types to use for a table until the stream has caught up with the catalog. Fractional
// precisions are unknown until then, unless they are among the expected types.
func (t *table) assumedTypes(expected declaredTypes) declaredTypes {
	if !t.mariadb {
		return t.types
	}
	return t.types.confirmedBy(expected)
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
