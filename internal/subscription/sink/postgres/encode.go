package postgres

import (
	"cmp"
	"encoding/hex"
	"errors"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/connector/sqltable/pgtable"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// class groups column types by how their values are encoded.
type class uint8

const (
	plain class = iota // written unchanged
	integer
	decimal
	float4
	float8
	money
	document
	array
	instant
	zonedInstant
	date
	clock
	zonedClock
	varchar
	identifierName
	singleByte
	bytea
	uuid
)

// classes maps base types to their classes. All others are plain.
var classes = map[string]class{
	"smallint": integer, "integer": integer, "bigint": integer, "numeric": decimal, "real": float4,
	"double precision": float8, "money": money, "json": document, "jsonb": document,
	"timestamp with time zone": zonedInstant, "timestamp without time zone": instant, "date": date,
	"time without time zone": clock, "time with time zone": zonedClock,
	"character varying": varchar, "name": identifierName, `"char"`: singleByte, "bytea": bytea, "uuid": uuid,
}

var (
	errInvalidCharacter = errors.New("the string contains U+0000 or an unpaired surrogate, which this column cannot store; use a json column")
	errTruncated        = errors.New("the column would truncate the string; change the column to text")
)

// write returns a value in the column's input format. null is true for SQL NULL.
func (c *column) write(v filter.Result) (s string, null bool, err error) {
	if v.Kind <= filter.Null && !c.jsonNull {
		return "", true, nil
	}
	switch {
	case v.Verbatim && c.class != bytea:
		s, err = c.scalar(plain, v)
		s = c.localize(s)
	case c.class == array:
		s, err = c.arrayLiteral(v, c.arrays, c.dimensions)
	default:
		s, err = c.scalar(c.class, v)
	}
	if err != nil {
		return "", false, sqlsink.MappingFailure(c.name, err)
	}
	return s, false, nil
}

// typmodHeader is added to the type modifiers of numeric and varchar.
const typmodHeader = 4

// scalar returns the text of a value or of an array element. It fails if the server would accept the value, but store
// another one.
func (c *column) scalar(of class, v filter.Result) (string, error) {
	s := v.Text
	switch {
	case of == document:
		return string(v.AppendJSON(nil)), nil
	case of == bytea && v.Kind == filter.Bytes:
		return `\x` + hex.EncodeToString([]byte(s)), nil
	case of != bytea && strings.IndexByte(s, 0) >= 0, !utf8.ValidString(s):
		return "", errInvalidCharacter
	}
	switch of {
	case integer:
		_, err := sqltable.ParseNumber(v)
		return sqltable.Integer(v), err
	case decimal, float4, float8, money:
		return c.localize(s), c.checkNumber(of, v)
	case instant, zonedInstant, date:
		if s == "infinity" || s == "-infinity" {
			return s, nil
		} else if of == date {
			return sqltable.ParseDate(s)
		}
		written, err := c.timestamp(v)
		if err != nil && of == zonedInstant && inNamedZone.MatchString(s) {
			return s, nil
		}
		return written, err
	case clock, zonedClock:
		return sqltable.ParseClock(s, c.precision(), of == zonedClock)
	case varchar:
		if c.modifier >= typmodHeader {
			return s, sqltable.CheckSpaces(s, c.modifier-typmodHeader)
		}
	case identifierName, singleByte:
		if len(s) > pgtable.MaxNameLength || of == singleByte && len(s) > 1 && !octalByte.MatchString(s) {
			return "", errTruncated
		}
	case bytea:
		if !hexBytes.MatchString(s) { // the server would interpret backslashes
			return `\x` + hex.EncodeToString([]byte(s)), nil
		}
	}
	return s, nil
}

// inNamedZone matches a timestamp with a zone such as CET or Europe/Berlin, which the server resolves for timestamptz.
var inNamedZone = regexp.MustCompile(`^\d{4}-\d\d-\d\d[T ]\d\d:\d\d(:[0-5]\d(\.\d+)?)? [A-Za-z_/-]+$`)

// nonFinite matches the spellings of NaN and infinity that the server accepts.
var nonFinite = regexp.MustCompile(`^(?i:nan|[-+]?inf(inity)?)$`)

// The output formats of bytea, and of a "char" outside of ASCII.
var (
	hexBytes  = regexp.MustCompile(`^\\x(?:[0-9a-fA-F]{2})*$`)
	octalByte = regexp.MustCompile(`^\\[23][0-7]{2}$`)
)

// checkNumber rejects a value that a numeric, floating-point or money column would change.
func (c *column) checkNumber(of class, v filter.Result) error {
	n, err := sqltable.ParseNumber(v)
	switch {
	case err != nil && nonFinite.MatchString(v.Text):
		return nil
	case of == money && err != nil && strings.ContainsFunc(v.Text, isCurrency):
		return c.checkFormattedMoney(v.Text)
	case err != nil:
	case of == money:
		err = n.CheckScale(c.modifier)
	case of == float4:
		_, err = n.Float(32, v.Computed)
	case of == float8:
		_, err = n.Float(64, v.Computed)
	case c.modifier >= typmodHeader:
		const sign = 1 << 10 // the scale is a signed number in the low 11 bits
		err = n.CheckScale(((c.modifier-typmodHeader)&(2*sign-1) ^ sign) - sign)
	}
	return err
}

// localize rewrites a plain number for a money column, whose input format depends on the server's locale. It returns
// any other value unchanged.
func (c *column) localize(s string) string {
	if c.class != money && c.element != money || c.decimalPoint == "." {
		return s
	}
	if _, err := sqltable.ParseNumber(filter.Result{Kind: filter.Number, Text: s}); err != nil {
		return s
	}
	return strings.Replace(sqltable.ShortDecimal(s), ".", cmp.Or(c.decimalPoint, "?"), 1) // the server rejects "?"
}

func isCurrency(r rune) bool {
	return unicode.Is(unicode.Sc, r) || unicode.IsLetter(r) && r != 'e' && r != 'E'
}

// separatedDigits matches a period or comma, and the digits after it. A period after a letter is part of a currency
// symbol.
var separatedDigits = regexp.MustCompile(`(?:^|\PL)([.,])(\d+)\D*$`)

var errShortGroup = errors.New("the amount has a decimal separator that the server's lc_monetary would ignore; pass a number")

// checkFormattedMoney rejects an amount such as $1,000.005 or 5,001 zł if the server would round it, and one such as
// $5,00 if the server would take its decimal separator for a group separator.
func (c *column) checkFormattedMoney(s string) error {
	if m := separatedDigits.FindStringSubmatch(s); m != nil && m[1] == c.groupSeparator && len(m[2]) < 3 {
		return errShortGroup
	}
	m := separatedDigits.FindStringSubmatch(strings.ReplaceAll(s, c.groupSeparator, ""))
	if m == nil {
		return nil
	}
	fraction, err := sqltable.ParseNumber(filter.Result{Kind: filter.Number, Text: "0." + m[2]})
	return cmp.Or(err, fraction.CheckScale(c.modifier))
}

// precision returns the number of fractional digits of a time or timestamp column.
func (c *column) precision() int {
	if c.modifier < 0 {
		return 6
	}
	return c.modifier
}

// timestamp returns the text of a timestamp. It includes the zone Z, which the server ignores for a column without one.
// The text of a key is stored in gesta_deleted, so the format must not change.
func (c *column) timestamp(v filter.Result) (string, error) {
	t, err := sqltable.ParseTimestamp(v.Text)
	if err != nil || t.Clock == "" {
		return v.Text, err
	}
	fraction, zone := sqltable.Fraction(t.Fraction, c.precision()), ""
	if t.UTC {
		zone = "Z"
	}
	if t.UTC && v.Kind != filter.Time {
		fraction = sqltable.ShortDecimal(fraction)
	}
	return t.Date + "T" + t.Clock + fraction + zone + t.Era, nil
}

// key returns the canonical text of a key value, so that values that are equal on the server have equal text.
func (c *column) key(v filter.Result) (string, error) {
	s, _, err := c.write(v)
	switch {
	case err != nil:
		return "", err
	case c.class == integer:
		return s, sqlsink.CheckIntegerKey(c.name, s)
	case c.class == decimal:
		s = sqltable.ShortDecimal(s)
	case c.class == uuid:
		s = strings.ToLower(s)
	}
	return s, nil
}

// EscapeElement escapes a quoted element of an array literal.
var EscapeElement = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// arrayLiteral converts a JSON list to the literal for an array type that is nested the given number of times. A nested
// list is another dimension, unless the element type can hold a list itself and the declared dimensions are used up.
// Any other value is a literal already.
func (c *column) arrayLiteral(v filter.Result, arrays, dimensions int) (string, error) {
	if v.Kind != filter.JSON || v.IsObject() {
		s, err := c.scalar(plain, v)
		if err != nil {
			return "", err
		}
		return c.encodeElements(s, arrays)
	}
	var parts []string
	for _, element := range v.Members() {
		var s string
		var err error
		quoted := true
		switch {
		case element.Kind == filter.Null:
			s, quoted = "NULL", false
		case arrays > 1:
			s, err = c.arrayLiteral(element, arrays-1, 1)
		case element.Kind == filter.JSON && !element.IsObject() && (c.element != document || dimensions > 1):
			s, err = c.arrayLiteral(element, arrays, dimensions-1)
			quoted = false
		default:
			s, err = c.scalar(c.element, element)
		}
		if err != nil {
			return "", err
		}
		if quoted {
			s = `"` + EscapeElement.Replace(s) + `"`
		}
		parts = append(parts, s)
	}
	return "{" + strings.Join(parts, c.delimiter) + "}", nil
}

// literalElement matches a quoted or an unquoted element of an array literal whose delimiter is a comma.
var literalElement = regexp.MustCompile(`(?s)"(?:[^"\\]|\\.)*"|(?:[[:space:]]*(?:\\.|[^{},"\\[:space:]]))+`)

// literalEscape matches an escaped character in an array literal.
var literalEscape = regexp.MustCompile(`(?s)\\(.)`)

// encodeElements applies the rules for scalars to the elements of an array literal, if the server could round or
// truncate them. It leaves the bounds and the syntax to the server.
func (c *column) encodeElements(literal string, arrays int) (_ string, err error) {
	start := strings.IndexByte(literal, '{')
	if start < 0 || slices.Contains([]class{plain, integer, document, bytea, uuid}, c.element) {
		return literal, nil
	}
	elements := literalElement.ReplaceAllStringFunc(literal[start:], func(token string) string {
		text := strings.TrimLeft(token, " \t\n\v\f\r")
		if err != nil || strings.EqualFold(text, "NULL") {
			return token
		}
		if text[0] == '"' {
			text = text[1 : len(text)-1]
		}
		text = literalEscape.ReplaceAllString(text, "$1")
		var encoded string
		if arrays > 1 {
			encoded, err = c.encodeElements(text, arrays-1)
		} else {
			encoded, err = c.encodeElement(text)
		}
		if encoded == text {
			return token
		}
		return `"` + EscapeElement.Replace(encoded) + `"`
	})
	return literal[:start] + elements, err
}

// encodeElement encodes an innermost element of an array literal. One in an unknown notation cannot be checked, and is
// rejected only if the element type has a scale, a precision or a length.
func (c *column) encodeElement(text string) (string, error) {
	s, err := c.scalar(c.element, filter.Result{Kind: filter.Text, Text: text})
	if c.modifier < 0 && sqltable.IsUnknownNotation(err) {
		return text, nil
	}
	return s, err
}
