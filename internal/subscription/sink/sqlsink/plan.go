package sqlsink

import (
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/lazy"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
)

// Plan is a compiled table mapping. It is safe for concurrent use.
type Plan struct {
	// Table is the table to write, and Live the configured one. They differ only in a rebuild, which writes a shadow
	// table. Live is empty with custom statements.
	Table, Live string
	// Keys identify a row. Columns are the other configured columns, sorted by name. If DynamicColumns is set, events
	// may add more.
	Keys, Columns []Column
	// DynamicColumns is set if the columns are the fields of an object that an expression returns.
	DynamicColumns bool
	// Version is the name of the version column, or "".
	Version string
	// NoCreate forbids DDL on the table. Refill is set if a dropped or replaced table is filled again from the start.
	NoCreate, Refill bool
	// AllowDrop is set if a mirror may drop tables and columns.
	AllowDrop bool
	// Statements lists all custom statements.
	Statements []*Statement

	// stream lists the columns that identify a row's stream, as indexes into Keys followed by Columns.
	stream     []int
	entities   bool // the table belongs to a Committed syncable
	copiesRow  bool // fields is data.after
	fields     *filter.Value
	split      *split
	delete     *filter.Value
	unchanged  *filter.Value
	statements map[string][]*Statement

	fieldsAbsence *filter.Absence // nil unless fields reads the state
}

// Column is a column whose value is computed from the event.
type Column struct {
	Name string
	// Type is the configured SQL type, or "".
	Type string
	// Kind is the kind of all values, if it is known statically. Integer is set if they are integers.
	Kind    filter.Kind
	Integer bool
	// Document is set if the value is the event's entire payload.
	Document bool

	value   source
	perItem bool   // value depends on the item of a split event
	copies  string // the captured column that value returns unchanged, or ""

	absence *filter.Absence // nil unless value reads the state
}

// Compile compiles a table mapping. at is the path of its field, such as to.postgres, and errors start with the path of
// the invalid field. Expressions can use the entity state only if withState is set.
func Compile(t *resource.Table, at string, withState bool) (*Plan, error) {
	c := compiler{language: filter.NewValues(withState), at: at}
	p := &Plan{Table: t.Table, Live: t.Table, Version: t.Version, DynamicColumns: t.Columns.Members != ""}
	p.NoCreate, p.Refill, p.AllowDrop = t.NoCreate, t.OnLoss == "refill", t.AllowDrop
	switch {
	case t.Mirror: // the plan has no table
	case len(t.Statements) > 0:
		c.statements(p, t.Statements)
	case len(t.Upsert) == 0:
		p.Keys, p.Columns = c.eventTableColumns()
		p.stream = streamColumns(slices.Concat(p.Keys, p.Columns))
	default:
		c.beginSplit(p, t.Split, withState)
		p.Keys = c.columns("upsert", t.Upsert)
		c.orderSplitKeys(p)
		p.stream, p.entities = streamColumns(p.Keys), keyedByEntity(t)
		p.Columns = c.columns("columns", t.Columns.Each)
		p.fields = c.value("columns", t.Columns.Members)
		p.fieldsAbsence = p.fields.Absence()
		p.copiesRow = strings.TrimSpace(string(t.Columns.Members)) == "data.after"
		p.delete = c.condition("delete", t.Delete)
		if p.split != nil {
			c.splitDeletion(p, t.Delete)
		}
		p.unchanged = c.value("columns", "data.unchanged")
		c.version(p)
		c.convertColumns(p.Keys, t.CommittedColumns)
		c.convertColumns(p.Columns, t.CommittedColumns)
	}
	return p, c.err
}

// KeyNames returns the names of the key columns.
func (p *Plan) KeyNames() []string { return namesOf(p.Keys) }

// ColumnNames returns the names of the other configured columns.
func (p *Plan) ColumnNames() []string { return namesOf(p.Columns) }

func namesOf(columns []Column) []string {
	names := make([]string, len(columns))
	for i, c := range columns {
		names[i] = c.Name
	}
	return names
}

// SplitName splits a table name into its schema (or database) and table parts. Quotes are part of a name, unless
// it starts with one and has a dot.
func SplitName(configured string) (schema, name string) {
	schema, name, ok := strings.Cut(configured, ".")
	if !ok {
		return "", configured
	} else if strings.IndexAny(configured, "\"`") == 0 {
		return resource.SplitDatabase(configured)
	}
	return schema, name
}

