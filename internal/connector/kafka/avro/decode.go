package avro

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"unicode/utf8"
	"uuid"

	"github.com/gesta-db/gesta/api/jsonquote"
	"github.com/gesta-db/gesta/internal/connector/kafka/decimal"
)

// Decode converts one encoded value to JSON of at most limit bytes. The error is an *Error.
func (s *Schema) Decode(data []byte, limit int) ([]byte, error) {
	d := decoder{in: data, out: make([]byte, 0, min(3*len(data)+64, limit)), limit: limit}
	if err := d.value(s, 0); err != nil {
		return nil, err
	}
	if len(d.in) > 0 {
		return nil, problem("is followed by %d bytes that the schema does not describe", len(d.in))
	}
	return d.out, nil
}

// decoder writes at least one byte for each value, so the output limit also bounds the work for values that take no
// space in Avro.
type decoder struct {
	in, out []byte
	limit   int
}

func truncated() *Error { return problem("is truncated or malformed") }

func tooDeep() *Error { return problem("is nested more than %d levels deep", maxDepth) }

func (d *decoder) value(s *Schema, depth int) (err *Error) {
	if depth > maxDepth {
		return tooDeep()
	}
	switch s.kind {
	case kindNull:
		d.out = append(d.out, "null"...)
	case kindBoolean:
		b, ok := d.take(1)
		if !ok || b[0] > 1 {
			return truncated()
		}
		d.out = strconv.AppendBool(d.out, b[0] == 1)
	case kindInt, kindLong:
		err = d.integer(s)
	case kindFloat, kindDouble:
		err = d.float(s)
	case kindString:
		err = d.string()
	case kindBytes, kindFixed:
		err = d.binary(s)
	case kindEnum:
		i, ok := d.index(len(s.symbols))
		if !ok {
			return problem("is not a symbol of its enum")
		}
		d.out = jsonquote.Append(d.out, s.symbols[i])
	case kindRecord:
		err = d.record(s, depth)
	case kindArray, kindMap:
		err = d.blocks(s, depth)
	case kindUnion:
		err = d.union(s, depth)
	}
	if err == nil {
		err = d.checkSize()
	}
	return err
}

func (d *decoder) checkSize() *Error {
	if len(d.out) > d.limit {
		return problem("makes the JSON larger than %d bytes", d.limit)
	}
	return nil
}

func (d *decoder) take(n int64) (b []byte, ok bool) {
	if n < 0 || n > int64(len(d.in)) {
		return nil, false
	}
	b, d.in = d.in[:n], d.in[n:]
	return b, true
}

func (d *decoder) long() (n int64, ok bool) {
	n, size := binary.Varint(d.in)
	if size <= 0 {
		return 0, false
	}
	d.in = d.in[size:]
	return n, true
}

// index reads an index into a list of the given length.
func (d *decoder) index(length int) (i int, ok bool) {
	n, ok := d.long()
	return int(n), ok && n >= 0 && n < int64(length)
}

// bytes reads a length and that many bytes.
func (d *decoder) bytes() (b []byte, ok bool) {
	n, ok := d.long()
	if !ok {
		return nil, false
	}
	return d.take(n)
}

func (d *decoder) integer(s *Schema) *Error {
	n, ok := d.long()
	if !ok || s.kind == kindInt && n != int64(int32(n)) {
		return truncated()
	}
	if s.logical == logicalClock {
		if t, ok := s.clock.time(n); ok {
			d.out = append(t.AppendFormat(append(d.out, '"'), s.clock.layout), '"')
			return nil
		}
	}
	d.out = strconv.AppendInt(d.out, n, 10)
	return nil
}

// bits returns the size of a float or double.
func (s *Schema) bits() int {
	if s.kind == kindFloat {
		return 32
	}
	return 64
}

func (d *decoder) float(s *Schema) *Error {
	b, ok := d.take(int64(s.bits() / 8))
	if !ok {
		return truncated()
	}
	f := float64(math.Float32frombits(binary.LittleEndian.Uint32(b)))
	if s.kind == kindDouble {
		f = math.Float64frombits(binary.LittleEndian.Uint64(b))
	}
	switch abs := math.Abs(f); {
	case math.IsNaN(f):
		d.out = append(d.out, `"NaN"`...)
	case math.IsInf(f, 1):
		d.out = append(d.out, `"Infinity"`...)
	case math.IsInf(f, -1):
		d.out = append(d.out, `"-Infinity"`...)
	case abs != 0 && (abs < 1e-6 || abs >= 1e21):
		d.out = strconv.AppendFloat(d.out, f, 'e', -1, s.bits())
	default:
		d.out = strconv.AppendFloat(d.out, f, 'f', -1, s.bits())
	}
	return nil
}

