package mysql

import (
	"encoding/hex"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/api/jsonquote"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// form is the JSON representation of a column's values. A value that JSON cannot represent becomes a string with
// MySQL's text.
type form uint32

const (
	asText form = iota
	asNumber
	asJSON
	asLocal   // a date and time without a time zone
	asInstant // a date and time in UTC
	asBytes
)

// codecs maps cdc.Column.Type, which holds a form, to its codec.
var codecs = map[uint32]codec{
	uint32(asText): codec(asText), uint32(asNumber): codec(asNumber), uint32(asJSON): codec(asJSON), uint32(asLocal): codec(asLocal),
	uint32(asInstant): codec(asInstant), uint32(asBytes): codec(asBytes),
}

// codec converts the text of cells to JSON. Numbers and JSON are copied, times become RFC 3339 where possible, and
// bytes are written as \x followed by hexadecimal digits.
type codec form

// Append implements cdc.Codec.
func (c codec) Append(to, text []byte) []byte {
	switch form(c) {
	case asNumber, asJSON:
		if len(text) == 0 { // a document that IGNORE has left empty, which MySQL reads as null
			return append(to, "null"...)
		}
		if form(c) == asJSON || cdc.IsNumber(text) {
			return append(to, text...)
		}
	case asLocal, asInstant:
		return c.appendTime(to, text)
	}
	return jsonquote.AppendUnvalidated(to, text)
}

const dateLength, timeLength = len("2026-01-31"), len("2026-01-31 12:00:00")

// appendTime converts a value such as 2026-01-31 12:00:00.5 to RFC 3339. It leaves the text unchanged if the day, month
// or year is zero, or if it comes from a stream key and is already converted.
func (c codec) appendTime(to, text []byte) []byte {
	date, _, _ := strings.Cut(string(text[:min(dateLength, len(text))]), " ")
	if len(text) < timeLength || text[dateLength] == 'T' || strings.HasPrefix(date, "0000") || strings.Contains(date, "-00") {
		return jsonquote.AppendUnvalidated(to, text)
	}
	to = append(append(append(to, '"'), text[:dateLength]...), 'T')
	if to = append(to, text[dateLength+1:]...); form(c) == asInstant {
		to = append(to, 'Z')
	}
	return append(to, '"')
}

// Kind implements cdc.KindedCodec.
func (c codec) Kind() tabledef.Kind {
	return map[form]tabledef.Kind{asBytes: tabledef.Bytes, asLocal: tabledef.Timestamp, asInstant: tabledef.TimestampTZ}[form(c)]
}

// CanBeAmbiguous implements cdc.AmbiguousCodec.
func (c codec) CanBeAmbiguous() bool { return form(c) == asJSON }

// Ambiguous implements cdc.AmbiguousCodec. The document null looks like SQL NULL in an event.
func (c codec) Ambiguous(text []byte) bool { return string(text) == "null" }

// Key implements cdc.Codec. It returns the value as it appears in data.key, without quotes.
func (c codec) Key(text []byte) string {
	if form(c) == asLocal || form(c) == asInstant {
		value := c.appendTime(nil, text)
		return string(value[1 : len(value)-1])
	}
	return string(text)
}

// IsValidKey implements cdc.Codec.
func (c codec) IsValidKey(text string) bool {
	switch form(c) {
	case asNumber:
		return cdc.IsNumber([]byte(text)) || text == year0
	case asBytes:
		return strings.HasPrefix(text, bytesPrefix)
	case asLocal, asInstant:
		if len(text) < timeLength || text[len("2026")] != '-' {
			return false
		}
		return text[dateLength] == ' ' || text[dateLength] == 'T' && strings.HasSuffix(text, "Z") == (form(c) == asInstant)
	}
	return true
}

// Payload implements cdc.Codec. A binary value becomes raw bytes, a text value that holds JSON is used as is, and any
// other value is converted to JSON.
func (c codec) Payload(text []byte) (data []byte, contentType string) {
	switch {
	case form(c) == asBytes:
		if data, err := hex.DecodeString(strings.TrimPrefix(string(text), bytesPrefix)); err == nil {
			return data, "application/octet-stream"
		}
	case form(c) == asText && json.Valid(text):
		return slices.Clone(text), ""
	}
	return c.Append(nil, text), ""
}

// bytesPrefix precedes the hexadecimal digits of a binary value, as in PostgreSQL.
const bytesPrefix = `\x`

func appendBytes(to, value []byte) []byte { return hex.AppendEncode(append(to, bytesPrefix...), value) }

// appendFloat appends the shortest JSON number that parses back to the same value.
func appendFloat(to []byte, v float64, bits int) []byte {
	form := byte('f')
	if size := max(v, -v); size != 0 && (size < 1e-6 || size >= 1e21) {
		form = 'e'
	}
	return strconv.AppendFloat(to, v, form, -1, bits)
}
