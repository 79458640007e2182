package sqltable

import (
	"slices"
	"strings"
)

// Name is the unquoted name of a target table.
type Name struct {
	Schema string `json:"schema,omitempty"`
	Table  string `json:"table"`
}

// String returns the name for messages.
func (n Name) String() string {
	if n.Schema == "" {
		return n.Table
	}
	return n.Schema + "." + n.Table
}

// ID distinguishes a table from an earlier one with the same name. The zero value means that there is no table.
type ID struct {
	Exists bool
	// Mark is an OID or a random identifier. It is empty if the table is known only by name.
	Mark string
}

// Table is the catalog's description of a table. It is immutable once it is shared.
type Table struct {
	Name Name
	// Quoted is the name as SQL.
	Quoted string
	ID
	Comment string
	Columns []*Column
	// Key lists the columns of the primary key.
	Key []string
	// Unique lists the columns of each other unique index or exclusion constraint. The entry is nil for an index that
	// cannot serve as a key, such as a partial one.
	Unique [][]string
	// Strict is set if constraints or triggers check inserted rows beyond their column types.
	Strict bool
	// Guard is a SQL condition that becomes false when the table is altered, or "".
	Guard string
	// Detail holds whatever else the dialect has read.
	Detail any
}

// Column is the catalog's description of a column.
type Column struct {
	Name, Quoted, Type, Comment string
	// NotNull is set if the column rejects NULL, and Required if an insert must also supply a value.
	NotNull, Required bool
	// Generated is set if the database computes the value.
	Generated bool
	// Identity is set if an insert can set the value but an update cannot.
	Identity bool
	// AutoIncrement is set if only an insert can generate the default.
	AutoIncrement bool
	// Document, Array and Number are set if the column stores JSON documents, PostgreSQL arrays or numbers.
	Document, Array, Number bool
	// Labels is not nil if the type, or its element type, is a PostgreSQL enum.
	Labels []string
	// Width ranks the types of a column that a sink widens on demand. It is 0 for all other columns.
	Width int
	// Conversion describes which accepted keys the column makes equal. Precision is the argument for its method Spelling.
	Conversion Conversion
	Precision  int
	// Detail holds the dialect's rules for values. It is nil if the table lacks the column.
	Detail any
}

// Column returns the column with exactly the given name, or nil.
func (t *Table) Column(name string) *Column {
	if i := slices.IndexFunc(t.Columns, func(c *Column) bool { return c.Name == name }); i >= 0 {
		return t.Columns[i]
	}
	return nil
}

// ColumnFold is like Column, but ignores case.
func (t *Table) ColumnFold(name string) *Column {
	if i := slices.IndexFunc(t.Columns, func(c *Column) bool { return strings.EqualFold(c.Name, name) }); i >= 0 {
		return t.Columns[i]
	}
	return nil
}

// Join substitutes each quoted column name for {} in format and joins the results.
func Join(columns []*Column, format, between string) string {
	parts := make([]string, len(columns))
	for i, c := range columns {
		parts[i] = strings.ReplaceAll(format, "{}", c.Quoted)
	}
	return strings.Join(parts, between)
}

// List returns the quoted column names, separated by commas.
func List(columns []*Column) string { return Join(columns, "{}", ", ") }

// Updatable returns the columns that an UPDATE can set.
func Updatable(columns []*Column) []*Column {
	return slices.DeleteFunc(slices.Clone(columns), func(c *Column) bool { return c.Identity })
}

// JoinAssignments joins the lists of assignments that are not empty.
func JoinAssignments(lists ...string) string {
	return strings.Join(slices.DeleteFunc(lists, func(list string) bool { return list == "" }), ", ")
}
