package projection

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/base/text/stabletext"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/resource"
)

// helper is the table of an aggregate or a lookup.
type helper struct {
	name string
	// key names the column of the primary key. The name includes a hash of the definition, so a table that Committed or
	// another projection has left behind lacks it.
	key     string
	columns []helperColumn
}

// helperKey matches the key column of any helper table: Committed's two kinds, and helper.key.
var helperKey = regexp.MustCompile(`^(child_key|lookup_key|key_[0-9a-f]{8})$`)

// IsHelperKey reports whether a column's name identifies its table as a helper table of Gesta or of Committed.
func IsHelperKey(column string) bool { return helperKey.MatchString(column) }

// helperColumn is a column of a helper table, and its value for an upsert.
type helperColumn struct {
	name       string
	definition any // nil for the column that has the type of the parent's key
	value      any
	indexed    bool
}

// The names of the columns in helper tables. i is the index of a field, or of a joined column.
const (
	parentColumn = "parent"
	sortColumn   = "sort_key"
)

func fieldColumn(i int) string     { return "field_" + strconv.Itoa(i) }
func referenceColumn(i int) string { return "reference_" + strconv.Itoa(i) }
func valueColumn(i int) string     { return "value_" + strconv.Itoa(i) }

func (d dialect) textType() any { return d.choose("text", "longtext collate utf8mb4_bin") }
func (d dialect) hashType() any { return d.choose("bytea", "binary(32)") }

// helperOf returns the helper table of an aggregate or a lookup.
func (t *translator) helperOf(s *document.Source) *helper {
	h := &helper{}
	if s.Aggregate != nil {
		h.name, h.columns = s.Aggregate.Table, t.childColumns(s)
	} else {
		h.name, h.columns = s.Lookup.Table, t.entryColumns(s.Lookup)
	}
	definition := []string{s.Topic, strings.ToLower(t.key().Type)}
	for _, c := range h.columns {
		definition = append(definition, c.name)
		if c.definition != nil {
			definition = append(definition, t.text(c.definition))
		}
	}
	sum := sha256.Sum256([]byte(stabletext.Quote(definition)))
	h.key = fmt.Sprintf("key_%x", sum[:4])
	return h
}

// fieldColumns returns a column for each field that is copied from the entity.
func (t *translator) fieldColumns(fields []document.Field) (all []helperColumn) {
	for i, f := range fields {
		if !f.IsJoined() {
			all = append(all, helperColumn{name: fieldColumn(i), definition: t.textType(), value: required(f.From, resource.AsJSON)})
		}
	}
	return all
}

// childColumns returns the columns of an aggregate's children. A reference is the key of a lookup's entry.
func (t *translator) childColumns(s *document.Source) []helperColumn {
	a := s.Aggregate
	sort := helperColumn{name: sortColumn, definition: t.textType(), value: required(a.SortKey, resource.AsText)}
	if a.Numeric {
		sort.definition, sort.value = t.choose("numeric", "double"), required(a.SortKey, resource.AsNumber)
	}
	all := append([]helperColumn{{name: parentColumn, value: t.rowKey(s)[0], indexed: true}, sort}, t.fieldColumns(a.Fields)...)
	for i, f := range a.Fields {
		if slices.ContainsFunc(a.Fields, func(other document.Field) bool { return other.Join.On == f.Name }) {
			all = append(all, helperColumn{referenceColumn(i), t.hashType(), t.hash(required(f.From, resource.AsText)), true})
		}
	}
	return all
}

// entryColumns returns the columns of a lookup's entries: the fields, and a converted value for each joined column.
func (t *translator) entryColumns(l *document.Dictionary) []helperColumn {
	all := t.fieldColumns(l.Fields)
	for i, f := range t.joinedColumns {
		if f.Join.Lookup != l.Name {
			continue
		}
		conversion, definition := t.table.Column(f.Name).Conversion(), t.textType()
		if conversion == resource.AsBytes {
			definition = t.choose("bytea", "longblob")
		}
		from := l.Fields[document.FieldIndex(l.Fields, f.Join.Select)].From
		all = append(all, helperColumn{name: valueColumn(i), definition: definition, value: required(from, conversion)})
	}
	return all
}

// store returns the statement that writes an entity to a helper table.
func (t *translator) store(h *helper) sql {
	columns, values := []string{h.key}, []any{t.hash(entityKey)}
	for _, c := range h.columns {
		columns, values = append(columns, c.name), append(values, c.value)
	}
	return t.upsert(h.name, 1, columns, values)
}

// forget returns the statement that removes an entity from a helper table.
func (t *translator) forget(h *helper) sql {
	return sql{"delete from ", t.QuoteTable(h.name), " where ", h.key, " = ", t.hash(entityKey)}
}

// HelperTable holds the SQL that manages a helper table.
type HelperTable struct {
	Name string
	// Probe is a query that fails unless the table exists and has the expected form.
	Probe string
	// Create creates the table atomically. The projection's table must exist.
	Create string
}

// HelperTables returns the helper tables of a projection.
func HelperTables(d document.Dialect, table *document.Table) (all []HelperTable) {
	t := newTranslator(d, table)
	for _, s := range table.Projection.Sources {
		if h := t.helpers[s]; h != nil {
			all = append(all, HelperTable{h.name, "select " + h.key + " from " + d.QuoteTable(h.name) + " where false", t.create(h)})
		}
	}
	return all
}

// create returns the SQL that creates a helper table. The parent's column is copied from the key, with its collation.
func (t *translator) create(h *helper) string {
	name := t.QuoteTable(h.name)
	key := sql{h.key, " ", t.hashType(), t.choose("", " default ''"), " primary key"} // MySQL requires a default for a copy
	definitions, indexes, copied := []any{key}, sql{}, ""
	for _, c := range h.columns {
		if c.definition == nil {
			copied = " as select " + t.Quote(t.key().Name) + " as " + c.name + " from " + t.QuoteTable(t.table.Name) + " where false"
		} else {
			definitions = append(definitions, sql{c.name, " ", c.definition})
		}
		if c.indexed {
			indexes = append(indexes, t.choose("; create index on "+name+" ("+c.name+")", ", index ("+c.name+")"))
		}
	}
	switch {
	case t.Dialect == document.MySQL:
		return t.text("create table ", name, " (", joined(definitions, ", "), indexes, ")", copied)
	case copied == "":
		return t.text("create table ", name, " (", joined(definitions, ", "), ")")
	}
	return t.text("create table ", name, copied, "; alter table ", name, " add ", joined(definitions, ", add "), indexes)
}

// longText matches the types of which MySQL can index only a prefix.
var longText = regexp.MustCompile(`(?i)^\w*text\b|^[^(]*\(\s*([7-9]\d\d|\d{4,})\s*\)`)

// Indexes returns the statements that index the columns by which rows refer to lookups. On MySQL, one fails if its
// index exists.
func Indexes(d document.Dialect, table *document.Table) (all []string) {
	for _, f := range table.Projection.JoinedColumns() {
		name, column := table.HelperName("on_"+f.Join.On), d.Quote(f.Join.On)
		if d == document.MySQL && longText.MatchString(table.Column(f.Join.On).Type) {
			column += "(60)"
		}
		name = d.Quote(name[strings.IndexByte(table.Name, '.')+1:])
		all = append(all, dialect{d}.text("create index ", dialect{d}.choose("if not exists ", ""), name, " on ", d.QuoteTable(table.Name), " (", column, ")"))
	}
	return all
}
