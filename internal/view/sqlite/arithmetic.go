package sqlite

import (
	"math"
	"strconv"
	"strings"

	"github.com/cockroachdb/apd/v3"
	lib "modernc.org/sqlite/lib"
)

// A computed decimal is text that ends with one of these marks. Both are valid exponents, so the collation ignores them,
// and a stored decimal has none. The mark records which kind of number SQLite's own arithmetic would have returned.
const (
	integerMark = "e+0"
	realMark    = "e-0"
)

// Computed returns the computed decimal with the given digits.
func Computed(digits string, isReal bool) string { return digits + markFor(isReal) }

func markFor(isReal bool) string {
	if isReal {
		return realMark
	}
	return integerMark
}

// cutMark returns a decimal without its mark, and reports whether it had one.
func cutMark(text string) (digits string, computed bool) {
	if digits, ok := strings.CutSuffix(text, realMark); ok {
		return digits, true
	}
	return strings.CutSuffix(text, integerMark)
}

// Plain returns a computed decimal as an int64 or the nearest float64. It returns nil for other text.
func Plain(text string) any {
	switch n, f, kind := parsePlain(text); kind {
	case Integer:
		return n
	case Real:
		return f
	}
	return nil
}

// parsePlain implements Plain without an allocation. The kind is Integer, Real or Text.
func parsePlain(text string) (int64, float64, Kind) {
	digits, computed := cutMark(text)
	if !computed {
		return 0, 0, Text
	}
	if strings.HasSuffix(text, integerMark) {
		whole, fraction, _ := strings.Cut(digits, ".")
		if n, err := strconv.ParseInt(whole, 10, 64); err == nil && strings.Trim(fraction, "0") == "" {
			return n, 0, Integer
		}
	}
	if f, err := strconv.ParseFloat(digits, 64); err == nil || math.IsInf(f, 0) {
		return 0, f, Real
	}
	return 0, 0, Text
}

// The operands have at most maxDecimalDigits on each side of the point, so the operations of these contexts cannot fail.
var (
	// unrounded adds and subtracts.
	unrounded = &apd.BaseContext
	// wide is for the exact operations that require a precision. Both it and quotient round halves away from zero.
	wide     = apd.BaseContext.WithPrecision(3 * maxDecimalDigits)
	quotient = apd.BaseContext.WithPrecision(quotientDigits)
)

// number is an operand or a result of exact arithmetic.
type number struct {
	apd.Decimal
	isReal bool
}

// set converts a value that is not NULL. It reports false if that is not a number, in which case n has its numeric prefix.
func (n *number) set(v Value) bool {
	kind := v.Kind()
	if kind == Integer {
		n.SetInt64(v.Int())
		n.isReal = false
		return true
	}
	if kind != Real && n.parse(strings.TrimSpace(borrow(v.Bytes()))) {
		return true
	}
	n.setFloat(v.Float())
	n.isReal = kind == Real
	return kind == Real
}

// setFloat sets n to the shortest decimal form of f.
func (n *number) setFloat(f float64) {
	if math.IsInf(f, 0) {
		n.SetFinite(int64(math.Copysign(1, f)), maxDecimalDigits-1) // as SQLite writes infinity
	} else {
		n.parse(strconv.FormatFloat(f, 'f', -1, 64))
	}
}

func (n *number) parse(text string) bool {
	digits, computed := cutMark(text)
	d, ok := parseDecimal(digits)
	if !ok {
		return false
	}
	const uint64Digits = 19
	if len(d.whole)+len(d.fraction) <= uint64Digits {
		n.Coeff.SetUint64(appendDigits(appendDigits(0, d.whole), d.fraction))
	} else {
		n.Coeff.SetString(d.whole+d.fraction, 10)
	}
	n.Negative = d.negative
	n.Exponent = int32(d.exponent - len(d.fraction))
	n.isReal = n.Exponent != 0
	if computed {
		n.isReal = strings.HasSuffix(text, realMark)
	}
	return true
}

func appendDigits(n uint64, digits string) uint64 {
	for i := range len(digits) {
		n = 10*n + uint64(digits[i]-'0')
	}
	return n
}

func (n *number) digits() string { return string(n.appendDigits(nil)) }

func (n *number) appendDigits(b []byte) []byte {
	if n.IsZero() {
		n.Negative = false
		n.Exponent = min(n.Exponent, 0)
	}
	return n.Append(b, 'f')
}

// round rounds or pads n to a number of decimal places, which may be negative.
func (n *number) round(places int64) {
	places = min(max(places, -maxDecimalDigits-1), maxDecimalDigits)
	_, _ = wide.Quantize(&n.Decimal, &n.Decimal, int32(-places))
}

// multiply is like unrounded.Mul, which spends most of its time on limits that the operands cannot reach.
func multiply(d, x, y *apd.Decimal) (apd.Condition, error) {
	d.Coeff.Mul(&x.Coeff, &y.Coeff)
	d.Negative = x.Negative != y.Negative
	d.Exponent = x.Exponent + y.Exponent
	return 0, nil
}

func truncate(d, x *apd.Decimal) (apd.Condition, error) {
	if x.Negative {
		return wide.Ceil(d, x)
	}
	return wide.Floor(d, x)
}

// NonNumeric reports whether the latest statement used a value that is not a number in decimal arithmetic.
func (c *Conn) NonNumeric() bool { return c.nonNumeric }

