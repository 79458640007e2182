package sqlitetable

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
)

// Rows generates the statements that write one row at a time. Their arguments are the values outside the key, followed
// by the key, so that they need few numbered parameters. The driver binds those more slowly.
type Rows struct {
	Table *sqltable.Table
	// Columns starts with Keys key columns.
	Columns []*sqltable.Column
	Keys    int
	// Exact makes keys match regardless of collations, and NULL match NULL.
	Exact bool
	// Abort overrides the table's ON CONFLICT clauses, which could drop rows silently.
	Abort bool
}

// Argument returns the index of a column's value among the arguments.
func (r *Rows) Argument(column int) int {
	if column < r.Keys {
		return len(r.Columns) - r.Keys + column
	}
	return column - r.Keys
}

// Where returns the clause that matches the key, or "" if there is none.
func (r *Rows) Where() string {
	key := r.Columns[:r.Keys]
	if r.Keys == 0 {
		return ""
	} else if !r.Exact {
		return " where " + sqltable.Join(key, "{} = ?", " and ")
	}
	parameters := make([]string, r.Keys)
	for i := range parameters {
		parameters[i] = "?" + strconv.Itoa(r.Argument(i)+1)
	}
	// The comparison with the column's own collation can use an index.
	return fmt.Sprintf(" where (%s) is (%s) and (%s) is (%[2]s)",
		sqltable.List(key), strings.Join(parameters, ", "), sqltable.Join(key, "{} collate binary", ", "))
}

func (r *Rows) policy() string {
	if r.Abort {
		return " or abort"
	}
	return ""
}

// Insert returns the statement that inserts a row.
func (r *Rows) Insert() string {
	all := slices.Concat(r.Columns[r.Keys:], r.Columns[:r.Keys])
	return fmt.Sprintf("insert%s into %s (%s) values (%s)",
		r.policy(), r.Table.Quoted, sqltable.List(all), sqltable.Join(all, "?", ", "))
}

// Upsert is like Insert, but assigns the columns in set if the row exists. Those that are not in Columns get their
// defaults. With Exact, set must not be empty, and no row changes if the conflicting one has another key.
func (r *Rows) Upsert(set []*sqltable.Column) string {
	action := "nothing"
	if len(set) > 0 {
		action = "update set " + sqltable.Join(set, "{} = excluded.{}", ", ")
	}
	if r.Exact {
		return r.Insert() + " on conflict do " + action + r.Where()
	}
	return r.Insert() + " on conflict (" + sqltable.List(r.Columns[:r.Keys]) + ") do " + action
}

// Update returns the statement that assigns the columns outside the key, and restores the defaults of those in reset. If
// there are none, it changes no value.
func (r *Rows) Update(reset ...*sqltable.Column) string {
	assignments := []string{sqltable.Join(r.Columns[r.Keys:], "{} = ?", ", ")}
	for _, c := range reset {
		assignments = append(assignments, c.Quoted+" = "+TypeOf(c).defaultValue)
	}
	set := cmp.Or(sqltable.JoinAssignments(assignments...), sqltable.Join(r.Columns[:r.Keys], "{} = {}", ", "))
	return "update" + r.policy() + " " + r.Table.Quoted + " set " + set + r.Where()
}

// Delete returns the statement that deletes a row. All columns must be part of the key.
func (r *Rows) Delete() string { return "delete from " + r.Table.Quoted + r.Where() }
