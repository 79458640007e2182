package mysql

import (
	"cmp"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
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
	clock
	enum
	binary
	set
	uuid
)

var classes = map[string]class{
	"tinyint": integer, "smallint": integer, "mediumint": integer, "int": integer, "bigint": integer, "bit": integer, "year": integer,
	"decimal": decimal, "float": float, "double": float, "json": document, "set": set, "uuid": uuid,
	"datetime": instant, "timestamp": instant, "date": date, "time": clock, "enum": enum,
	"binary": binary, "varbinary": binary, "tinyblob": binary, "blob": binary, "mediumblob": binary, "longblob": binary,
	"vector": binary, "geometry": binary, "point": binary, "linestring": binary, "polygon": binary, "multipoint": binary,
	"multilinestring": binary, "multipolygon": binary, "geometrycollection": binary, "geomcollection": binary,
}

var (
	errUnpairedSurrogate = errors.New("the string contains an unpaired surrogate, which this column cannot store; use a json column")
	errNotInteger        = errors.New("the column requires an integer value; use round(x) in the expression to round a fraction")
	errYear              = errors.New("the column would add a century to a year below 100")
	errNegative          = errors.New("the column cannot store a negative number")
	errLabel             = errors.New("the value is not one of the column's labels, in their exact spelling")
	errPadded            = errors.New("the column would pad the value with zero bytes; change the column to varbinary")
	wholeDigit           = regexp.MustCompile(`^-?[0-9]+$`)
	anyDigits            = regexp.MustCompile(`^-?[0-9]+(\.[0-9]+)?$`)
)

// write appends a value as a literal for the column.
func (c *column) write(dst []byte, v filter.Result) ([]byte, error) {
	if v.Kind <= filter.Null && !c.jsonNull() {
		return append(dst, "null"...), nil
	}
	switch {
	case !v.Verbatim, c.class == instant, c.class == date: // the server does not accept RFC 3339
	case c.class == document && json.Valid([]byte(v.Text)):
		return c.writeDocument(dst, []byte(v.Text))
	default:
		v.Verbatim = false
		return appendValue(dst, v)
	}
	if c.class == document {
		if c.textual && v.Kind == filter.Text && isDocument(v.Text) {
			return mysqltable.AppendText(dst, v.Text), nil
		}
		return c.writeDocument(dst, v.AppendJSON(nil))
	}
	s, err := c.format(v)
	switch {
	case err != nil:
		return dst, sqlsink.MappingFailure(c.name, err)
	case c.class == integer:
		return append(dst, s...), nil
	case c.class == binary, v.Kind == filter.Bytes:
		return mysqltable.AppendBytes(dst, []byte(s)), nil
	}
	return mysqltable.AppendText(dst, s), nil
}

// writeDocument appends a JSON document. MySQL's json type needs an expression for numbers that its parser would
// change.
func (c *column) writeDocument(dst, doc []byte) ([]byte, error) {
	if c.typ.Name == "json" {
		for _, token := range mysqltable.JSONTokens(doc) {
			if first := token[0]; first != '-' && (first < '0' || first > '9') || mysqltable.ParsesExactly(token) {
				continue
			}
			dst, err := mysqltable.AppendJSON(dst, doc)
			if err != nil {
				return nil, sqlsink.MappingFailure(c.name, err)
			}
			return dst, nil
		}
	}
	return mysqltable.AppendText(dst, string(doc)), nil
}

// isDocument reports whether s is JSON that cannot be mistaken for an ordinary string.
func isDocument(s string) bool {
	return s != "" && strings.IndexByte(`{["`, s[0]) >= 0 && json.Valid([]byte(s))
}

