package mysqltable

import (
	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// Type holds the rules for the values of a column. It is the Detail of a sqltable.Column.
type Type struct {
	*SQLType
	Invisible bool
	// CheckedJSON is set if the column has the constraint json_valid(column), which implements MariaDB's json type.
	CheckedJSON bool
	// Collated marks a copy of the column whose strings need not be compared exactly.
	Collated bool

	// kind selects the encoding. It is that of SQLType, unless StoreDocuments has been called.
	kind    tabledef.Kind
	notNull bool
	// textual is set if a string that contains a document stands for that document.
	textual bool
}

func newType(declared string) *Type {
	parsed := ParseType(declared)
	return &Type{SQLType: parsed, kind: parsed.Kind()}
}

// The rules for values whose column is unknown.
var (
	anyText      = &Type{SQLType: &SQLType{}}
	anyTimestamp = &Type{SQLType: &SQLType{Name: "datetime", Sizes: []int{6}}, kind: tabledef.Timestamp}
)

// TypeOf returns the rules for a column, which are those of text if the table lacks it.
func TypeOf(c *sqltable.Column) *Type {
	if t, exists := c.Detail.(*Type); exists {
		return t
	}
	return anyText
}

// StoreDocuments makes an existing text column store its values as JSON. If textual is set, a string that contains a
// document stands for that document, as it does if it was captured from MariaDB.
func StoreDocuments(c *sqltable.Column, textual bool) {
	c.Document = true
	TypeOf(c).kind = tabledef.JSON
	TypeOf(c).textual = textual
}

// conversion returns the Conversion of a column. It omits collations, because a sink rejects the keys that they make
// equal.
func (t *Type) conversion() sqltable.Conversion {
	switch {
	case t.Name == "char":
		return sqltable.IgnoreSpaces
	case t.Name == "uuid":
		return sqltable.ToUUID
	case t.kind == tabledef.Decimal:
		return sqltable.ToDecimal
	case t.kind == tabledef.Bytes:
		return sqltable.ToBytes
	case t.kind == tabledef.Date:
		return sqltable.ToDate
	case t.kind == tabledef.Timestamp, t.kind == tabledef.Duration:
		return sqltable.ToTime
	case t.Name == "inet4", t.Name == "inet6":
		return sqltable.ToIPAddress
	case t.kind == tabledef.Set:
		return sqltable.ToUnknown
	}
	return sqltable.NoConversion
}

// IsInteger reports whether the column stores whole numbers.
func (t *Type) IsInteger() bool { return t.kind == tabledef.Int || t.kind == tabledef.Year }