// operand converts argument i, which must be 0 or 1. The connection owns the result, to avoid an allocation for each row.
func (r Result) operand(args arguments, i int) *number {
	n := &r.c.operands[i]
	if !n.set(args.at(i)) {
		r.c.nonNumeric = true
	}
	return n
}

// newNumber returns a zero that the connection owns, for the same reason.
func (r Result) newNumber(isReal bool) *number {
	r.c.result = number{isReal: isReal}
	return &r.c.result
}

func (r Result) computed(n *number) {
	digits := n.appendDigits(r.c.digits[:0])
	if len(digits) > maxDecimalDigits {
		if _, ok := parseDecimal(borrow(digits)); !ok {
			r.failOr(func() { r.approximate(n) }, "a decimal result has more than %d digits before or after the point; "+
				"round intermediate results, or use cast(x as real)", maxDecimalDigits)
			return
		}
	}
	r.c.digits = append(digits, markFor(n.isReal)...)
	r.TextBytes(r.c.digits)
}

// binaryFunction returns the function for an operator. As in SQLite, division by zero is NULL.
func binaryFunction(operation func(d, x, y *apd.Decimal) (apd.Condition, error), alwaysReal bool) func(Result, arguments) {
	return func(r Result, args arguments) {
		x, y := r.operand(args, 0), r.operand(args, 1)
		result := r.newNumber(alwaysReal || x.isReal || y.isReal)
		if _, err := operation(&result.Decimal, &x.Decimal, &y.Decimal); err == nil {
			r.computed(result)
		}
	}
}

func unaryFunction(operation func(d, x *apd.Decimal) (apd.Condition, error)) func(Result, arguments) {
	return func(r Result, args arguments) {
		x := r.operand(args, 0)
		result := r.newNumber(x.isReal)
		_, _ = operation(&result.Decimal, &x.Decimal)
		r.computed(result)
	}
}

// isStoredText reports whether plain SQLite would have received text, and not a number.
func isStoredText(v Value) bool {
	if v.Kind() != Text {
		return false
	}
	_, computed := cutMark(borrow(v.Bytes()))
	return !computed
}

func absDecimal(r Result, args arguments) {
	x := r.operand(args, 0)
	x.Negative = false
	x.isReal = x.isReal || isStoredText(args.at(0))
	r.computed(x)
}

func roundDecimal(r Result, args arguments) {
	var places int64
	if len(args.values) > 1 {
		places = args.at(1).Int()
	}
	x := r.operand(args, 0)
	x.round(places)
	x.isReal = true
	r.computed(x)
}

// castDecimal takes a value and, optionally, a number of decimal places.
func castDecimal(r Result, args arguments) {
	x := r.operand(args, 0)
	if isStoredText(args.at(0)) {
		var fraction apd.Decimal
		x.Modf(nil, &fraction)
		x.isReal = !fraction.IsZero()
	}
	if len(args.values) > 1 {
		x.round(args.at(1).Int())
	}
	r.computed(x)
}

// toDecimal converts a number to a computed decimal, and returns other values unchanged.
func toDecimal(r Result, args arguments) {
	if kind := args.at(0).Kind(); kind == Integer || kind == Real {
		r.computed(r.operand(args, 0))
		return
	}
	r.value(args.at(0))
}

// toPlain reverses toDecimal.
func toPlain(r Result, args arguments) {
	v := args.at(0)
	if v.Kind() != Text {
		r.value(v)
		return
	}
	switch n, f, kind := parsePlain(borrow(v.Bytes())); kind {
	case Integer:
		r.Int(n)
	case Real:
		r.float(f)
	default:
		r.value(v)
	}
}

func toDigits(r Result, args arguments) {
	digits, _ := cutMark(args.at(0).Text())
	r.Text(digits)
}

// toShortest returns the text of a number without trailing zeros, and other values unchanged.
func toShortest(r Result, args arguments) {
	var x number
	if !x.set(args.at(0)) {
		r.value(args.at(0))
		return
	}
	x.Reduce(&x.Decimal)
	r.Text(x.digits())
}

// toNumber converts a decimal for a comparison with a numeric column, whose index can then be used. It does not round a
// fraction to an integer, unless the number is too large for a float64 to have one.
func toNumber(r Result, args arguments) {
	var x number
	if !x.set(args.at(0)) {
		r.c.mismatch = "decimal"
		r.value(args.at(0))
		return
	}
	if n, err := x.Int64(); err == nil {
		r.Int(n)
		return
	}
	f, _ := x.Float64() // an overflow yields an infinity
	if f == math.Trunc(f) && math.Abs(f) < 1<<52 {
		f = math.Nextafter(f, math.Inf(x.Cmp(apd.New(int64(f), 0))))
	}
	r.float(f)
}

// toNumberOrText converts text that is a number, and returns other values unchanged.
func toNumberOrText(r Result, args arguments) {
	var x number
	if v := args.at(0); v.Kind() != Text || !x.set(v) {
		r.value(v)
		return
	}
	toNumber(r, args)
}

// toIntegerOrText converts text that is a signed 64-bit integer, and returns other values unchanged.
func toIntegerOrText(r Result, args arguments) {
	v := args.at(0)
	if v.Kind() == Text {
		n, err := strconv.ParseInt(borrow(v.Bytes()), 10, 64)
		if err == nil {
			r.Int(n)
			return
		}
	}
	r.value(v)
}

func (r Result) float(f float64) { lib.Xsqlite3_result_double(r.c.tls, r.p, f) }
func (r Result) value(v Value)   { lib.Xsqlite3_result_value(r.c.tls, r.p, v.p) }