// streamColumns returns the indexes of the columns that identify a row's stream, or nil if none of them is the stream
// key.
func streamColumns(columns []Column) (indexes []int) {
	known := false
	for i, c := range columns {
		if e, is := c.value.(expression); is && e.Value != nil && !c.perItem {
			if same, named := e.IsConstantPerStream(); same {
				indexes, known = append(indexes, i), known || named
			}
		}
	}
	if !known {
		return nil
	}
	return indexes
}

// compiler compiles expressions and records the first error.
type compiler struct {
	language *filter.Language
	// withoutItem is the language of the event as a whole. It is nil unless the event is split.
	withoutItem *filter.Language
	at          string
	err         error
}

func (c *compiler) value(field string, text resource.Expression) *filter.Value {
	return c.compile(c.language.Value, field, text)
}

func (c *compiler) condition(field string, text resource.Expression) *filter.Value {
	return c.compile(c.language.Condition, field, text)
}

func (c *compiler) compile(as func(text, field string) (*filter.Value, error), field string, text resource.Expression) *filter.Value {
	if text == "" || c.err != nil {
		return nil
	}
	v, err := as(string(text), c.at+"."+field)
	c.err = err
	return v
}

func (c *compiler) columns(field string, from map[string]resource.Column) []Column {
	columns := make([]Column, 0, len(from))
	for _, name := range slices.Sorted(maps.Keys(from)) {
		columns = append(columns, c.column(field, name, from[name]))
	}
	return columns
}

func (c *compiler) column(field, name string, from resource.Column) Column {
	column := Column{Name: name, Type: from.Type, perItem: c.usesItem(from.Value), copies: copiedColumn(from.Value)}
	if from.Type != "" && !typeName().MatchString(from.Type) {
		c.errorf(field+"."+name+".type", "is %.60q, which is not a valid SQL type such as numeric(12,2)", from.Type)
	}
	switch v := c.value(field+"."+name, from.Value); {
	case v != nil:
		column.Kind, column.Integer = v.Kind()
		column.absence = v.Absence()
		column.value, column.Document = expression{v}, strings.TrimSpace(v.String()) == "data"
	case c.err == nil:
		c.errorf(field+"."+name, "has no expression; specify one, for example data.%s", name)
	}
	return column
}

// typeName keeps anything but a type name out of generated SQL. The database checks whether the type exists.
var typeName = lazy.Regexp(`^[\pL_][\pL\pN_ .]*(\([0-9]+( ?, ?[0-9]+)?\))?[\pL ]*(\[\])?$`)

func (c *compiler) errorf(field, format string, args ...any) {
	if c.err == nil {
		field = c.at + "." + field
		c.err = errs.New(errs.Invalid, field+" "+format, args...).With("field", field)
	}
}

// version resolves the version column. If it is not configured but is named after a monotonic event attribute, that
// attribute is added as a column.
func (c *compiler) version(p *Plan) {
	named := func(column Column) bool { return column.Name == p.Version }
	if p.Version == "" || p.DynamicColumns || slices.ContainsFunc(p.Columns, named) {
		return
	}
	if !resource.IsMonotonic(p.Version) {
		c.errorf("version", "is %.60q, which is not listed in columns", p.Version)
		return
	}
	p.Columns = append(p.Columns, c.column("version", p.Version, resource.Column{Value: resource.Expression(p.Version)}))
	slices.SortFunc(p.Columns, func(a, b Column) int { return strings.Compare(a.Name, b.Name) })
}

// eventTableColumns returns the columns of a table with one row per event: the attributes that filters use, and the
// shard.
func (c *compiler) eventTableColumns() (keys, columns []Column) {
	keys = []Column{
		{Name: "shard", Kind: filter.Number, Integer: true, value: shard{}},
		c.column("table", "offset", resource.Column{Value: "offset"}),
	}
	for _, name := range []string{"topic", "key", "revision", "id", "type", "schema_version", "recorded", "time", "source", "content_type", "tags", "metadata"} {
		columns = append(columns, c.column("table", name, resource.Column{Value: resource.Expression(name)}))
	}
	return keys, append(columns, Column{Name: "data", Kind: filter.JSON, Document: true, value: payload{}})
}
