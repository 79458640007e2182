package mysqltable

import (
	"fmt"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
)

// Comparison determines which values of a column are equal in a condition.
type Comparison uint8

const (
	// Collated is the server's own comparison.
	Collated Comparison = iota
	// Spelled also requires strings to have the same characters.
	Spelled
	// Bytewise compares the binary form of a type whose own comparison is inexact, or that has none.
	Bytewise
)

// Rows generates the statements that write rows, and the conditions that select them.
type Rows struct {
	Table *sqltable.Table
	// Columns starts with Keys key columns.
	Columns []*sqltable.Column
	Keys    int
	// Len is the number of rows. Literal appends one of their values. It must not fail for one that is compared.
	Len     int
	Literal func(dst []byte, row, column int) ([]byte, error)
	// Compare returns the comparison for a column. If it is nil, all are Collated.
	Compare func(*Type) Comparison
	// Tuples lets AnyKey list the keys, even if they have several or nullable columns. No key may contain NULL.
	Tuples bool
}

func (r *Rows) comparison(c *sqltable.Column) Comparison {
	if r.Compare == nil {
		return Collated
	}
	return r.Compare(TypeOf(c))
}

// AppendEqual appends the condition that a column has a row's value.
func (r *Rows) AppendEqual(dst []byte, row, column int) []byte {
	c := r.Columns[column]
	start := len(dst)
	dst = append(append(dst, c.Quoted...), " = "...)
	literalStart := len(dst)
	dst, _ = r.Literal(dst, row, column)
	literal := dst[literalStart:]
	switch comparison := r.comparison(c); {
	case string(literal) == "null":
		return append(dst[:start], c.Quoted+" is null"...)
	case comparison == Bytewise:
		return fmt.Appendf(dst[:start], "cast(%s as binary) = cast(%s as binary)", c.Quoted, string(literal))
	case comparison == Spelled: // the first comparison can use an index
		return fmt.Appendf(dst, " and cast(convert(%s using utf8mb4) as binary) = cast(%s as binary)", c.Quoted, literal)
	}
	return dst
}

// AppendMatch appends the condition that matches a row's key.
func (r *Rows) AppendMatch(dst []byte, row int) []byte {
	for column := range r.Keys {
		if column > 0 {
			dst = append(dst, " and "...)
		}
		dst = r.AppendEqual(dst, row, column)
	}
	return dst
}

// AnyKey returns the condition that matches the key of any row. There must be at least one. A single key uses equality,
// because MariaDB uses no index for a one-element list.
func (r *Rows) AnyKey() string {
	key := r.Columns[:r.Keys]
	listed := r.Len > 1 && (r.Tuples || (r.Keys == 1 && key[0].NotNull))
	for _, c := range key {
		listed = listed && r.comparison(c) == Collated
	}
	var all []byte
	if listed {
		for row := range r.Len {
			all, _ = r.appendTuple(append(all, ','), row, r.Keys)
		}
		return "(" + sqltable.List(key) + ") in (" + string(all[1:]) + ")"
	}
	for row := range r.Len {
		all = r.AppendMatch(append(all, " or "...), row)
	}
	return string(all[len(" or "):])
}

// appendTuple appends the first n values of a row in parentheses.
func (r *Rows) appendTuple(dst []byte, row, n int) (_ []byte, err error) {
	dst = append(dst, '(')
	for column := range n {
		if column > 0 {
			dst = append(dst, ',')
		}
		dst, err = r.Literal(dst, row, column)
		if err != nil {
			return nil, err
		}
	}
	return append(dst, ')'), nil
}

// Insertion is a statement that inserts the rows from Start up to End, the largest of which has Largest bytes.
type Insertion struct {
	SQL                 string
	Start, End, Largest int
}

// Insert passes the statements that insert the rows to run. Each has at most limit bytes, unless it has only one row.
// If onDuplicate has assignments, the statements are upserts.
func (r *Rows) Insert(onDuplicate string, limit int, run func(Insertion) error) (err error) {
	if r.Len == 0 {
		return nil
	}
	if onDuplicate != "" {
		onDuplicate = " on duplicate key update " + onDuplicate
	}
	statement := []byte("insert into " + r.Table.Quoted + " (" + sqltable.List(r.Columns) + ") values ")
	head := len(statement)
	var next Insertion
	flush := func(end int) error {
		next.SQL = string(statement[:end-len(",")]) + onDuplicate
		return run(next)
	}
	for row := range r.Len {
		before := len(statement)
		statement, err = r.appendTuple(statement, row, len(r.Columns))
		if err != nil {
			return err
		}
		statement = append(statement, ',')
		size := len(statement) - before
		if row > next.Start && len(statement)+len(onDuplicate) > limit { // move the row to a new statement
			if err := flush(before); err != nil {
				return err
			}
			statement = append(statement[:head], statement[before:]...)
			next = Insertion{Start: row}
		}
		next.End = row + 1
		next.Largest = max(next.Largest, size)
	}
	return flush(len(statement))
}

// Overwrite returns the assignments of an upsert that assigns the columns in set, and restores the defaults of those in
// reset.
func Overwrite(set, reset []*sqltable.Column) string {
	return sqltable.JoinAssignments(sqltable.Join(set, "{} = values({})", ", "),
		sqltable.Join(reset, "{} = default", ", "))
}

// Update returns the statement that assigns a row's columns from first on, and restores the defaults of those in reset.
func (r *Rows) Update(row, first int, reset []*sqltable.Column) (_ string, err error) {
	s := []byte("update " + r.Table.Quoted + " set " + sqltable.Join(reset, "{} = default,", ""))
	for column := first; column < len(r.Columns); column++ {
		s = append(append(s, r.Columns[column].Quoted...), " = "...)
		s, err = r.Literal(s, row, column)
		if err != nil {
			return "", err
		}
		s = append(s, ',')
	}
	return string(r.AppendMatch(append(s[:len(s)-1], " where "...), row)), nil
}

// Delete returns the statement that deletes all of the rows by key.
func (r *Rows) Delete() string { return "delete from " + r.Table.Quoted + " where " + r.AnyKey() }

// DeleteRow is like Delete for one row.
func (r *Rows) DeleteRow(row int) string {
	return string(r.AppendMatch([]byte("delete from "+r.Table.Quoted+" where "), row))
}