func (d *decoder) string() *Error {
	b, ok := d.bytes()
	switch {
	case !ok:
		return truncated()
	case len(b) > d.limit: // checked first, because escapes multiply the size
		return problem("makes the JSON larger than %d bytes", d.limit)
	case !utf8.Valid(b):
		return problem("is not valid UTF-8")
	}
	d.out = jsonquote.AppendUnvalidated(d.out, b)
	return nil
}

func (d *decoder) binary(s *Schema) *Error {
	b, ok := []byte(nil), false
	if s.kind == kindFixed {
		b, ok = d.take(int64(s.size))
	} else {
		b, ok = d.bytes()
	}
	if !ok {
		return truncated()
	}
	switch s.logical {
	case logicalDecimal:
		return d.decimal(b, int64(s.scale))
	case logicalBigDecimal:
		inner := decoder{in: b}
		unscaled, hasValue := inner.bytes()
		scale, hasScale := inner.long()
		if !hasValue || !hasScale || len(inner.in) > 0 {
			return truncated()
		}
		return d.decimal(unscaled, scale)
	case logicalUUID:
		d.out = fmt.Appendf(d.out, `"%s"`, uuid.UUID(b))
	case logicalDuration:
		d.out = append(d.out, '{')
		for i, name := range durationFields {
			d.out = fmt.Appendf(d.out, "%q:%d,", name, binary.LittleEndian.Uint32(b[4*i:]))
		}
		d.out[len(d.out)-1] = '}'
	default:
		d.out = append(base64.StdEncoding.AppendEncode(append(d.out, '"'), b), '"')
	}
	return nil
}

func (d *decoder) decimal(unscaled []byte, scale int64) *Error {
	text, ok := decimal.Format(unscaled, scale)
	if !ok {
		return problem("is a decimal with more than %d digits", decimal.MaxDigits)
	}
	d.out = append(d.out, text...)
	return nil
}

func (d *decoder) record(s *Schema, depth int) *Error {
	d.out = append(d.out, '{')
	for i := range s.fields {
		f := &s.fields[i]
		if i > 0 {
			d.out = append(d.out, ',')
		}
		d.out = append(d.out, f.quoted...)
		err := d.checkSize() // a recursive record would otherwise repeat a long name at every level
		if err == nil {
			err = d.value(f.schema, depth+1)
		}
		if err != nil {
			return err.in(f.name)
		}
	}
	d.out = append(d.out, '}')
	return nil
}

// blocks decodes an array or a map.
func (d *decoder) blocks(s *Schema, depth int) *Error {
	brackets := "[]"
	if s.kind == kindMap {
		brackets = "{}"
	}
	d.out = append(d.out, brackets[0])
	for start := len(d.out); ; {
		count, ok := d.long()
		if ok && count < 0 { // the block's size in bytes follows
			_, ok = d.long()
			count = -count
		}
		if !ok || count < 0 {
			return truncated()
		}
		if count == 0 {
			d.out = append(d.out, brackets[1])
			return nil
		}
		for range count {
			if len(d.out) > start {
				d.out = append(d.out, ',')
			}
			if s.kind == kindMap {
				if err := d.string(); err != nil {
					return err
				}
				d.out = append(d.out, ':')
			}
			if err := d.value(s.element, depth+1); err != nil {
				return err
			}
		}
	}
}

func (d *decoder) union(s *Schema, depth int) *Error {
	i, ok := d.index(len(s.branches))
	if !ok {
		return problem("is not a branch of its union")
	}
	branch := s.branches[i]
	if !s.tagged || !branch.isObject() {
		return d.value(branch, depth+1)
	}
	d.out = append(jsonquote.Append(append(d.out, '{'), branch.name), ':')
	err := d.value(branch, depth+1)
	d.out = append(d.out, '}')
	return err
}
