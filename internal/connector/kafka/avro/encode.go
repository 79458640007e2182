package avro

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"maps"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/base/cost"
	"github.com/gesta-db/gesta/internal/connector/kafka/decimal"
)

// Encode appends the encoding of a JSON document in the form that Decode produces. It rejects unknown fields, and
// values that the type would change, except that a fraction is rounded to the nearest float or double. A missing field
// gets its default, or null if the type allows it. limit bounds the size of the result and the number of values. The
// error is an *Error.
func (s *Schema) Encode(dst, text []byte, limit int) ([]byte, error) {
	if cost.CheckJSON(text, cost.MaxPayload, "") != nil {
		return nil, problem("has too many elements")
	}
	doc, err := parseJSON(string(text))
	if err != nil || !utf8.Valid(text) {
		return nil, problem("is not valid JSON")
	}
	e := encoder{out: dst, limit: limit}
	if err := e.value(s, doc, 0); err != nil {
		return nil, err
	}
	return e.out, nil
}

type encoder struct {
	out    []byte
	limit  int
	values int // visited so far; nested defaults can expand exponentially without producing output
	// inDefault is set within a field's default, which is in Avro's own JSON encoding and ignores logical types.
	inDefault bool
}

func (e *encoder) value(s *Schema, v any, depth int) (err *Error) {
	if depth > maxDepth {
		return tooDeep()
	}
	if e.values++; e.values > e.limit || len(e.out) > e.limit {
		return problem("makes the record larger than %d bytes or values", e.limit)
	}
	object, isObject := v.(map[string]any)
	list, isList := v.([]any)
	switch {
	case s.kind == kindUnion:
		return e.union(s, v, depth)
	case s.kind == kindRecord && isObject:
		return e.record(s, object, depth)
	case s.kind == kindMap && isObject:
		e.count(len(object))
		for _, key := range slices.Sorted(maps.Keys(object)) {
			e.out = appendBytes(e.out, key)
			if err := e.value(s.element, object[key], depth+1); err != nil {
				return err
			}
		}
		e.out = append(e.out, 0)
	case s.kind == kindArray && isList:
		e.count(len(list))
		for _, item := range list {
			if err := e.value(s.element, item, depth+1); err != nil {
				return err
			}
		}
		e.out = append(e.out, 0)
	case !e.scalar(s, v):
		return problem("does not fit the Avro type %.200s", s.describe())
	}
	return nil
}

// describe returns a type's name for messages.
func (s *Schema) describe() string {
	switch s.logical {
	case logicalDecimal:
		return "decimal(" + strconv.Itoa(s.precision) + "," + strconv.Itoa(s.scale) + ")"
	case logicalClock:
		for name, c := range clocks {
			if c == s.clock {
				return name
			}
		}
	}
	if s.kind != kindUnion {
		return s.name
	}
	var names []string
	for _, branch := range s.branches {
		names = append(names, branch.describe())
	}
	return "[" + strings.Join(names, ", ") + "]"
}

// count starts the only block of an array or map.
func (e *encoder) count(n int) {
	if n > 0 {
		e.out = binary.AppendVarint(e.out, int64(n))
	}
}

func appendBytes[T string | []byte](dst []byte, b T) []byte {
	return append(binary.AppendVarint(dst, int64(len(b))), b...)
}

func (e *encoder) record(s *Schema, object map[string]any, depth int) *Error {
	unknown, found := "", false
	for name := range object {
		if _, known := s.indexes[name]; !known && (!found || name < unknown) {
			unknown, found = name, true
		}
	}
	if found {
		return problem("is not a field of %s", s.name).in(unknown)
	}
	outer := e.inDefault
	for i := range s.fields {
		f := &s.fields[i]
		v, present := object[f.name]
		switch {
		case present:
		case f.hasDefault:
			v, e.inDefault = f.fallback, true
		case !slices.ContainsFunc(f.schema.branches, func(b *Schema) bool { return b.kind == kindNull }):
			return problem("is missing and has no default").in(f.name)
		}
		if err := e.value(f.schema, v, depth+1); err != nil {
			return err.in(f.name)
		}
		e.inDefault = outer
	}
	return nil
}

// union encodes a value with the first branch that accepts it. The form of a list or an object determines its branch,
// so the encoder never backtracks over nested values.
func (e *encoder) union(s *Schema, v any, depth int) *Error {
	object, isObject := v.(map[string]any)
	_, isList := v.([]any)
	tagged := s.tagged && isObject && !e.inDefault
	start := len(e.out)
	for n, i := range s.attempts {
		if e.inDefault {
			i = n // a default belongs to the first branch that matches it
		}
		branch := s.branches[i]
		e.out = binary.AppendVarint(e.out[:start], int64(i))
		e.values++
		switch {
		case tagged:
			if inner, is := object[branch.name]; is && len(object) == 1 {
				return e.value(branch, inner, depth+1)
			}
		case isObject && branch.isObject(), isList && branch.kind == kindArray:
			return e.value(branch, v, depth+1)
		case e.scalar(branch, v):
			return nil
		}
	}
	if tagged {
		return problem(`must name its type, as {"TYPE": value}, with one of %.200s`, s.describe())
	}
	return problem("does not fit the Avro type %.200s", s.describe())
}

