package verify

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/api/jsonwalk"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// A canonical value is a tag followed by its content. Two values of a type have the same canonical form only if they
// are the same value, so a copy that has lost precision or changed a character never compares equal.
const (
	tagNull    = 'n'
	tagNumber  = '#'
	tagFloat   = 'f'
	tagText    = 's'
	tagList    = '['
	tagObject  = '{'
	tagLiteral = 'l' // a JSON literal, or input that does not fit the type
)

// A canonicalizer appends the canonical form of a value that is not SQL NULL.
type canonicalizer func(dst, v []byte) []byte

// canonicalizerOf returns the canonicalizer for a column type.
func canonicalizerOf(t *tabledef.Type) (canonicalizer, error) {
	switch t.Kind {
	case tabledef.JSON:
		return appendDocument, nil
	case tabledef.Array:
		return arrayOf(t.Element)
	case tabledef.Bool:
		return scalar(appendBool), nil
	case tabledef.Int, tabledef.Year, tabledef.Decimal:
		return scalar(appendNumber), nil
	case tabledef.Float:
		return scalar(func(dst, s []byte) []byte { return appendFloat(dst, s, t.Bits) }), nil
	case tabledef.Text, tabledef.Enum, tabledef.Other:
		if t.IsMoney() { // a copy has the source's digits, but can have another locale
			return scalar(func(dst, s []byte) []byte { return appendText(dst, tabledef.ParseMoney(s, 0)) }), nil
		} else if t.Padded {
			return scalar(func(dst, s []byte) []byte { return appendText(dst, bytes.TrimRight(s, " ")) }), nil
		}
		return scalar(appendText), nil
	case tabledef.Bytes, tabledef.UUID:
		return scalar(appendHex), nil
	case tabledef.Date, tabledef.Time, tabledef.Duration, tabledef.Timestamp:
		return scalar(appendTime), nil
	case tabledef.TimestampTZ:
		return scalar(appendInstant), nil
	case tabledef.JSONText:
		return scalar(func(dst, s []byte) []byte { return appendDocument(dst, tabledef.Document(s)) }), nil
	case tabledef.Set:
		return scalar(appendSet), nil
	}
	return nil, fmt.Errorf("cannot compare values of kind %q", t.Kind)
}

// scalar returns a canonicalizer that passes the contents of a string, or the text of another JSON value, to f.
func scalar(f canonicalizer) canonicalizer {
	return func(dst, v []byte) []byte {
		switch {
		case string(v) == "null":
			return append(dst, tagNull)
		case len(v) < 2 || v[0] != '"' || v[len(v)-1] != '"':
			return f(dst, v)
		case bytes.IndexByte(v, '\\') >= 0 && !json.Valid(v):
			return appendLiteral(dst, v)
		}
		return f(dst, jsonwalk.Unquote(v))
	}
}

// arrayOf returns the canonicalizer for arrays with the given element type.
func arrayOf(element *tabledef.Type) (canonicalizer, error) {
	if element == nil || element.Kind == tabledef.JSON {
		return func(dst, v []byte) []byte { return appendDocument(dst, documentList(v)) }, nil
	}
	appendElement, err := canonicalizerOf(element)
	if err != nil {
		return nil, err
	}
	var nested canonicalizer
	nested = func(dst, v []byte) []byte {
		if v[0] == '[' {
			return appendList(dst, v, nested)
		}
		return appendElement(dst, v)
	}
	customBounds := scalar(appendText)
	return func(dst, v []byte) []byte {
		if v = bytes.TrimSpace(v); json.Valid(v) && v[0] == '[' {
			return nested(dst, v)
		}
		return customBounds(dst, v)
	}, nil
}

// documentList returns an array of documents as a list. A PostgreSQL copy returns the array's text instead if the list
// would be ambiguous.
func documentList(v []byte) []byte {
	if !bytes.HasPrefix(v, []byte(`"{`)) || !json.Valid(v) {
		return v
	}
	var list []byte
	text, quoted := jsonwalk.Unquote(v), false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			quoted = !quoted
		case c == '\\' && i+1 < len(text):
			i++
			list = append(list, text[i])
		case quoted:
			list = append(list, c)
		case c == '{':
			list = append(list, '[')
		case c == '}':
			list = append(list, ']')
		case bytes.HasPrefix(text[i:], []byte("NULL")):
			list, i = append(list, "null"...), i+len("NULL")-1
		default:
			list = append(list, c)
		}
	}
	return list
}

func appendText(dst, s []byte) []byte    { return append(append(dst, tagText), s...) }
func appendLiteral(dst, s []byte) []byte { return append(append(dst, tagLiteral), s...) }

// appendDelimited appends the result of f preceded by its length, so that adjacent values cannot run together.
func appendDelimited(dst, v []byte, f canonicalizer) []byte {
	at := len(dst)
	dst = f(append(dst, 0, 0, 0, 0), v)
	binary.LittleEndian.PutUint32(dst[at:], uint32(len(dst)-at))
	return dst
}

func appendBool(dst, s []byte) []byte {
	switch string(s) {
	case "true":
		s = []byte("1")
	case "false":
		s = []byte("0")
	}
	return appendNumber(dst, s)
}

