package pgtable

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"time"

	"github.com/gesta-db/gesta/internal/connector/sqltext"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// Decoder converts a column's values from PostgreSQL's text format to the format of row events.
type Decoder struct {
	*Type
	source *tabledef.Type
	// element converts the elements of an array.
	element   *Decoder
	zeroDates bool
}

// Decoder returns the inverse of Encode for a captured column. If source is nil, it leaves the values unchanged.
func (t *Type) Decoder(engine tabledef.Engine, source *tabledef.Type) *Decoder {
	c := &Decoder{Type: t, source: source, zeroDates: t.receivesZeroDates(engine, source)}
	if source != nil && source.Kind == tabledef.Array && t.Arrays > 0 {
		c.element = &Decoder{Type: t, source: source.Element, zeroDates: t.receivesZeroDates(engine, source.Element)}
	}
	return c
}

// Decode converts text other than NULL to the source's format. A value that does not fit it becomes a string.
func (c *Decoder) Decode(s []byte) tabledef.Value {
	if c.source == nil {
		return s
	}
	if c.element != nil {
		return c.decodeArray(s)
	}
	kind, s := c.source.Kind, c.decodeAmount(s)
	if c.class == bytea && kind != tabledef.Bytes {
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
			return sqltext.Quote([]byte("0000"))
		}
		fallthrough
	case tabledef.Int, tabledef.Decimal, tabledef.Float, tabledef.JSON, tabledef.Array:
		if json.Valid(s) {
			return s
		}
	case tabledef.Date, tabledef.Timestamp, tabledef.TimestampTZ:
		return sqltext.Quote(c.decodeTime(s))
	}
	return sqltext.Quote(s)
}

// decodeAmount returns a money or numeric value as a number. For a source of type money, it has the source's scale.
func (c *Decoder) decodeAmount(s []byte) []byte {
	scale := 2
	if c.source.MoneyScale != nil {
		scale = *c.source.MoneyScale
	}
	switch {
	case c.Base == "money" && isNumber(c.source):
		return tabledef.ParseMoney(s, c.Modifier)
	case c.Base == "money" && c.source.IsMoney() && c.Modifier != scale:
		s = tabledef.ParseMoney(s, c.Modifier)
	case c.Base != "numeric" || !c.source.IsMoney():
		return s
	}
	return sqltext.PadFraction(sqltext.TrimFraction(s), scale)
}

var booleans = map[string]string{"t": "true", "true": "true", "f": "false", "false": "false"}

func (c *Decoder) decodeTime(s []byte) []byte {
	const day = len(time.DateOnly)
	switch zero := c.zeroDates && string(s) == "-infinity"; {
	case zero && c.source.Kind == tabledef.Date:
		return []byte("0000-00-00")
	case zero:
		return []byte("0000-00-00 00:00:00")
	case len(s) < len(time.DateTime) || s[day] != ' ' || bytes.HasSuffix(s, []byte(" BC")) || s[0] == '0' && !validDate(string(s)):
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
func (c *Decoder) decodeArray(s []byte) tabledef.Value {
	documents := c.source.Element.Kind == tabledef.JSON
	if !bytes.HasPrefix(s, []byte("{")) || documents && bytes.HasPrefix(s, []byte("{{")) {
		return sqltext.Quote(s)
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
			return sqltext.Quote(s)
		} else {
			list = append(list, c.element.Decode(element)...)
		}
	}
	return list
}

// nextElement splits an element off the server's output for an array. It returns nil for NULL.
func (c *Decoder) nextElement(s []byte) (element, rest []byte) {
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
