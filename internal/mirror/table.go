package mirror

import (
	"slices"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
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

// Table is the catalog's description of a target table. It is immutable.
type Table struct {
	Name    Name
	ID      sqlsink.TableID
	Columns []*Column
	// Key lists the columns of the primary key.
	Key []string
	// Unique lists the columns of each other unique index or exclusion constraint. The entry is nil for an index that
	// cannot serve as a key, such as a partial one.
	Unique [][]string
	// Detail is for the dialect's own use.
	Detail any
}

// Column is the catalog's description of a target column. It is immutable.
type Column struct {
	Name string
	// Type is the SQL type. It should be spelled as by ColumnTypes, which avoids needless conversions.
	Type    string
	NotNull bool
	// Generated is set if the database computes the value. The engine never writes such a column.
	Generated bool
	// Identity is set if an insert can set the value but an update cannot.
	Identity bool
	// Array is set if the type is a PostgreSQL array.
	Array bool
	// Labels is not nil if the type, or its element type, is an enum that AddLabels can extend.
	Labels []string
	// Detail is for the dialect's own use.
	Detail any
}

// Column returns the column with exactly the given name, or nil.
func (t *Table) Column(name string) *Column {
	if i := slices.IndexFunc(t.Columns, func(c *Column) bool { return c.Name == name }); i >= 0 {
		return t.Columns[i]
	}
	return nil
}

// Field is a target column together with the format of its values.
type Field struct {
	*Column
	// Source is the type of the source column, and values are in its format (see tabledef.Value). An array may also be
	// a JSON string in PostgreSQL's text format.
	//
	// If Source is nil, values are in a lossless format of the dialect's choice, in which only NULL is nil. The engine
	// only passes such values from Read to a write.
	Source *tabledef.Type
}

// Rows is a set of rows of one table. If it has key columns, the keys are distinct.
type Rows struct {
	Table *Table
	// Engine is the source's engine.
	Engine  tabledef.Engine
	Columns []Field
	// Keys is the number of key columns. They are the first ones in Columns.
	Keys   int
	Values []tabledef.Row
	// New is a hint that most likely none of the rows exists yet.
	New bool
	// Exact makes Delete keep a row whose key is equal but spelled differently, such as A for a, or 7.00 for 7.0.
	// It makes Read match rows as DeleteOne does.
	Exact bool
}

// Query selects columns of a table's rows. At most one of Keys and NullIn is set.
type Query struct {
	Table *Table
	// Engine is the source's engine.
	Engine  tabledef.Engine
	Columns []Field
	// Keys selects the rows with the given keys. It has only key columns, and at least one row.
	Keys *Rows
	// NullIn selects one row in which that column is NULL: the last one in the order of the primary key, if there is a
	// primary key.
	NullIn *Column
	// Lock keeps others from changing the rows that Keys selects until the transaction ends.
	Lock bool
}