// format returns a value's text in the column's format. It fails if the server would accept the value, but store
// another one.
func (c *column) format(v filter.Result) (string, error) {
	s := v.Text
	if v.Kind != filter.Bytes && !utf8.ValidString(s) {
		return "", errUnpairedSurrogate
	}
	switch c.class {
	case integer, decimal, float:
		return c.formatNumber(v)
	case instant:
		t, err := sqltable.ParseTimestamp(s)
		return t.Date + " " + cmp.Or(t.Clock, "00:00:00") + sqltable.Fraction(t.Fraction+"000000", c.precision) + t.Era, err
	case date:
		return sqltable.ParseDate(s)
	case clock:
		return sqltable.ParseClock(s, c.precision, false)
	case enum:
		return s, c.checkLabels(s)
	case set:
		var names []string
		if v.Kind == filter.JSON && !v.IsObject() {
			for _, one := range v.Members() {
				names = append(names, one.Text)
			}
		} else if s != "" {
			names = strings.Split(s, ",")
		}
		return strings.Join(names, ","), c.checkLabels(names...)
	case binary:
		if digits, is := strings.CutPrefix(s, `\x`); is && v.Kind == filter.Text {
			if b, err := hex.DecodeString(digits); err == nil {
				s = string(b)
			}
		}
		if c.typ.Name == "binary" && len(s) < c.typ.Size(0) {
			return "", errPadded
		}
	case uuid:
		return strings.ToLower(s), nil
	case plain:
		if c.typ.Name == "varchar" {
			return s, sqltable.CheckSpaces(s, c.typ.Size(0))
		}
		if limit := maxTextBytes[c.typ.Name]; limit > 0 && len(s) > limit && strings.HasSuffix(s, " ") {
			return "", fmt.Errorf("the string, including its trailing spaces, exceeds the column's limit of %d bytes", limit)
		}
	}
	return s, nil
}

// maxTextBytes holds the sizes of the text types that an event can exceed.
var maxTextBytes = map[string]int{"tinytext": 1<<8 - 1, "text": 1<<16 - 1, "mediumtext": 1<<24 - 1}

// formatNumber is the part of format for numeric columns.
func (c *column) formatNumber(v filter.Result) (string, error) {
	switch {
	case v.Kind == filter.Bool:
		v = filter.Result{Kind: filter.Number, Text: map[string]string{"true": "1", "false": "0"}[v.Text]}
	case c.typ.Name == "year" && v.Text == "0000":
		return "0", nil
	}
	n, err := sqltable.ParseNumber(v)
	if err != nil {
		return "", err
	}
	if c.class == integer {
		s := sqltable.Integer(v)
		if !wholeDigit.MatchString(s) {
			return "", errNotInteger
		} else if c.typ.Name == "year" && len(s) <= 2 && s != "0" {
			return "", errYear
		} else if c.typ.Name == "bit" && strings.HasPrefix(n.String(), "-") { // bit(64) would store the two's complement
			return "", errNegative
		}
		return s, nil
	}
	scale := c.typ.Size(1)
	if c.class == decimal {
		return v.Text, n.CheckScale(scale)
	}
	bits := 64
	if c.typ.Name == "float" {
		bits = 32
	}
	f, err := n.Float(bits, v.Computed)
	if err == nil && len(c.typ.Sizes) == 2 && roundToScale(f, scale) != f {
		err = n.CheckScale(scale)
	}
	return v.Text, err
}

// roundToScale rounds a number as a double(M,D) column does. The result is not always the nearest double: such a column
// stores 1.14 as 1.1400000000000001, which is the value that a source captures.
func roundToScale(f float64, scale int) float64 {
	whole, unit := math.Floor(f), math.Pow10(scale)
	return whole + math.RoundToEven((f-whole)*unit)/unit
}

// checkLabels rejects names that are not labels of an enum or set. The server would match them under the collation, or
// read a number as a position. The catalog shows a character outside of utf8mb3 as a question mark.
func (c *column) checkLabels(names ...string) error {
	shown := func(r rune) rune {
		if r > 0xffff {
			return '?'
		}
		return r
	}
	for _, name := range names {
		if !slices.Contains(c.typ.Labels, name) && !slices.Contains(c.typ.Labels, strings.Map(shown, name)) {
			return errLabel
		}
	}
	return nil
}

// key returns the canonical text of a key value, so that values that are equal on the server have equal text.
func (c *column) key(v filter.Result) (string, error) {
	s, err := c.format(v)
	if err != nil {
		return "", sqlsink.MappingFailure(c.name, err)
	}
	if c.class == integer {
		return s, sqlsink.CheckIntegerKey(c.name, s)
	}
	return c.keyFromServer(s), nil
}

// keyFromServer is like key for a value that the server returned.
func (c *column) keyFromServer(s string) string {
	switch c.class {
	case decimal:
		return sqltable.ShortDecimal(s)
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
	return mysqltable.AppendText(dst, s)
}
