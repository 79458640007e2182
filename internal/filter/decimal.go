package filter

import (
	"math"
	"math/big"
	"strconv"
	"strings"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
)

// maxExactBytes limits the text of a longDouble. A longer number is replaced by the nearest double.
const maxExactBytes = 200

// longDouble is a number that no double prints as. Its CEL type is double, and it behaves like the nearest double
// except in arithmetic and conversions.
type longDouble struct {
	types.Double
	// text is the number in JSON notation, or a fraction such as 1/3 if its decimal expansion is infinite.
	text string
}

// withDigits returns the value of a number in JSON notation whose nearest double is f.
func withDigits(f float64, text string) ref.Val {
	if len(text) > maxExactBytes || f == 0 || !finite(f) || significand(text) == significand(shortest(f)) {
		return types.Double(f)
	}
	return longDouble{types.Double(f), text}
}

func finite(f float64) bool { return !math.IsNaN(f) && !math.IsInf(f, 0) }

// shortest returns the decimal number that a double stands for: the shortest one that parses as f.
func shortest(f float64) string { return strconv.FormatFloat(f, 'e', -1, 64) }

// significand returns the significant digits of a number in JSON notation.
func significand(text string) string {
	if at := strings.IndexAny(text, "eE"); at >= 0 {
		text = text[:at]
	}
	return strings.Replace(strings.Trim(text, "-0."), ".", "", 1)
}

// fromRat converts an exact result.
func fromRat(r *big.Rat) ref.Val {
	f, _ := r.Float64()
	if places, exact := r.FloatPrec(); exact {
		return withDigits(f, r.FloatString(places))
	}
	if text := r.String(); len(text) <= maxExactBytes {
		return longDouble{types.Double(f), text}
	}
	return types.Double(f)
}

// toRat returns the exact value of v, if it is a finite number.
func toRat(v ref.Val) (*big.Rat, bool) {
	switch v := v.(type) {
	case types.Int:
		return new(big.Rat).SetInt64(int64(v)), true
	case types.Uint:
		return new(big.Rat).SetUint64(uint64(v)), true
	case types.Double:
		return new(big.Rat).SetString(shortest(float64(v)))
	case longDouble:
		return new(big.Rat).SetString(v.text)
	}
	return nil, false
}

// nearest returns the nearest double for a longDouble, and any other value unchanged.
func nearest(v ref.Val) ref.Val {
	if long, ok := v.(longDouble); ok {
		return long.Double
	}
	return v
}

// decimal returns the number's digits, if there are finitely many.
func (d longDouble) decimal() (string, bool) { return d.text, !strings.Contains(d.text, "/") }

// Negate implements the unary minus.
func (d longDouble) Negate() ref.Val {
	if text, negative := strings.CutPrefix(d.text, "-"); negative {
		return longDouble{-d.Double, text}
	}
	return longDouble{-d.Double, "-" + d.text}
}

// ConvertToType implements the conversion functions.
func (d longDouble) ConvertToType(to ref.Type) ref.Val {
	switch to {
	case types.StringType:
		if text, ok := d.decimal(); ok {
			return types.String(text)
		}
	case types.IntType, types.UintType:
		r, _ := toRat(d)
		if v := types.String(new(big.Int).Quo(r.Num(), r.Denom()).String()).ConvertToType(to); !types.IsError(v) {
			return v
		}
		return types.NewErr("integer overflow")
	}
	return d.Double.ConvertToType(to)
}

// toDouble implements double(). Unlike the library's function, it preserves the digits of a string or an integer.
func toDouble(args ...ref.Val) ref.Val {
	v := args[0]
	if v.Type() == types.DoubleType {
		return v
	}
	text, isText := v.(types.String)
	if !isText && !isNumber(v) {
		return types.NoSuchOverloadErr()
	}
	converted := v.ConvertToType(types.DoubleType)
	f, ok := converted.(types.Double)
	if !ok || f == 0 || !finite(float64(f)) || len(text) > maxExactBytes { // this also bounds the string's exponent
		return converted
	}
	r, ok := toRat(v)
	if isText {
		r, ok = new(big.Rat).SetString(string(text))
	}
	if !ok {
		return converted
	}
	return fromRat(r)
}

