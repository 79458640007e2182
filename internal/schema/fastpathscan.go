package schema

import (
	"bytes"
	"math"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/jsonscan"
	"github.com/gesta-db/gesta/api/jsonwalk"
)

// certainlyValid reports whether data is known to be valid. A false result is inconclusive.
func (r *fastRule) certainlyValid(data []byte) bool {
	w := fastScanner{b: data}
	return w.value(r, maxWalkDepth) && w.next() == 0 && w.i == len(data)
}

// maxWalkDepth limits the nesting that the fast path handles.
const maxWalkDepth = 200

// fastScanner scans a document in a single pass. Each method reports whether the input that it consumed is certainly
// valid.
type fastScanner struct {
	b []byte
	i int
}

// next skips whitespace and returns the next byte, or 0 at the end of the input.
func (w *fastScanner) next() byte {
	w.i = jsonscan.SkipSpace(w.b, w.i)
	if w.i < len(w.b) {
		return w.b[w.i]
	}
	return 0
}

// take consumes c, after optional whitespace.
func (w *fastScanner) take(c byte) bool { return w.next() == c && w.consume(c) }

// consume consumes c if it is the next byte.
func (w *fastScanner) consume(c byte) bool {
	if w.i == len(w.b) || w.b[w.i] != c {
		return false
	}
	w.i++
	return true
}

// acceptAll is the fast-path entry that accepts every value.
var acceptAll = &fastRule{kinds: isAny, maxLength: math.MaxInt, low: math.Inf(-1), high: math.Inf(1)}

// value consumes one value. A nil q accepts any value.
func (w *fastScanner) value(q *fastRule, remainingDepth int) bool {
	if q == nil {
		q = acceptAll
	}
	if remainingDepth == 0 || q.undecidable {
		return false
	}
	if q.nonNull != nil && w.next() != 'n' {
		return w.value(q.nonNull, remainingDepth-1)
	}
	switch w.next() {
	case '{':
		return q.kinds&isObject != 0 && w.object(q, remainingDepth)
	case '[':
		return q.kinds&isArray != 0 && w.list(q, remainingDepth)
	case '"':
		text, ok := w.text()
		return ok && q.kinds&isString != 0 && q.acceptsString(text)
	case 't':
		return q.kinds&isBool != 0 && w.literal("true")
	case 'f':
		return q.kinds&isBool != 0 && w.literal("false")
	case 'n':
		return q.kinds&isNull != 0 && w.literal("null")
	}
	return w.number(q)
}

// literal consumes the literal true, false or null.
func (w *fastScanner) literal(word string) bool {
	is := bytes.HasPrefix(w.b[w.i:], []byte(word))
	w.i += len(word)
	return is
}

// list consumes an array. remainingDepth is the number of nesting levels that remain.
func (w *fastScanner) list(q *fastRule, remainingDepth int) bool {
	w.i++
	if w.take(']') {
		return true
	}
	for w.value(q.items, remainingDepth-1) {
		if !w.take(',') {
			return w.take(']')
		}
	}
	return false
}

// object consumes an object. remainingDepth is the number of nesting levels that remain.
func (w *fastScanner) object(q *fastRule, remainingDepth int) bool {
	w.i++
	if w.take('}') {
		return q.required == 0
	}
	found := uint64(0)
	for w.next() == '"' {
		name, ok := w.text()
		f, known := q.fields[string(name)]
		if !known {
			f.rule = q.additional
		}
		if !ok || !w.take(':') || !w.value(f.rule, remainingDepth-1) {
			return false
		}
		if found |= f.bit; !w.take(',') {
			return w.take('}') && found&q.required == q.required
		}
	}
	return false
}

// text consumes a string and returns it unquoted and unescaped.
func (w *fastScanner) text() (text []byte, ok bool) {
	end, plain := jsonscan.CheckString(w.b, w.i)
	if end < 0 {
		return nil, false
	}
	text = w.b[w.i:end]
	w.i = end
	if plain {
		return text[1 : len(text)-1], true
	}
	text = jsonwalk.Unquote(text)
	return text, utf8.Valid(text)
}

// acceptsString reports whether an unescaped string certainly satisfies the length, enum and format keywords.
func (r *fastRule) acceptsString(text []byte) bool {
	if r.minLength > 0 || r.maxLength < math.MaxInt {
		if n := utf8.RuneCount(text); n < r.minLength || n > r.maxLength {
			return false
		}
	}
	return (r.enum == nil || r.enum[string(text)]) && (r.format == nil || r.format(text))
}

const (
	// maxExactDigits is the number of digits up to which numbers compare exactly as floats.
	maxExactDigits = 15
	// maxApproxDigits is the number of digits before or after the decimal point up to which a float is accurate to
	// within margin.
	maxApproxDigits = 50
)

// margin returns an upper bound on the rounding error of a parsed float.
func margin(f float64) float64 { return max(math.Abs(f), 1) * 1e-9 }

// number consumes a number without an exponent.
func (w *fastScanner) number(q *fastRule) bool {
	negative := w.consume('-')
	zero := w.consume('0')
	value, whole := w.digits(0)
	fraction := 0
	if zero == (whole > 0) || q.kinds&isInteger == 0 {
		return false
	}
	if w.consume('.') {
		if value, fraction = w.digits(value); fraction == 0 || q.kinds&isNumber == 0 {
			return false
		}
		value /= math.Pow10(fraction)
	}
	if negative {
		value = -value
	}
	if whole+fraction <= maxExactDigits {
		return value >= q.low && value <= q.high
	}
	around := margin(value)
	return max(whole, fraction) <= maxApproxDigits && value-around >= q.low && value+around <= q.high
}

// digits consumes a run of digits. It returns before with those digits appended, and their count.
func (w *fastScanner) digits(before float64) (value float64, n int) {
	from := w.i
	for value = before; w.i < len(w.b) && '0' <= w.b[w.i] && w.b[w.i] <= '9'; w.i++ {
		value = value*10 + float64(w.b[w.i]-'0')
	}
	return value, w.i - from
}
