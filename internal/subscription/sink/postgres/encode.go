package postgres

import (
	"encoding/hex"
	"errors"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// class is how the texts of a type are written.
type class uint8

const (
	plain class = iota // as it stands
	whole
	decimal
	document
	array
	instant
	bytea
	uuid
)

func classOf(base string, isArray bool) class {
	if isArray {
		return array
	}
	return map[string]class{
		"smallint": whole, "integer": whole, "bigint": whole, "numeric": decimal, "json": document, "jsonb": document,
		"timestamp with time zone": instant, "timestamp without time zone": instant, "bytea": bytea, "uuid": uuid,
	}[base]
}

// inUTC names the zone, since a column without one leaves it out.
const inUTC = "2006-01-02T15:04:05.999999Z07:00"

var errZero = errors.New("the string contains U+0000 or an unpaired surrogate, which this column cannot store; use a json column")

// write gives a value as the server reads it for a column. null is for what is null.
func (c *column) write(v filter.Result) (s string, null bool, err error) {
	if v.Kind <= filter.Null {
		return "", true, nil
	}
	switch c.class {
	case document:
		return string(v.AppendJSON(nil)), false, nil
	case array:
		return arrayOf(v), false, nil
	case whole:
		return sqlsink.Integer(v), false, nil
	case instant:
		if v.Kind == filter.Time {
			return micros(v.Text), false, nil
		}
		return sqlsink.Moment(v.Text, inUTC), false, nil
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

// key writes a column that names the row, so that what is the same to the server is the same text.
func (c *column) key(v filter.Result) (string, error) {
	s, _, err := c.write(v)
	switch {
	case err != nil:
		return "", err
	case c.class == whole:
		return s, sqlsink.WholeKey(c.name, s)
	case c.class == decimal:
		s = sqlsink.ShortDecimal(s)
	case c.class == uuid:
		s = strings.ToLower(s)
	}
	return s, nil
}

// micros cuts a time in UTC to microseconds.
func micros(s string) string {
	const whole = len("2006-01-02T15:04:05.000000")
	if len(s) <= whole {
		return s
	}
	return s[:whole] + "Z"
}

// arrayOf writes a list as an array's text.
func arrayOf(v filter.Result) string {
	if v.Kind != filter.JSON || v.IsObject() {
		return v.Text
	}
	var parts []string
	for _, element := range v.Members() {
		switch element.Kind {
		case filter.Null:
			parts = append(parts, "NULL")
		case filter.JSON:
			if !element.IsObject() {
				parts = append(parts, arrayOf(element))
				continue
			}
			fallthrough
		default:
			parts = append(parts, `"`+strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(element.Text)+`"`)
		}
	}
	return "{" + strings.Join(parts, ",") + "}"
}