// appendNumber appends a decimal number as its significant digits and exponent. Other input, such as NaN, is text.
func appendNumber(dst, s []byte) []byte {
	mantissa, negative := bytes.CutPrefix(s, []byte("-"))
	var exponent int64
	if i := bytes.IndexAny(mantissa, "eE"); i >= 0 {
		var err error
		if exponent, err = strconv.ParseInt(string(mantissa[i+1:]), 10, 32); err != nil {
			return appendText(dst, s)
		}
		mantissa = mantissa[:i]
	}
	whole, fraction, _ := bytes.Cut(mantissa, []byte("."))
	if len(whole) == 0 || digits(whole) < len(whole) || digits(fraction) < len(fraction) {
		return appendText(dst, s)
	}
	dst = append(dst, tagNumber)
	start := len(dst)
	dst = append(append(dst, whole...), fraction...)
	trimmed := bytes.TrimRight(dst[start:], "0")
	exponent += int64(len(dst) - start - len(trimmed) - len(fraction))
	if dst = append(dst[:start], bytes.TrimLeft(trimmed, "0")...); len(dst) == start {
		return dst // zero
	}
	if negative {
		dst = append(dst, '-')
	}
	return strconv.AppendInt(append(dst, 'e'), exponent, 10)
}

// digits returns the number of leading decimal digits.
func digits(s []byte) int {
	for i, c := range s {
		if c < '0' || c > '9' {
			return i
		}
	}
	return len(s)
}

// appendFloat appends a number rounded to the width of the source column, which a target may store in a wider one.
func appendFloat(dst, s []byte, bits int) []byte {
	f, err := strconv.ParseFloat(string(s), bits)
	switch {
	case err != nil:
		return appendText(dst, s)
	case f == 0:
		f = 0 // negative zero equals zero in SQL, and some engines do not store its sign
	}
	return binary.LittleEndian.AppendUint64(append(dst, tagFloat), math.Float64bits(f))
}

// appendHex appends text with its hexadecimal digits in lowercase.
func appendHex(dst, s []byte) []byte {
	dst = append(dst, tagText)
	for _, c := range s {
		if 'A' <= c && c <= 'F' {
			c += 'a' - 'A'
		}
		dst = append(dst, c)
	}
	return dst
}

// appendTime appends a date or time with a space as the separator, and without trailing zeros in the fraction. It works
// on the text, because values such as infinity, 0000-00-00 and 838:59:59 are valid.
func appendTime(dst, s []byte) []byte {
	dst = append(dst, tagText)
	start := len(dst)
	before, after, _ := bytes.Cut(s, []byte("."))
	dst = append(dst, before...)
	if i := bytes.IndexByte(before, 'T'); i > 0 {
		dst[start+i] = ' '
	}
	n := digits(after)
	if fraction := bytes.TrimRight(after[:n], "0"); len(fraction) > 0 {
		dst = append(append(dst, '.'), fraction...)
	}
	return append(dst, after[n:]...)
}

// appendInstant is like appendTime, but converts the time to UTC and omits the zone.
func appendInstant(dst, s []byte) []byte {
	s, era := bytes.CutSuffix(s, []byte(" BC"))
	dst = appendTime(dst, inUTC(s))
	if era {
		dst = append(dst, " BC"...)
	}
	return dst
}

// inUTC returns a timestamp without its zone. It returns s if s has no zone or cannot be parsed.
func inUTC(s []byte) []byte {
	for _, zone := range []string{"Z", "+00", "+00:00"} {
		if local, ok := bytes.CutSuffix(s, []byte(zone)); ok {
			return local
		}
	}
	text := string(bytes.Replace(s, []byte(" "), []byte("T"), 1))
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05Z07"} {
		if t, err := time.Parse(layout, text); err == nil {
			return t.UTC().AppendFormat(nil, "2006-01-02T15:04:05.999999999")
		}
	}
	return s
}

func appendSet(dst, s []byte) []byte {
	labels := bytes.Split(s, []byte(","))
	slices.SortFunc(labels, bytes.Compare)
	return appendText(dst, bytes.Join(labels, []byte(",")))
}

// appendDocument appends a JSON document by its structure, without regard to spacing, escapes and member order.
func appendDocument(dst, v []byte) []byte {
	if !json.Valid(v) {
		return appendLiteral(dst, v)
	}
	return appendValidJSON(append(dst, tagObject), bytes.TrimSpace(v))
}

func appendValidJSON(dst, v []byte) []byte {
	switch v[0] {
	case '{':
		return appendObject(dst, v)
	case '[':
		return appendList(dst, v, appendValidJSON)
	case '"':
		return appendText(dst, jsonwalk.Unquote(v))
	case 't', 'f', 'n':
		return appendLiteral(dst, v)
	}
	return appendNumber(dst, v)
}

func appendList(dst, v []byte, appendElement canonicalizer) []byte {
	dst = append(dst, tagList)
	elements, _ := jsonwalk.List(v)
	for element, ok := elements.Next(); ok; element, ok = elements.Next() {
		dst = appendDelimited(dst, element, appendElement)
	}
	return dst
}

// appendObject appends an object's members sorted by name. Of duplicate names, the last one counts, as in every engine
// that parses JSON.
func appendObject(dst, v []byte) []byte {
	values := map[string][]byte{}
	members, _ := jsonwalk.Object(v)
	for name, value, ok := members.Next(); ok; name, value, ok = members.Next() {
		values[string(jsonwalk.UnquoteName(name))] = value
	}
	dst = append(dst, tagObject)
	for _, name := range slices.Sorted(maps.Keys(values)) {
		dst = appendDelimited(appendDelimited(dst, []byte(name), appendText), values[name], appendValidJSON)
	}
	return dst
}
