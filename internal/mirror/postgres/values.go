package postgres

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/jsonwalk"
	"github.com/gesta-db/gesta/internal/connector/sqltext"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/mirror"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/postgres"
)

// codec converts a column's values between the format of row events and PostgreSQL's text format.
type codec struct {
	*columnType
	// source is nil for values that are already in the text format.
	source *tabledef.Type
	// element converts the elements of an array.
	element *codec
	// The following fields describe the column's scalar type. zeroDates is set if it receives MySQL's dates.
	document, binary, zeroDates bool
	// maxLength limits the characters, and maxFraction the digits after the point, unless they are negative. The server
	// would silently cut trailing spaces and round.
	maxLength, maxFraction int
	// point is the decimal separator of a money column.
	point string
}

func newCodec(f mirror.Field, engine tabledef.Engine) *codec {
	t := columnTypeOf(f.Column)
	if f.Source == nil || f.Source.Kind != tabledef.Array || t.Arrays == 0 {
		return scalarCodec(t, f.Source, engine)
	}
	return &codec{columnType: t, source: f.Source, element: scalarCodec(t, f.Source.Element, engine)}
}

func scalarCodec(t *columnType, source *tabledef.Type, engine tabledef.Engine) *codec {
	c := &codec{columnType: t, source: source, maxLength: -1, maxFraction: -1}
	const header = 4 // the catalog adds this to some modifiers
	switch t.Base {
	case "json", "jsonb":
		c.document = true
	case "bytea":
		c.binary = true
	case "money":
		if c.maxFraction = strings.Count(t.Zero, "0") - 1; c.maxFraction > 0 {
			c.point = strings.Split(t.Zero, "0")[1]
		}
	case "character varying", "bpchar":
		c.maxLength = t.Modifier - header
	case "numeric":
		if scale := (t.Modifier - header) & 0x7ff; t.Modifier >= header && scale < 0x400 {
			c.maxFraction = scale
		}
	case "date", "timestamp without time zone", "timestamp with time zone":
		c.zeroDates = engine != tabledef.Postgres && source != nil && source.Kind != tabledef.Text
		fallthrough
	case "time without time zone":
		c.maxFraction = t.Modifier
	}
	return c
}

var (
	errNUL  = errors.New("PostgreSQL cannot store U+0000 in text")
	errDate = errors.New("PostgreSQL cannot store this date; change the column in the target to text")
)

// encode returns a value other than NULL in the text format.
func (c *codec) encode(v tabledef.Value) ([]byte, error) {
	if c.source == nil {
		return v, nil
	}
	kind := c.source.Kind
	switch {
	case c.element != nil && v[0] == '[':
		return c.appendArray(nil, v)
	case c.element != nil:
		return mirror.Text(v), nil
	case kind == tabledef.JSON, kind == tabledef.Array && c.document:
		return v, nil
	}
	s := mirror.Text(v)
	if amount := c.source.Amount(s); amount != nil && (c.Base == "money" || c.Base == "numeric") {
		s = amount
	} else if c.Base == "money" && !isNumber(c.source) {
		return s, nil // text in the target's own format
	}
	switch {
	case kind == tabledef.JSONText && c.document:
		return tabledef.Document(s), nil
	case c.binary && kind != tabledef.Bytes:
		return hex.AppendEncode([]byte(`\x`), s), nil
	case len(s) < len(v)-2 && bytes.IndexByte(s, 0) >= 0: // a NUL is always escaped
		return nil, errNUL
	case c.zeroDates && len(bytes.Trim(s, "0-:. TZ")) == 0:
		return []byte("-infinity"), nil
	case c.zeroDates && !validDate(s):
		return nil, errDate
	case c.maxLength >= 0 && len(s) > c.maxLength && utf8.RuneCount(s) > c.maxLength:
		return nil, fmt.Errorf("the value has more than %d characters; widen the column in the target", c.maxLength)
	case c.maxFraction >= 0 && fractionDigits(s) > c.maxFraction:
		return nil, fmt.Errorf("the value has more than %d fractional digits; widen the column in the target", c.maxFraction)
	case c.Base == "date" && kind != tabledef.Date && bytes.ContainsAny(s, ":") &&
		(!bytes.Contains(s, []byte("00:00:00")) || fractionDigits(s) > 0):
		return nil, errors.New("the value has a time of day; change the column in the target to timestamp")
	case c.Base == "money":
		return bytes.Replace(sqltext.TrimFraction(s), []byte("."), []byte(c.point), 1), nil
	}
	return s, nil
}

func isNumber(t *tabledef.Type) bool {
	return t.Kind == tabledef.Int || t.Kind == tabledef.Year || t.Kind == tabledef.Decimal || t.Kind == tabledef.Float
}

// decodeAmount returns a money or numeric value as a number. For a source of type money, it has the source's scale.
func (c *codec) decodeAmount(s []byte) []byte {
	scale := 2
	if c.source.MoneyScale != nil {
		scale = *c.source.MoneyScale
	}
	switch {
	case c.Base == "money" && isNumber(c.source):
		return tabledef.ParseMoney(s, c.maxFraction)
	case c.Base == "money" && c.source.IsMoney() && c.maxFraction != scale:
		s = tabledef.ParseMoney(s, c.maxFraction)
	case c.Base != "numeric" || !c.source.IsMoney():
		return s
	}
	return sqltext.PadFraction(sqltext.TrimFraction(s), scale)
}

