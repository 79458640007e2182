package pgtable

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
)

// Rows holds the values for a statement, as one text array per column, and generates the statements that read them
// from Params. In those, t is the table and n the values.
type Rows struct {
	table   *sqltable.Table
	columns []*sqltable.Column
	keys    int
	// values is parallel to the columns.
	values []TextArray
	// Only keeps updates and deletes from affecting the tables that inherit from the table.
	Only bool
	// Domains casts values to their columns' domains, instead of to the underlying types.
	Domains bool
}

// NewRows returns an empty set of rows. Its first keys columns are the key.
func NewRows(t *sqltable.Table, columns []*sqltable.Column, keys int) *Rows {
	return &Rows{table: t, columns: columns, keys: keys, values: make([]TextArray, len(columns))}
}

// AddKey appends values to the leading columns.
func (r *Rows) AddKey(key []string) {
	for i, part := range key {
		r.values[i].Add(part)
	}
}

// Add appends a result of Type.Encode to a column.
func (r *Rows) Add(column int, text string, null bool) {
	if null {
		r.values[column].AddNull()
	} else {
		r.values[column].Add(text)
	}
}

// Params returns the parameters of a statement that contains From.
func (r *Rows) Params() []Param {
	params := make([]Param, len(r.values))
	for i := range params {
		params[i] = r.values[i].Param()
	}
	return params
}

// From returns the FROM item n. Its column i is the position of the row, starting at 1.
func (r *Rows) From() string {
	return "unnest(" + r.List("${number}") + ") with ordinality n(" + r.List("c{number}") + ", i)"
}

// Expand fills in a template for the i-th column. {name} is its name, {number} its position, {text} the string that is
// sent, {value} that string cast to its type, and {stored} the value as the column would store it.
func (r *Rows) Expand(i int, template string) string {
	c := r.columns[i]
	number := strconv.Itoa(i + 1)
	cast := TypeOf(c).Cast
	if r.Domains {
		cast = TypeOf(c).DomainCast
	}
	var out strings.Builder
	for template != "" {
		before, rest, _ := strings.Cut(template, "{")
		out.WriteString(before)
		var placeholder string
		placeholder, template, _ = strings.Cut(rest, "}")
		switch placeholder {
		case "name":
			out.WriteString(c.Quoted)
		case "number":
			out.WriteString(number)
		case "text":
			out.WriteString("n.c" + number)
		case "value":
			out.WriteString("n.c" + number + "::" + cast)
		case "stored":
			out.WriteString("n.c" + number + "::" + c.Type)
		}
	}
	return out.String()
}

// Join expands a template for each of the first n columns, and joins the results.
func (r *Rows) Join(n int, template, separator string) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = r.Expand(i, template)
	}
	return strings.Join(parts, separator)
}

// List expands a template for each column, and joins the results with commas.
func (r *Rows) List(template string) string { return r.Join(len(r.columns), template, ", ") }

// SameKey returns the condition that t and n have equal keys. Without key columns, it is always true.
func (r *Rows) SameKey() string { return cmp.Or(r.Join(r.keys, "t.{name} = {value}", " and "), "true") }

// Only returns a table's name for a statement that must not affect the tables that inherit from it.
func Only(t *sqltable.Table) string {
	if DetailOf(t).Partitioned {
		return t.Quoted
	}
	return "only " + t.Quoted
}

func (r *Rows) target() string {
	if r.Only {
		return Only(r.table) + " as t"
	}
	return r.table.Quoted + " as t"
}

// Insert returns the statement that inserts the rows. It overrides identity columns.
func (r *Rows) Insert() string {
	return fmt.Sprintf("insert into %s (%s) overriding system value select %s from %s",
		r.table.Quoted, sqltable.List(r.columns), r.List("{value}"), r.From())
}

// Upsert returns the statement that inserts the rows. In a row that exists, it assigns the columns in set, and restores
// the defaults of those in reset. skipExisting omits the rows that exist when it starts, so that no constraint or
// trigger examines them as new rows.
func (r *Rows) Upsert(set, reset []*sqltable.Column, skipExisting bool) string {
	insert := r.Insert()
	if skipExisting {
		insert += " where not exists (select from " + r.target() + " where " + r.SameKey() + ")"
	}
	action := "nothing"
	if assignments := r.assignments(set, reset, "excluded.{name}"); assignments != "" {
		action = "update set " + assignments
	}
	return insert + " on conflict (" + sqltable.List(r.columns[:r.keys]) + ") do " + action
}

// Update is like Upsert, but skips the rows that do not exist. It must assign at least one column.
func (r *Rows) Update(set, reset []*sqltable.Column) string {
	assignments := r.assignments(set, reset, "{value}")
	return fmt.Sprintf("update %s set %s from %s where %s", r.target(), assignments, r.From(), r.SameKey())
}

func (r *Rows) assignments(set, reset []*sqltable.Column, value string) string {
	var all []string
	for _, c := range set {
		all = append(all, c.Quoted+" = "+r.Expand(slices.Index(r.columns, c), value))
	}
	return sqltable.JoinAssignments(append(all, sqltable.Join(reset, "{} = default", ", "))...)
}

// Delete returns the statement that deletes the rows by key. If exact is set, it keeps a row whose key is equal but
// spelled differently.
func (r *Rows) Delete(exact bool) string {
	where := r.SameKey()
	if exact {
		where += r.Join(r.keys, ` and t.{name}::text = {stored}::text collate "C"`, "")
	}
	return fmt.Sprintf("delete from %s using %s where %s", r.target(), r.From(), where)
}
