package postgres

import (
	"encoding/hex"
	"errors"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// class groups column types by how their values are encoded.
type class uint8

const (
	plain class = iota // written unchanged
	integer
	decimal
	document
	array
	instant
	bytea
	uuid
)

// classes maps base types to their classes. All others are plain.
var classes = map[string]class{
	"smallint": integer, "integer": integer, "bigint": integer, "numeric": decimal, "json": document, "jsonb": document,
	"timestamp with time zone": instant, "timestamp without time zone": instant, "bytea": bytea, "uuid": uuid,
}

// inUTC is the layout for timestamps. It includes the zone, which the server ignores for a column without one.
const inUTC = "2006-01-02T15:04:05.999999Z07:00"

var errZero = errors.New("the string contains U+0000 or an unpaired surrogate, which this column cannot store; use a json column")

// write returns a value in the column's input format. null is true for SQL NULL.
func (c *column) write(v filter.Result) (s string, null bool, err error) {
	if v.Kind <= filter.Null && !c.jsonNull {
		return "", true, nil
	}
	switch c.class {
	case document:
		return string(v.AppendJSON(nil)), false, nil
	case array:
		return c.arrayLiteral(v, c.arrays, c.dimensions), false, nil
	case integer:
		return sqlsink.Integer(v), false, nil
	case instant:
		if v.Kind == filter.Time {
			return micros(v.Text), false, nil
		}
		return sqlsink.FormatTime(v.Text, inUTC), false, nil
	case bytea:
		if v.Kind == filter.Bytes {
			return `\x` + hex.EncodeToString([]byte(v.Text)), false, nil
		}
	}
	if strings.IndexByte(v.Text, 0) >= 0 || !utf8.ValidString(v.Text) {
		return "", false, sqlsink.Refuse(c.name, errZero)
	}
	return v.Text, false, nil
}

// key returns the canonical text of a key value, so that values that are equal on the server have equal text.
func (c *column) key(v filter.Result) (string, error) {
	s, _, err := c.write(v)
	switch {
	case err != nil:
		return "", err
	case c.class == integer:
		return s, sqlsink.WholeKey(c.name, s)
	case c.class == decimal:
		s = sqlsink.ShortDecimal(s)
	case c.class == uuid:
		s = strings.ToLower(s)
	}
	return s, nil
}

// micros truncates a UTC timestamp to microseconds.
func micros(s string) string {
	const integer = len("2006-01-02T15:04:05.000000")
	if len(s) <= integer {
		return s
	}
	return s[:integer] + "Z"
}

var escapeElement = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// arrayLiteral converts a JSON list to the literal for an array type that is nested the given number of times. A nested
// list is another dimension, unless the element type can hold a list itself and the declared dimensions are used up.
// Any other value is passed unchanged.
func (c *column) arrayLiteral(v filter.Result, arrays, dimensions int) string {
	if v.Kind != filter.JSON || v.IsObject() {
		return v.Text
	}
	var parts []string
	for _, element := range v.Members() {
		s := element.Text
		switch {
		case element.Kind == filter.Null:
			parts = append(parts, "NULL")
			continue
		case arrays > 1:
			s = c.arrayLiteral(element, arrays-1, 1)
		case element.Kind == filter.JSON && !element.IsObject() && (c.element != document || dimensions > 1):
			parts = append(parts, c.arrayLiteral(element, arrays, dimensions-1))
			continue
		case c.element == document:
			s = string(element.AppendJSON(nil))
		}
		parts = append(parts, `"`+escapeElement.Replace(s)+`"`)
	}
	return "{" + strings.Join(parts, c.delimiter) + "}"
}
