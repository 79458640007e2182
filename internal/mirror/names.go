package mirror

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/mirror/tabledef"
)

const recordsTable = "gesta_tables"

// internalTables lists the tables that the SQL sinks maintain.
var internalTables = []string{"gesta_cursors", "gesta_deleted", "gesta_columns", recordsTable}

// target returns the name of a source table's copy.
func (n Naming) target(def *tabledef.Table) Name {
	switch {
	case def.DefaultSchema:
		return Name{n.DefaultSchema, def.Name}
	case n.DefaultSchema != "":
		return Name{def.Schema, def.Name}
	}
	return Name{Table: def.Schema + "__" + def.Name}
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

// column returns the column of t that a name refers to, or nil.
func (n Naming) column(t *Table, name string) *Column {
	if c := t.Column(name); c != nil || !n.FoldColumns {
		return c
	}
	if i := slices.IndexFunc(t.Columns, func(c *Column) bool { return strings.EqualFold(c.Name, name) }); i >= 0 {
		return t.Columns[i]
	}
	return nil
}

func (n Naming) fits(name string) bool {
	return (n.MaxBytes == 0 || len(name) <= n.MaxBytes) && (n.MaxRunes == 0 || utf8.RuneCountInString(name) <= n.MaxRunes)
}

func (n Naming) limit() string {
	if n.MaxBytes > 0 {
		return fmt.Sprint(n.MaxBytes, " bytes")
	}
	return fmt.Sprint(n.MaxRunes, " characters")
}

// unusedName returns base with a suffix, shortened and numbered as necessary to be the name of no column in t or def.
func (n Naming) unusedName(t *Table, def *tabledef.Table, base, suffix string) string {
	for i, end := 2, suffix; ; i, end = i+1, fmt.Sprint(suffix, "_", i) {
		for !n.fits(base + end) {
			_, size := utf8.DecodeLastRuneInString(base)
			base = base[:len(base)-size]
		}
		defined := func(c tabledef.Column) bool { return n.fold(c.Name) == n.fold(base+end) }
		if n.column(t, base+end) == nil && !slices.ContainsFunc(def.Columns, defined) {
			return base + end
		}
	}
}

// check fails if a definition is malformed, or if the database cannot keep its names apart.
func (n Naming) check(def *tabledef.Table) error {
	const exclude = "leave the table out of the subscription's topics"
	name, source := n.target(def), def.QualifiedName()
	switch {
	case !n.fits(name.Schema) || !n.fits(name.Table):
		return blockedFailure(source, "", "the name %s exceeds the target's limit of %s; %s", name, n.limit(), exclude)
	case name.Schema == n.DefaultSchema && slices.Contains(internalTables, strings.ToLower(name.Table)):
		return blockedFailure(source, "", "the name %s is reserved in the target; %s", name, exclude)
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
		case !n.fits(c.Name):
			return blockedFailure(source, c.Name, "the name of column %s exceeds the target's limit of %s; %s",
				c.Name, n.limit(), exclude)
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
