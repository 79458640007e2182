package sqlite

import (
	"errors"
	"strconv"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/connector/sqltable/sqlitetable"
	"github.com/gesta-db/gesta/internal/connector/sqltext"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// sortableTimeLayout is a fixed-width time layout that sorts as text and that SQLite's date functions accept.
const sortableTimeLayout = "2006-01-02T15:04:05.000000Z"

var errUnpairedSurrogate = errors.New("the string contains an unpaired surrogate, which SQLite cannot store")

// write converts a value to the form in which the column stores it.
func (c *column) write(v filter.Result) (any, error) {
	if v.Kind != filter.Bytes && !utf8.ValidString(v.Text) {
		return nil, sqlsink.MappingFailure(c.name, errUnpairedSurrogate)
	}
	switch v.Kind {
	case filter.None, filter.Null:
		if c.jsonNull {
			return "null", nil
		}
		return nil, nil
	case filter.Bytes:
		return []byte(v.Text), nil
	case filter.Bool:
		if c.affinity != sqlitetable.Text {
			return v.Text == "true", nil
		}
	case filter.Time:
		return sqltable.FormatTime(v.Text, sortableTimeLayout), nil
	case filter.Number:
		if c.converts || c.affinity == sqlitetable.AnyAffinity && v.Computed { // as text, a long result would not sort as a number
			return c.convert(v)
		} else if c.affinity == sqlitetable.AnyAffinity {
			return number(v.Text), nil
		}
	case filter.Text:
		if c.converts && sqlitetable.Numeric.MatchString(v.Text) {
			return c.convert(v)
		}
	}
	return v.Text, nil
}

var errNotInteger = errors.New("the column requires an integer of at most 64 bits; use round(x) in the expression to round a fraction")

// convert returns the number to store in a column that converts numeric text. It fails if the value would change.
func (c *column) convert(v filter.Result) (any, error) {
	n, err := sqltable.ParseNumber(v)
	if err != nil {
		return nil, sqlsink.MappingFailure(c.name, err)
	}
	if whole, ok := n.Int64(); ok && c.affinity != sqlitetable.Float {
		return whole, nil
	} else if c.affinity == sqlitetable.Integer {
		return nil, sqlsink.MappingFailure(c.name, errNotInteger)
	}
	f, err := n.Float(64, v.Computed)
	if err != nil {
		return nil, sqlsink.MappingFailure(c.name, err)
	}
	return f, nil
}

// number returns an int64 or a float64 if that preserves all digits, and the text otherwise.
func number(digits string) any {
	if n, err := strconv.ParseInt(digits, 10, 64); err == nil {
		return n
	}
	if f, exact := sqltext.ExactFloat(digits, 64); exact {
		return f
	}
	return digits
}

// key returns the text of a key value. An integer column accepts only canonical integers, because 007 would collide
// with 7.
func (c *column) key(v filter.Result) (string, error) {
	value, err := c.write(v)
	switch value := value.(type) {
	case nil:
		return "", err
	case string:
		if c.affinity != sqlitetable.Integer {
			return value, nil
		}
	case int64:
		if s := strconv.FormatInt(value, 10); c.affinity != sqlitetable.Integer || v.Kind == filter.Number || s == v.Text {
			return s, nil
		}
	case []byte:
		return string(value), nil
	case bool:
		return v.Text, nil
	case float64:
		return strconv.FormatFloat(value, 'g', -1, 64), nil
	}
	return "", sqlsink.MappingFailure(c.name, errors.New("the key is not an integer in canonical form (for example, 007 would collide with 7)"))
}
