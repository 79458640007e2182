package mysql

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"regexp"
	"strings"
	"time"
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
	float
	document
	instant
	date
	binary
	set
	uuid
)

var classes = map[string]class{
	"tinyint": integer, "smallint": integer, "mediumint": integer, "int": integer, "bigint": integer, "bit": integer, "year": integer,
	"decimal": decimal, "float": float, "double": float, "json": document, "set": set, "uuid": uuid,
	"datetime": instant, "timestamp": instant, "date": date,
	"binary": binary, "varbinary": binary, "tinyblob": binary, "blob": binary, "mediumblob": binary, "longblob": binary,
	"vector": binary, "geometry": binary, "point": binary, "linestring": binary, "polygon": binary, "multipoint": binary,
	"multilinestring": binary, "multipolygon": binary, "geometrycollection": binary, "geomcollection": binary,
}

var (
	errUnpairedSurrogate = errors.New("the string contains an unpaired surrogate, which this column cannot store; use a json column")
	errWhole             = errors.New("the column requires an integer value")
	errNoTime            = errors.New("the key column requires a time value")
	wholeDigit           = regexp.MustCompile(`^-?[0-9]+$`)
	anyDigits            = regexp.MustCompile(`^-?[0-9]+(\.[0-9]+)?$`)
)

// write appends a value as a literal for the column.
func (c *column) write(dst []byte, v filter.Result) ([]byte, error) {
	if v.Kind <= filter.Null && !c.jsonNull() {
		return append(dst, "null"...), nil
	}
	if c.class == document {
		if c.textual && v.Kind == filter.Text && isDocument(v.Text) {
			return appendText(dst, v.Text), nil
		}
		return appendText(dst, string(v.AppendJSON(nil))), nil
	}
	if v.Kind != filter.Bytes && !utf8.ValidString(v.Text) {
		return dst, sqlsink.Refuse(c.name, errUnpairedSurrogate)
	}
	switch s := c.format(v); c.class {
	case integer:
		if !wholeDigit.MatchString(s) {
			return dst, sqlsink.Refuse(c.name, errWhole)
		}
		return append(dst, s...), nil
	case binary:
		return appendBytes(dst, []byte(s)), nil
	default:
		if v.Kind == filter.Bytes {
			return appendBytes(dst, []byte(s)), nil
		}
		return appendText(dst, s), nil
	}
}

// isDocument reports whether s is JSON that cannot be mistaken for an ordinary string.
func isDocument(s string) bool {
	return s != "" && strings.IndexByte(`{["`, s[0]) >= 0 && json.Valid([]byte(s))
}

// format returns a value's text in the column's format.
func (c *column) format(v filter.Result) string {
	switch c.class {
	case integer, decimal, float:
		if v.Kind == filter.Bool {
			return map[string]string{"true": "1", "false": "0"}[v.Text]
		}
		if c.class == integer {
			return sqlsink.Integer(v)
		}
	case instant:
		return c.formatTime(v.Text)
	case date:
		return sqlsink.FormatTime(v.Text, "2006-01-02")
	case set:
		if v.Kind == filter.JSON {
			var names []string
			for _, one := range v.Members() {
				names = append(names, one.Text)
			}
			return strings.Join(names, ",")
		}
	case binary:
		if digits, is := strings.CutPrefix(v.Text, `\x`); is && v.Kind == filter.Text {
			if b, err := hex.DecodeString(digits); err == nil {
				return string(b)
			}
		}
	case uuid:
		return strings.ToLower(v.Text)
	}
	return v.Text
}

// formatTime truncates a time to the column's precision, because the server would round it.
func (c *column) formatTime(s string) string {
	layout := "2006-01-02 15:04:05"
	if c.precision > 0 {
		layout += "." + strings.Repeat("0", c.precision)
	}
	// a time without a zone, as captured from a column
	if t, err := time.Parse("2006-01-02T15:04:05.999999999", s); err == nil {
		return t.Format(layout)
	}
	return sqlsink.FormatTime(s, layout)
}

// key returns the canonical text of a key value, so that values that are equal on the server have equal text.
func (c *column) key(v filter.Result) (string, error) {
	if v.Kind != filter.Bytes && !utf8.ValidString(v.Text) {
		return "", sqlsink.Refuse(c.name, errUnpairedSurrogate)
	}
	s := c.format(v)
	switch c.class {
	case integer:
		return s, sqlsink.WholeKey(c.name, s)
	case decimal:
		return sqlsink.ShortDecimal(s), nil
	case instant, date:
		if s == v.Text && v.Kind != filter.Time && !isColumnTime(s) {
			return "", sqlsink.Refuse(c.name, errNoTime)
		}
	case binary:
		return `\x` + hex.EncodeToString([]byte(s)), nil
	}
	return s, nil
}

// isColumnTime reports whether s is a time in the format that the server returns.
func isColumnTime(s string) bool { return givenTime.MatchString(s) }

var givenTime = regexp.MustCompile(`^\d{4}-\d\d-\d\d( \d\d:\d\d:\d\d(\.\d{1,6})?)?$`)

// keyFromServer is like key for a value that the server returned.
func (c *column) keyFromServer(s string) string {
	switch c.class {
	case decimal:
		return sqlsink.ShortDecimal(s)
	case binary:
		return `\x` + hex.EncodeToString([]byte(s))
	}
	return s
}

// appendKey appends the result of key as a literal for comparison with the column. Numbers are not quoted, because
// comparing a number with a string converts both to doubles.
func (c *column) appendKey(dst []byte, s string) []byte {
	switch {
	case c.class == integer, c.class == decimal && anyDigits.MatchString(s):
		return append(dst, s...)
	case c.class == binary:
		return append(append(append(dst, "x'"...), strings.TrimPrefix(s, `\x`)...), '\'')
	}
	return appendText(dst, s)
}