// toInteger returns the implementation of int() or uint(). Unlike the library's functions, it converts a large double
// to the decimal number that it stands for, not to its binary value.
func toInteger(to *types.Type) func(args ...ref.Val) ref.Val {
	return func(args ...ref.Val) ref.Val {
		switch v := args[0].(type) {
		case types.Double:
			if size := math.Abs(float64(v)); size >= maxExactInteger && size < 1<<64 {
				return longDouble{v, shortest(float64(v))}.ConvertToType(to)
			}
		case types.Int, types.Uint, longDouble, types.String, types.Timestamp, types.Duration:
		default:
			return types.NoSuchOverloadErr()
		}
		return args[0].ConvertToType(to)
	}
}

func isNumber(v ref.Val) bool {
	switch v.(type) {
	case types.Int, types.Uint, types.Double, longDouble:
		return true
	}
	return false
}

// arithmetic is a binary operator.
type arithmetic struct {
	// short is a fast path, or nil. Its result is exact if it has fewer than maxUnits units.
	short func(x, y fixed) fixed
	// exact returns nil if the result is undefined.
	exact func(z, x, y *big.Rat) *big.Rat
	// builtin is the library's implementation.
	builtin func(a, b ref.Val) ref.Val
}

// apply computes the exact result for two numbers. Integers of the same type, infinities and all other operands keep
// their meaning in CEL.
func (op arithmetic) apply(a, b ref.Val) ref.Val {
	if !isNumber(a) || !isNumber(b) || a.Type() == b.Type() && a.Type() != types.DoubleType {
		return op.builtin(a, b)
	}
	if x, y := toFixed(a), toFixed(b); op.short != nil && x.valid() && y.valid() {
		if z := op.short(x, y); z.units == 0 {
			return types.Double(0) // never -0
		} else if z.valid() {
			return types.Double(z.units / z.scale)
		}
	}
	x, finiteX := toRat(a)
	y, finiteY := toRat(b)
	if finiteX && finiteY && op.exact(x, x, y) != nil {
		return fromRat(x)
	}
	return op.builtin(a.ConvertToType(types.DoubleType), b.ConvertToType(types.DoubleType))
}

func quotient(z, x, y *big.Rat) *big.Rat {
	if y.Sign() == 0 {
		return nil
	}
	return z.Quo(x, y)
}

// fixed is the number units/scale, where units is an integer and scale is a power of ten. Most numbers in events have
// this form, in which arithmetic on doubles is exact.
type fixed struct{ units, scale float64 }

// maxScale is chosen so that a double holds the product of two scales exactly.
const maxUnits, maxScale = 1e15, 1e11

func (x fixed) valid() bool { return x.scale != 0 && math.Abs(x.units) < maxUnits }

// toFixed converts a number. The result is not valid if the number has too many digits.
func toFixed(v ref.Val) fixed {
	switch v := v.(type) {
	case types.Int:
		return fixed{float64(v), 1}
	case types.Double:
		for scale := 1.0; scale <= maxScale; scale *= 10 {
			if units := math.Round(float64(v) * scale); units/scale == float64(v) {
				return fixed{units, scale}
			}
		}
	}
	return fixed{}
}

func (x fixed) add(y fixed) fixed {
	scale := max(x.scale, y.scale)
	return fixed{x.units*(scale/x.scale) + y.units*(scale/y.scale), scale}
}

func (x fixed) subtract(y fixed) fixed { return x.add(fixed{-y.units, y.scale}) }
func (x fixed) multiply(y fixed) fixed { return fixed{x.units * y.units, x.scale * y.scale} }

// ratSteps is the cost of an operation on a short big.Rat.
const ratSteps = 4

// digitSteps returns the additional cost of reading or producing a number that has many digits.
func digitSteps(v ref.Val) uint64 {
	const digitsPerStep, bitsPerStep = 4, 16
	switch v := v.(type) {
	case longDouble:
		return uint64(len(v.text)/digitsPerStep) + digitSteps(v.Double)
	case types.Double:
		if !toFixed(v).valid() {
			_, exponent := math.Frexp(float64(v))
			return ratSteps + uint64(max(exponent, -exponent)/bitsPerStep)
		}
	}
	return 0
}
