package mirror

import (
	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// Name is the unquoted name of a target table.
type Name = sqltable.Name

// Table is the catalog's description of a target table.
type Table = sqltable.Table

// Column is a column of a Table. Its Type should be spelled as by ColumnTypes, which avoids needless conversions.
type Column = sqltable.Column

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

// ColumnsOf returns the target columns of fields.
func ColumnsOf(fields []Field) []*Column {
	columns := make([]*Column, len(fields))
	for i, f := range fields {
		columns[i] = f.Column
	}
	return columns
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
