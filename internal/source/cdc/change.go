package cdc

import "bytes"

// Relation is a table as the database's log describes it at one place, or as a reading found it. It is never changed: when the
// table changes, another Relation comes.
type Relation struct {
	ID            uint32 // the database's own number for the table, if it has one that lasts
	Schema, Table string
	// Identity is what old rows have, where that differs: PostgreSQL's d the key, i an index's columns, f all columns, n nothing.
	Identity byte
	Columns  []Column
}

// Column is one of a table's, in the order of a row's cells.
type Column struct {
	Name string
	// Type is the database's own number for the type; that of a domain is its base type's.
	Type uint32
	// Element is the type of an array's elements, where the array's type does not say it.
	Element uint32
	// Key says that the column belongs to what names a row.
	Key bool
	// Excluded marks a column whose values must not be captured even if exclude_columns does not list its current name.
	Excluded bool
}

// The kinds of cells.
const (
	Null      = 'n'
	Unchanged = 'u' // a value that was not sent, since the change left it as it was
	Text      = 't'
)

// Cell is a value of a row in the database's text form.
type Cell struct {
	Kind byte
	Text []byte
}

// What can happen to a row, or to a whole table.
const (
	Read     = 'R' // found by a reading
	Insert   = 'I'
	Update   = 'U'
	Delete   = 'D'
	Truncate = 'T'
)

// Change is what happened to one row. Its cells are valid only until the next one is asked for.
type Change struct {
	Op       byte
	Relation *Relation
	// Old and New have a cell for each column, or are nil: New of a deletion, Old where the server did not send it.
	Old, New []Cell
	// OldIsKey says that Old has the identity's columns alone; the others are null there and mean nothing.
	OldIsKey bool
	// Refused says why a row has nothing but its key.
	Refused string
}

// Complete takes values that were not sent from the old row, if that has them. In an old row that has its key alone,
// the other cells are null and mean nothing: they count as not sent.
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

// MovesKey compares the keys: an old row also comes when its key stayed.
func (c *Change) MovesKey() bool {
	for i := range c.Old {
		if c.Relation.Columns[i].Key && (c.Old[i].Kind != c.New[i].Kind || !bytes.Equal(c.Old[i].Text, c.New[i].Text)) {
			return true
		}
	}
	return false
}

// Lacks names the columns that were left out.
func (c *Change) Lacks() (names []string) {
	for i := range c.New {
		if c.New[i].Kind == Unchanged {
			names = append(names, c.Relation.Columns[i].Name)
		}
	}
	return names
}

// Fill puts values into columns that were left out.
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

// NameOf names a row among those of its table, by the texts of its key.
func (of *Relation) NameOf(row []Cell) string {
	name := ""
	for i := range of.Columns {
		if of.Columns[i].Key {
			name += string(row[i].Text) + "\x00" // which no text has
		}
	}
	return name
}
