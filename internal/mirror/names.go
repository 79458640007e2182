package mirror

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

const recordsTable = "gesta_tables"

const renameRemedy = "choose another name in the subscription's tables field"

// internalTables lists the tables that the SQL sinks maintain.
var internalTables = []string{"gesta_cursors", "gesta_deleted", "gesta_columns", recordsTable}

// Naming holds a database's rules for the names of tables and columns.
type Naming struct {
	// DefaultSchema is the schema for tables of the source's default schema. It is empty if the database has no
	// schemas, in which case Name.Schema is always empty.
	DefaultSchema string
	// MaxBytes and MaxRunes limit the length of a name, and MaxRune its characters, unless they are 0.
	MaxBytes, MaxRunes int
	MaxRune            rune
	// FoldTables and FoldColumns are set if names that differ only in case are equal.
	FoldTables, FoldColumns bool
}

// settingsOf returns the entry of the subscription's tables field for a source table. It is empty if there is none.
func (s *Sink[C]) settingsOf(def *tabledef.Table) resource.MirroredTable {
	table, found := s.settings[resource.TableName{Schema: def.Schema, Table: def.Name}]
	if !found && def.DefaultSchema {
		return s.settings[resource.TableName{Table: def.Name}]
	}
	return table
}

// target returns the name of a source table's copy.
func (s *Sink[C]) target(n Naming, def *tabledef.Table) Name {
	name := resource.TableName{Schema: def.Schema, Table: def.Name}
	if chosen := s.settingsOf(def).Name; chosen != "" {
		name = resource.ParseTableName(chosen)
	} else if def.DefaultSchema {
		name.Schema = ""
	}
	if n.DefaultSchema == "" && name.Schema != "" {
		return Name{Table: n.shorten(name.Schema + "__" + name.Table)}
	}
	return Name{Schema: n.shorten(cmp.Or(name.Schema, n.DefaultSchema)), Table: n.shorten(name.Table)}
}

// recordName returns the name of a table's record, which is the same for all names that the database treats as equal.
func (n Naming) recordName(name Name) string {
	if n.FoldTables {
		return strings.ToLower(name.String())
	}
	return name.String()
}

func (n Naming) fold(column string) string {
	if n.FoldColumns {
		return strings.ToLower(column)
	}
	return column
}

// column returns the column of t that has the name of a source column, or nil.
func (n Naming) column(t *Table, name string) *Column {
	name = n.shorten(name)
	if c := t.Column(name); c != nil || !n.FoldColumns {
		return c
	}
	if i := slices.IndexFunc(t.Columns, func(c *Column) bool { return strings.EqualFold(c.Name, name) }); i >= 0 {
		return t.Columns[i]
	}
	return nil
}

// withSuffix appends a suffix to a name, which it truncates as necessary.
func (n Naming) withSuffix(name, suffix string) string {
	for n.MaxBytes > 0 && len(name+suffix) > n.MaxBytes || n.MaxRunes > 0 && utf8.RuneCountInString(name+suffix) > n.MaxRunes {
		_, size := utf8.DecodeLastRuneInString(name)
		name = name[:len(name)-size]
	}
	return name + suffix
}

// shorten returns a name unchanged if the database allows it. Otherwise, it returns as much of it as fits, and a hash.
func (n Naming) shorten(name string) string {
	allowed := name
	if tooHigh := func(r rune) bool { return n.MaxRune > 0 && r > n.MaxRune }; strings.ContainsFunc(name, tooHigh) {
		allowed = strings.Join(strings.FieldsFunc(name, tooHigh), "")
	}
	if n.withSuffix(allowed, "") == name {
		return name
	}
	return n.withSuffix(allowed, fmt.Sprintf("_%08x", crc32.ChecksumIEEE([]byte(name))))
}

// unusedName returns base with a suffix, shortened and numbered as necessary to be the name of no column in t or def.
func (n Naming) unusedName(t *Table, def *tabledef.Table, base, suffix string) string {
	for i, name := 2, n.withSuffix(base, suffix); ; i, name = i+1, n.withSuffix(base, fmt.Sprint(suffix, "_", i)) {
		defined := func(c tabledef.Column) bool { return n.fold(c.Name) == n.fold(name) }
		if n.column(t, name) == nil && !slices.ContainsFunc(def.Columns, defined) {
			return name
		}
	}
}

// check fails if a definition is malformed, or if the database cannot keep its names apart.
func (n Naming) check(def *tabledef.Table, name Name) error {
	const exclude = "leave the table out of the subscription's topics"
	source := def.QualifiedName()
	switch {
	case name.Schema == n.DefaultSchema && slices.Contains(internalTables, strings.ToLower(name.Table)):
		return blockedFailure(source, "", "the name %s is reserved in the target; %s", name, renameRemedy)
	case len(def.Columns) == 0:
		return blockedFailure(source, "", "table %s has no captured columns; %s", source, exclude)
	}
	seen := make(map[string]string, len(def.Columns))
	for _, c := range def.Columns {
		other, taken := seen[n.fold(c.Name)]
		switch seen[n.fold(c.Name)] = c.Name; {
		case taken:
			return blockedFailure(source, c.Name, "the target does not distinguish the columns %s and %s of %s; %s",
				other, c.Name, source, exclude)
		case !knownType(&c.Type):
			return blockedFailure(source, c.Name, "column %s has a type of the unknown kind %q; upgrade this node", c.Name, c.Type.Kind)
		}
	}
	for _, key := range def.Key {
		if def.Index(key) < 0 {
			return blockedFailure(source, key, "key column %s of %s is not captured; %s", key, source, exclude)
		}
	}
	return nil
}

var kinds = []tabledef.Kind{
	tabledef.Bool, tabledef.Int, tabledef.Year, tabledef.Decimal, tabledef.Float, tabledef.Text, tabledef.Bytes,
	tabledef.UUID, tabledef.Date, tabledef.Time, tabledef.Duration, tabledef.Timestamp, tabledef.TimestampTZ,
	tabledef.JSON, tabledef.JSONText, tabledef.Enum, tabledef.Set, tabledef.Other,
}

func knownType(t *tabledef.Type) bool {
	if t.Kind == tabledef.Array {
		return t.Element != nil && knownType(t.Element)
	}
	return slices.Contains(kinds, t.Kind)
}