// scalar encodes a value of a type without nested types, and reports whether the type accepts it.
func (e *encoder) scalar(s *Schema, v any) (ok bool) {
	text, isString := v.(string)
	switch s.kind {
	case kindNull:
		return v == nil
	case kindBoolean:
		if v == true {
			e.out = append(e.out, 1)
			return true
		}
		e.out = append(e.out, 0)
		return v == false
	case kindInt, kindLong:
		var n int64
		if s.logical == logicalClock && isString {
			n, ok = s.clock.count(text)
		} else {
			n, ok = integer(v)
		}
		e.out = binary.AppendVarint(e.out, n)
		return ok && (s.kind == kindLong || n == int64(int32(n)))
	case kindFloat:
		f, ok := float(v, 32)
		e.out = binary.LittleEndian.AppendUint32(e.out, math.Float32bits(float32(f)))
		return ok
	case kindDouble:
		f, ok := float(v, 64)
		e.out = binary.LittleEndian.AppendUint64(e.out, math.Float64bits(f))
		return ok
	case kindString:
		e.out = appendBytes(e.out, text)
		return isString
	case kindEnum:
		i, known := s.indexes[text]
		e.out = binary.AppendVarint(e.out, int64(i))
		return isString && known
	case kindBytes:
		b, ok := e.bytes(s, v)
		e.out = appendBytes(e.out, b)
		return ok
	case kindFixed:
		b, ok := e.bytes(s, v)
		e.out = append(e.out, b...)
		return ok && len(b) == s.size
	}
	return false
}

// number returns the text of a JSON number, or of a string that may hold one, as ProtoJSON writes 64-bit integers.
func number(v any) string {
	if n, is := v.(json.Number); is {
		return string(n)
	}
	text, _ := v.(string)
	return text
}

// integer returns the value of a number if it is a 64-bit integer, however it is written.
func integer(v any) (int64, bool) {
	if n, is := v.(json.Number); is {
		if n, err := n.Int64(); err == nil {
			return n, true
		}
	}
	n, ok := decimal.ParseAt(number(v), 0)
	if !ok || !n.IsInt64() {
		return 0, false
	}
	return n.Int64(), true
}

// float returns the nearest float of the given size. ok is false if that changes an integer or overflows.
func float(v any, bits int) (f float64, ok bool) {
	switch v {
	case "NaN":
		return math.NaN(), true
	case "Infinity":
		return math.Inf(1), true
	case "-Infinity":
		return math.Inf(-1), true
	}
	n, _ := v.(json.Number)
	f, err := strconv.ParseFloat(string(n), bits)
	if err != nil || strings.ContainsAny(string(n), ".eE") {
		return f, err == nil
	}
	return f, strconv.FormatFloat(f, 'f', -1, bits) == string(n) || strconv.FormatFloat(f, 'f', 0, bits) == string(n)
}

// bytes returns the content of a bytes or fixed value.
func (e *encoder) bytes(s *Schema, v any) (b []byte, ok bool) {
	text, isString := v.(string)
	switch {
	case e.inDefault && isString: // one code point per byte
		for _, r := range text {
			if b = append(b, byte(r)); r > math.MaxUint8 {
				return nil, false
			}
		}
		return b, true
	case s.logical == logicalDecimal:
		n, ok := decimal.ParseAt(number(v), s.scale)
		if !ok || len(new(big.Int).Abs(n).String()) > s.precision || s.size > e.limit {
			return nil, false
		}
		return decimal.Bytes(n, s.size), true
	case s.logical == logicalBigDecimal:
		n, scale, ok := decimal.Parse(number(v))
		if !ok {
			return nil, false
		}
		return binary.AppendVarint(appendBytes(nil, decimal.Bytes(n, 0)), int64(scale)), true
	case s.logical == logicalUUID:
		b, err := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
		return b, err == nil
	case s.logical == logicalDuration:
		object, _ := v.(map[string]any)
		for _, name := range durationFields {
			n, ok := integer(object[name])
			if !ok || n != int64(uint32(n)) {
				return nil, false
			}
			b = binary.LittleEndian.AppendUint32(b, uint32(n))
		}
		return b, len(object) == len(durationFields)
	}
	b, err := base64.StdEncoding.Strict().DecodeString(text)
	return b, isString && err == nil
}
