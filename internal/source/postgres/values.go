package postgres

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/jsonquote"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// form is the JSON representation of a type's values. A value that JSON cannot represent becomes a string with
// PostgreSQL's text.
type form uint8

const (
	asText form = iota
	asBool
	asNumber
	asJSON
	asTime // a timestamp, in RFC 3339 format
	asList
)

// forms maps built-in type OIDs, which are the same on every server, to their representation.
var forms = map[uint32]form{
	16: asBool,
	21: asNumber, 23: asNumber, 20: asNumber, 26: asNumber, // int2, int4, int8, oid
	700: asNumber, 701: asNumber, 1700: asNumber, // float4, float8, numeric
	114: asJSON, 3802: asJSON,
	1114: asTime, 1184: asTime,
}

const (
	boxArrayOID = 1020 // box[], the only array type whose delimiter is a semicolon
	uuids       = 2950
)

// arrayElementTypes maps the OIDs of built-in array types to the OIDs of their element types.
var arrayElementTypes = map[uint32]uint32{
	1000: 16, 1001: 17, 1002: 18, 1003: 19, 1016: 20, 1005: 21, 1006: 22, 1007: 23, 1008: 24, 1009: 25, 1028: 26, 1010: 27,
	1011: 28, 1012: 29, 1013: 30, 199: 114, 143: 142, 1017: 600, 1018: 601, 1019: 602, boxArrayOID: 603, 1027: 604, 629: 628,
	651: 650, 1021: 700, 1022: 701, 719: 718, 775: 774, 791: 790, 1040: 829, 1041: 869, 1034: 1033, 1014: 1042, 1015: 1043,
	1182: 1082, 1183: 1083, 1115: 1114, 1185: 1184, 1187: 1186, 1270: 1266, 1561: 1560, 1563: 1562, 1231: 1700, 2201: 1790,
	2207: 2202, 2208: 2203, 2209: 2204, 2210: 2205, 2211: 2206, 2951: 2950, 2949: 2970, 3221: 3220, 3643: 3614, 3645: 3615,
	3735: 3734, 3770: 3769, 3807: 3802, 3905: 3904, 3907: 3906, 3909: 3908, 3911: 3910, 3913: 3912, 3927: 3926, 4073: 4072,
	4090: 4089, 4097: 4096, 4192: 4191, 6150: 4451, 6151: 4532, 6152: 4533, 6153: 4534, 6155: 4535, 6157: 4536, 5039: 5038,
	271: 5069, 1263: 2275, 3644: 3642,
}

// codec converts the text values of a column type to JSON.
type codec struct {
	typ       uint32
	form      form
	element   form // form of an array's elements
	delimiter byte // delimiter between an array's elements
}

// codecOf returns the codec for a column's type.
func codecOf(c *Column) *codec {
	element := c.Element
	if element == 0 {
		element = arrayElementTypes[c.Type]
	}
	switch {
	case element == 0:
		return &codec{typ: c.Type, form: forms[c.Type]}
	case c.Type == boxArrayOID:
		return &codec{typ: c.Type, form: asList, delimiter: ';'}
	}
	return &codec{typ: c.Type, form: asList, element: forms[element], delimiter: ','}
}

// Append implements cdc.Codec.
func (c *codec) Append(to, text []byte) []byte {
	if c.form != asList {
		return appendAs(to, c.form, text)
	}
	r := arrayReader{codec: *c, text: text}
	if out, ok := r.append(to); ok {
		return out
	}
	if json.Valid(text) { // the value comes from a stream key and is already JSON
		return append(to, text...)
	}
	return jsonquote.AppendUnvalidated(to, text)
}

// appendAs appends a scalar value as JSON in the given form, or as a string if it does not fit that form.
func appendAs(to []byte, f form, text []byte) []byte {
	switch {
	case f == asBool && (string(text) == "t" || string(text) == "true"): // the long form comes from a stream key
		return append(to, "true"...)
	case f == asBool && (string(text) == "f" || string(text) == "false"):
		return append(to, "false"...)
	case f == asNumber && cdc.IsNumber(text), f == asJSON:
		return append(to, text...)
	case f == asTime:
		return appendTime(to, text)
	}
	return jsonquote.AppendUnvalidated(to, text)
}

// appendTime converts a timestamp such as 2026-01-31 12:00:00.5+00 to RFC 3339. It keeps PostgreSQL's text for values
// that RFC 3339 cannot represent: infinity, BC dates, years after 9999 and offsets with seconds.
func appendTime(to, text []byte) []byte {
	const day, second = len("2026-01-31"), len("2026-01-31 12:00:00")
	numeric := func(part []byte) bool { return len(bytes.Trim(part, "0123456789:.+-")) == 0 }
	if len(text) < second || text[day] != ' ' || !numeric(text[:day]) || !numeric(text[day+1:]) {
		return jsonquote.AppendUnvalidated(to, text)
	}
	zone := []byte(nil)
	if i := bytes.IndexAny(text[second:], "+-"); i >= 0 {
		text, zone = text[:second+i], text[second+i:]
	}
	if len(zone) > len("+00:00") {
		return jsonquote.AppendUnvalidated(to, append(text[:len(text):len(text)], zone...))
	}
	to = append(append(to, '"'), text[:day]...)
	to = append(append(to, 'T'), text[day+1:]...)
	switch {
	case string(zone) == "+00":
		to = append(to, 'Z')
	case len(zone) == len("+00"):
		to = append(append(to, zone...), ":00"...)
	default:
		to = append(to, zone...)
	}
	return append(to, '"')
}

// Kind implements cdc.KindedCodec.
func (c *codec) Kind() tabledef.Kind {
	if c.form == asList {
		return tabledef.Array
	}
	return map[uint32]tabledef.Kind{bytea: tabledef.Bytes, 1114: tabledef.Timestamp, 1184: tabledef.TimestampTZ}[c.typ]
}

// CanBeAmbiguous implements cdc.AmbiguousCodec.
func (c *codec) CanBeAmbiguous() bool { return c.form == asJSON || c.element == asJSON }

// Ambiguous implements cdc.AmbiguousCodec. The document null looks like SQL NULL, and a dimension of an array looks
// like a document that is a list.
func (c *codec) Ambiguous(text []byte) bool {
	if c.form == asJSON {
		return string(bytes.TrimSpace(text)) == "null"
	}
	if bytes.HasPrefix(text, []byte("{{")) || bytes.HasPrefix(text, []byte("[")) {
		return true
	}
	if !bytes.Contains(text, []byte("null")) {
		return false
	}
	var documents []*string
	_ = json.Unmarshal((&codec{form: asList, delimiter: ','}).Append(nil, text), &documents) // a list of strings
	return slices.ContainsFunc(documents, func(d *string) bool { return d != nil && strings.TrimSpace(*d) == "null" })
}
