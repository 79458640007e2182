package cdc

import (
	"bytes"

	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// Relation describes a table at one position in the database's log, or as seen by a snapshot. It is immutable; a schema
// change produces a new Relation.
type Relation struct {
	ID            uint32 // the database's stable table ID, if it has one
	Schema, Table string
	// Identity is PostgreSQL's replica identity, which determines the columns of old rows: d for the primary key, i for
	// an index, f for all columns and n for none.
	Identity byte
	Columns  []Column
	// KeyOrder lists the names of the key columns in index order. If it is nil, they are in table order.
	KeyOrder []string
}

// Column describes a table column. Columns are in the same order as a row's cells.
type Column struct {
	Name string
	// Type is the database's ID of the column type. For a domain, it is the ID of the base type.
	Type uint32
	// Element is the element type of an array, if Type does not imply it.
	Element uint32
	// Key reports whether the column is part of the row key.
	Key bool
	// Excluded marks a column whose values must not be captured even if exclude_columns does not list its current name.
	Excluded bool
	// SQLType and NotNull go into the table's definition.
	SQLType tabledef.Type
	NotNull bool
	// Number is a stable, nonzero ID of the column within the table with this Relation.ID, such as
	// PostgreSQL's attnum, or 0 if there is none. It takes precedence over Formerly.
	Number int
	// Formerly is the column's name in the table's previous definition, if the column has been renamed since.
	Formerly string
	// Initial is the text of the column's value in the rows that existed when it was added, if that is known and not NULL.
	Initial []byte
}

// The kinds of cells.
const (
	Null      = 'n'
	Unchanged = 'u' // the value was not sent, because the change did not modify it
	Text      = 't'
)

// Cell is one value of a row, in the database's text format.
type Cell struct {
	Kind byte
	Text []byte
}

// The operations on a row or a table.
const (
	Read     = 'R' // the row was read by a snapshot
	Insert   = 'I'
	Update   = 'U'
	Delete   = 'D'
	Truncate = 'T'
)

// Change is a change to one row. Its cells are valid only until the next change is read.
type Change struct {
	Op       byte
	Relation *Relation
	// Old and New have one cell per column. New is nil for a deletion, and Old is nil if the server did not send it.
	Old, New []Cell
	// OldIsKey reports that Old contains only the replica identity columns. Its other cells are meaningless nulls.
	OldIsKey bool
	// ReadAhead reports that values of New had to be queried from the table, which may have changed since.
	ReadAhead bool
	// Refused, if set, explains why only the row's key is available.
	Refused string
}

// Complete fills the unsent values of the new row from the old row where possible. If the old row contains only its
// key, its other cells are marked as unsent.
func (c *Change) Complete() {
	for i := range c.Old {
		if c.OldIsKey && !c.Relation.Columns[i].Key {
			c.Old[i] = Cell{Kind: Unchanged}
		}
		if c.New != nil && c.New[i].Kind == Unchanged {
			c.New[i] = c.Old[i]
		}
	}
}

// ChangesKey reports whether an update changes the row's key. The presence of an old row alone does not imply that.
func (c *Change) ChangesKey() bool {
	for i := range c.Old {
		if c.Relation.Columns[i].Key && (c.Old[i].Kind != c.New[i].Kind || !bytes.Equal(c.Old[i].Text, c.New[i].Text)) {
			return true
		}
	}
	return false
}

// MissingColumns returns the names of the columns whose values were not sent.
func (c *Change) MissingColumns() (names []string) {
	for i := range c.New {
		if c.New[i].Kind == Unchanged {
			names = append(names, c.Relation.Columns[i].Name)
		}
	}
	return names
}

// Fill sets the named columns of the new row. A nil value means NULL.
func (c *Change) Fill(names []string, values [][]byte) {
	for i, column := range c.Relation.Columns {
		for n, name := range names {
			if column.Name != name {
				continue
			}
			if c.New[i] = (Cell{Kind: Text, Text: values[n]}); values[n] == nil {
				c.New[i].Kind = Null
			}
		}
	}
}

// RowID returns a string that identifies a row within its table, built from its key values.
func (rel *Relation) RowID(row []Cell) string {
	name := ""
	for i := range rel.Columns {
		if rel.Columns[i].Key {
			name += string(row[i].Text) + "\x00" // NUL does not occur in text values
		}
	}
	return name
}