func validDate(s []byte) bool {
	day, err := time.Parse(time.DateOnly, string(s[:min(len(s), len(time.DateOnly))]))
	return err == nil && day.Year() > 0
}

// fractionDigits returns the number of significant digits after the decimal point.
func fractionDigits(s []byte) (n int) {
	_, fraction, _ := bytes.Cut(s, []byte("."))
	for i := 0; i < len(fraction) && fraction[i] >= '0' && fraction[i] <= '9'; i++ {
		if fraction[i] != '0' {
			n = i + 1
		}
	}
	return n
}

// appendArray appends a list as an array. A nested list is another dimension, unless it is an element's value.
func (c *codec) appendArray(to []byte, v tabledef.Value) (_ []byte, err error) {
	list, _ := jsonwalk.List(v)
	kind := c.source.Element.Kind
	to = append(to, '{')
	for n := 0; ; n++ {
		element, ok := list.Next()
		if !ok {
			return append(to, '}'), nil
		}
		if n > 0 {
			to = append(to, c.Delimiter...)
		}
		switch {
		case element[0] == 'n':
			to = append(to, "NULL"...)
		case element[0] == '[' && kind != tabledef.JSON:
			to, err = c.appendArray(to, element)
		default:
			if element, err = c.element.encode(element); err == nil {
				to = append(append(append(to, '"'), sink.EscapeElement.Replace(string(element))...), '"')
			}
		}
		if err != nil {
			return nil, err
		}
	}
}

// decode converts text other than NULL to the source's format. A value that does not fit it becomes a string.
func (c *codec) decode(s []byte) tabledef.Value {
	if c.source == nil {
		return s
	}
	if c.element != nil {
		return c.decodeArray(s)
	}
	kind, s := c.source.Kind, c.decodeAmount(s)
	if c.binary && kind != tabledef.Bytes {
		s, _ = hex.AppendDecode(nil, bytes.TrimPrefix(s, []byte(`\x`)))
	}
	if c.Base == "boolean" && kind == tabledef.Int {
		return tabledef.Value(map[string]string{"t": "1", "f": "0"}[string(s)])
	}
	switch kind {
	case tabledef.Bool:
		if v, ok := booleans[string(s)]; ok {
			return tabledef.Value(v)
		}
	case tabledef.Year:
		if string(s) == "0" {
			return mirror.Quote([]byte("0000"))
		}
		fallthrough
	case tabledef.Int, tabledef.Decimal, tabledef.Float, tabledef.JSON, tabledef.Array:
		if json.Valid(s) {
			return s
		}
	case tabledef.Date, tabledef.Timestamp, tabledef.TimestampTZ:
		return mirror.Quote(c.decodeTime(s))
	}
	return mirror.Quote(s)
}

var booleans = map[string]string{"t": "true", "true": "true", "f": "false", "false": "false"}

func (c *codec) decodeTime(s []byte) []byte {
	const day = len(time.DateOnly)
	switch zero := c.zeroDates && string(s) == "-infinity"; {
	case zero && c.source.Kind == tabledef.Date:
		return []byte("0000-00-00")
	case zero:
		return []byte("0000-00-00 00:00:00")
	case len(s) < len(time.DateTime) || s[day] != ' ' || bytes.HasSuffix(s, []byte(" BC")) || s[0] == '0' && !validDate(s):
		return s
	}
	out := bytes.Clone(bytes.TrimSuffix(s, []byte("+00")))
	if out[day] = 'T'; c.source.Kind == tabledef.TimestampTZ {
		out = append(out, 'Z')
	}
	return out
}

// decodeArray converts an array to a list. It returns a string if the array has custom bounds, or if it has documents
// that a list cannot represent unambiguously.
func (c *codec) decodeArray(s []byte) tabledef.Value {
	documents := c.source.Element.Kind == tabledef.JSON
	if !bytes.HasPrefix(s, []byte("{")) || documents && bytes.HasPrefix(s, []byte("{{")) {
		return mirror.Quote(s)
	}
	var list []byte
	for rest := s; len(rest) > 0; {
		if i := bytes.IndexByte([]byte("{}"+c.Delimiter), rest[0]); i >= 0 {
			list, rest = append(list, "[],"[i]), rest[1:]
			continue
		}
		var element []byte
		if element, rest = c.nextElement(rest); element == nil {
			list = append(list, "null"...)
		} else if documents && string(bytes.TrimSpace(element)) == "null" {
			return mirror.Quote(s)
		} else {
			list = append(list, c.element.decode(element)...)
		}
	}
	return list
}

// nextElement splits an element off the server's output for an array. It returns nil for NULL.
func (c *codec) nextElement(s []byte) (element, rest []byte) {
	if s[0] != '"' {
		end := bytes.IndexAny(s, "}"+c.Delimiter)
		if string(s[:end]) == "NULL" {
			return nil, s[end:]
		}
		return s[:end], s[end:]
	}
	element = []byte{}
	for s = s[1:]; s[0] != '"'; s = s[1:] {
		if s[0] == '\\' {
			s = s[1:]
		}
		element = append(element, s[0])
	}
	return element, s[1:]
}
