package sqlsink

import (
	"slices"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/filter"
)

// Table is a target table, which need not exist. It is immutable once read.
type Table struct {
	sqltable.Table
	// Name has the form of Plan.Table.
	Name string
	// Managed is set if the sink created the table and adds new columns to it, other than those in Dropped.
	Managed bool
	Dropped []string

	syntax *Syntax
}

// Field is a column of a Table.
type Field = sqltable.Column

// NewTable returns the description of a table that does not exist, for a dialect to complete.
func (x *Syntax) NewTable(name, quoted string) *Table {
	return &Table{Table: sqltable.Table{Quoted: quoted}, Name: name, syntax: x}
}

// Find returns the named column, or nil.
func (t *Table) Find(name string) *Field {
	if t.syntax.FoldsCase {
		return t.ColumnFold(name)
	}
	return t.Column(name)
}

// named returns the columns with the given names. A missing one gets a placeholder, so that the database reports it.
func (t *Table) named(names []string) []*Field {
	fields := make([]*Field, len(names))
	for i, name := range names {
		if fields[i] = t.Find(name); fields[i] == nil {
			fields[i] = &Field{Name: name, Quoted: t.syntax.Quote(name)}
		}
	}
	return fields
}

// Same returns the condition that the rows t and n are equal in the given columns.
func Same(fields []*Field) string { return sqltable.Join(fields, "t.{} = n.{}", " and ") }

// Rows identifies the columns of a table that a batch writes.
type Rows struct {
	Plan  *Plan
	Table *Table
	// Keys is parallel to Plan.Keys, and Columns to Batch.Columns.
	Keys, Columns []*Field
	// replaced lists the columns that do not keep their value if a change has none.
	replaced []*Field
}

// NewRows looks up the plan's keys and the given columns in a table.
func NewRows(p *Plan, t *Table, columns []string) *Rows {
	return &Rows{Plan: p, Table: t, Keys: t.named(p.KeyNames()), Columns: t.named(columns)}
}

// SelectKeys returns the start of a query for the keys of the table t.
func (r *Rows) SelectKeys() string {
	return "select " + sqltable.Join(r.Keys, r.Table.syntax.ShowKey, ", ") + " from " + r.Table.Quoted + " as t "
}

// Shape is a group of changes that set the same columns and can be written by one statement.
type Shape struct {
	// Fields holds the key columns, followed by the others. At holds the index in Batch.Columns of each of the latter.
	Fields  []*Field
	At      []int
	Changes []*Change
	// Reset holds further columns, which an update sets to their defaults.
	Reset []*Field
	// UpdateFirst is set if an insert would be checked against constraints that the full row satisfies but a partial
	// change may not. Existing rows must then not be written by an upsert.
	UpdateFirst bool
}

// Others returns the columns that are not part of the key.
func (s *Shape) Others() []*Field { return s.Fields[len(s.Fields)-len(s.At):] }

// omits reports whether a value is not written, because its column is generated, is a key column whose name differs in
// case, or is not created until it has a value.
func (r *Rows) omits(f *Field, kind filter.Kind) bool {
	return kind == filter.None || f.Generated && r.Plan.DynamicColumns || slices.Contains(r.Keys, f) ||
		kind == filter.Null && f.Detail == nil && r.Table.Managed
}

func (r *Rows) newShape(at []int) *Shape {
	s := &Shape{Fields: slices.Clone(r.Keys), At: slices.Clone(at)}
	for _, i := range at {
		s.Fields = append(s.Fields, r.Columns[i])
	}
	s.Reset = slices.DeleteFunc(slices.Clone(r.replaced), func(f *Field) bool { return slices.Contains(s.Fields, f) })
	s.UpdateFirst = r.Table.Strict || slices.ContainsFunc(r.Table.Columns, func(f *Field) bool {
		return f.Required && !f.Generated && !slices.Contains(s.Fields, f)
	})
	return s
}

// Trial returns a shape without changes that has a value of the given kind for every column.
func (r *Rows) Trial(kind filter.Kind) *Shape {
	var at []int
	for i, f := range r.Columns {
		if !r.omits(f, kind) {
			at = append(at, i)
		}
	}
	return r.newShape(at)
}

// Shapes returns the keys of the rows to delete, and groups the rows to write by the columns that they set.
func (r *Rows) Shapes(changes []*Change) (deleted [][]string, shapes []*Shape) {
	byColumns := map[string]*Shape{}
	var at []int
	var reset []*Field
	name := make([]byte, len(r.Columns))
	for _, c := range changes {
		if c.Clear {
			deleted = append(deleted, c.Key)
		}
		if !c.Write {
			continue
		}
		at, reset = at[:0], append(reset[:0], c.reset...)
		name = name[:len(r.Columns)]
		clear(name)
		for _, f := range c.reset {
			name = append(name, f.Quoted...)
		}
		for i, v := range c.Values {
			switch f := r.Columns[i]; {
			case r.omits(f, v.Kind), slices.Contains(c.reset, f):
			case v != removedField || f.Required: // without a default, the database rejects the NULL
				at, name[i] = append(at, i), 'v'
			case f.Detail != nil && !f.Generated && !f.Identity:
				reset, name[i] = append(reset, f), 'r'
			}
		}
		s := byColumns[string(name)]
		if s == nil {
			s = r.newShape(at)
			s.Reset = append(s.Reset, reset...)
			byColumns[string(name)], shapes = s, append(shapes, s)
		}
		s.Changes = append(s.Changes, c)
	}
	return deleted, shapes
}
