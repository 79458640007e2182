package sqlitetable

import (
	"encoding/hex"
	"errors"
	"math"
	"strconv"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/connector/sqltext"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/filter"
)

// Type holds the rules for the values of a column. It is the Detail of a sqltable.Column. The zero value stores each
// value unchanged.
type Type struct {
	Affinity Affinity
	// JSONNull is set for a JSON column that does not accept NULL, and therefore stores a null as the JSON value.
	JSONNull bool
	// converts is set if the column stores numeric text as a number.
	converts bool
	// key is set if the column is part of the primary key.
	key bool
	// defaultValue is the expression for the value of a new row.
	defaultValue string
}

// TypeOf returns the rules for a column, which are those of the type any if the table lacks it.
func TypeOf(c *sqltable.Column) *Type {
	if t, exists := c.Detail.(*Type); exists {
		return t
	}
	return &Type{}
}

// sortableTimeLayout is a fixed-width time layout that sorts as text and that SQLite's date functions accept.
const sortableTimeLayout = "2006-01-02T15:04:05.000000Z"

var errUnpairedSurrogate = errors.New("the string contains an unpaired surrogate, which SQLite cannot store")

var errNotInteger = errors.New("the column requires an integer of at most 64 bits; use round(x) in the expression to round a fraction")

// ErrInexact reports a captured value that its column would change.
var ErrInexact = errors.New("the column would change the value")

// Encode converts a value to a statement argument. It fails if the column would store another value.
func (t *Type) Encode(v sqltable.Value) (any, error) {
	v.Text = v.SQLText()
	switch {
	case v.HasSurrogate():
		return nil, errUnpairedSurrogate
	case v.Kind <= filter.Null && t.JSONNull:
		return "null", nil
	case v.Kind <= filter.Null:
		return nil, nil
	case v.Kind == filter.Bytes:
		return []byte(v.Text), nil
	case v.From(tabledef.Bytes):
		digits, err := sqltext.HexDigits(v.Text)
		if err != nil {
			return nil, err
		}
		return hex.DecodeString(digits)
	case v.Kind == filter.Time:
		return sqltable.FormatTime(v.Text, sortableTimeLayout), nil
	case t.Affinity == Text:
		return v.Text, nil
	case v.Kind == filter.Bool:
		return v.Text == "true", nil
	case v.Kind == filter.Number && (t.converts || (t.Affinity == AnyAffinity && v.Computed)):
		return t.convert(v) // as text, a long result would not sort as a number
	}
	if n := t.number(v); n != nil {
		return n, nil
	}
	if t.converts && (v.Kind == filter.Text || v.IsCaptured()) && numeric.MatchString(v.Text) {
		return t.convert(v)
	}
	return v.Text, nil
}

// number returns a value of a numeric type as an int64 or a float64, or nil if it must remain text.
func (t *Type) number(v sqltable.Value) any {
	switch {
	case v.From(tabledef.Float):
		// SQLite would store NaN as NULL.
		if n, err := strconv.ParseFloat(v.Text, 64); err == nil && !math.IsNaN(n) {
			return n
		}
	case t.key && !t.converts && v.From(tabledef.Decimal) && v.Source.Precision == 0 &&
		sqltext.TrimFraction(v.Text) != v.Text:
	// Without a fixed scale, 7.0 and 7.00 are different streams, and deleting one must not delete the other's row.
	case v.From(tabledef.Int, tabledef.Decimal, tabledef.Bool, tabledef.Year),
		v.Kind == filter.Number && t.Affinity == AnyAffinity:
		return t.exactNumber(v)
	}
	return nil
}

// exactNumber returns an int64 or a float64 that preserves all digits, or nil. For a captured value, SQLite must also
// display the same digits.
func (t *Type) exactNumber(v sqltable.Value) any {
	s := v.Text
	if v.IsCaptured() {
		s = sqltext.TrimFraction(s)
	}
	if n, err := strconv.ParseInt(s, 10, 64); err == nil && t.Affinity != Float {
		return n
	}
	if v.IsCaptured() && (!sqltext.IsNumber(v.Text) || len(sqltext.Significant(s)) > ExactDigits) {
		return nil
	}
	if n, exact := sqltext.ExactFloat(s, 64); exact {
		return n
	}
	return nil
}

// convert returns the number to store in a column that converts numeric text. It fails if the value would change.
func (t *Type) convert(v sqltable.Value) (any, error) {
	if v.IsCaptured() {
		if n := t.exactNumber(v); n != nil && (v.From(tabledef.JSON) || string(TextOf(n)) == v.Text) {
			return n, nil
		}
		return nil, ErrInexact
	}
	n, err := sqltable.ParseNumber(v.Result)
	if err != nil {
		return nil, err
	}
	if whole, ok := n.Int64(); ok && t.Affinity != Float {
		return whole, nil
	} else if t.Affinity == Integer {
		return nil, errNotInteger
	}
	return n.Float(64, v.Computed)
}

// EncodeKey returns the text of a key value. An integer column accepts only canonical integers, because 007
// would collide with 7.
func (t *Type) EncodeKey(v sqltable.Value) (string, error) {
	value, err := t.Encode(v)
	if err != nil || value == nil {
		return "", err
	}
	switch value := value.(type) {
	case string:
		if t.Affinity != Integer {
			return value, nil
		}
	case int64:
		if s := strconv.FormatInt(value, 10); t.Affinity != Integer || v.Kind == filter.Number || s == v.Text {
			return s, nil
		}
	case []byte:
		return string(value), nil
	case bool:
		return v.Text, nil
	case float64:
		return strconv.FormatFloat(value, 'g', -1, 64), nil
	}
	return "", sqltable.ErrIntegerKey
}
