package sqlite

import (
	"math"
	"math/bits"

	"github.com/cockroachdb/apd/v3"
)

// A quotient has quotientDigits significant digits. Each half of them fits in a word.
const (
	quotientDigits = 34
	halfDigits     = quotientDigits / 2
	halfBase       = 1e17
)

// divide is like apd.Context.Quo, but keeps no more trailing zeros than x has decimal places.
func divide(d, x, y *apd.Decimal) (apd.Condition, error) {
	exponent := min(x.Exponent, 0)
	if isSmall(x) && isSmall(y) {
		divideSmall(d, x, y)
	} else {
		condition, err := quotient.Quo(d, x, y)
		if err != nil {
			return condition, err
		}
		d.Reduce(d)
	}
	if d.Exponent > exponent {
		return wide.Quantize(d, d, exponent)
	}
	return 0, nil
}

func isSmall(x *apd.Decimal) bool {
	return x.Coeff.IsUint64() && x.Coeff.Uint64() > 0 && x.Coeff.Uint64() < halfBase
}

// divideSmall sets d to the rounded quotient without trailing zeros. It is several times faster than package apd, which
// uses math/big for a number of this size.
func divideSmall(d, x, y *apd.Decimal) {
	dividend := x.Coeff.Uint64()
	divisor := y.Coeff.Uint64()
	exponent := x.Exponent - y.Exponent - (quotientDigits - 1)
	for ; dividend < divisor; dividend *= 10 {
		exponent--
	}
	for ; dividend >= 10*divisor; divisor *= 10 {
		exponent++
	}
	high, rest := mulDiv(dividend, halfBase/10, divisor) // the quotient now has one digit before the point
	low, rest := mulDiv(rest, halfBase, divisor)
	if 2*rest >= divisor {
		low++
	}
	if low%halfBase == 0 {
		low = high + low/halfBase
		high = 0
		exponent += halfDigits
	}
	base := uint64(halfBase)
	for ; low%10 == 0; low /= 10 {
		base /= 10
		exponent++
	}
	var word apd.BigInt
	d.Coeff.SetUint64(high)
	d.Coeff.Mul(&d.Coeff, word.SetUint64(base))
	d.Coeff.Add(&d.Coeff, word.SetUint64(low))
	d.Negative = x.Negative != y.Negative
	d.Exponent = exponent
}

// mulDiv divides a × b by divisor. The quotient must fit in a word.
func mulDiv(a, b, divisor uint64) (quotient, remainder uint64) {
	high, low := bits.Mul64(a, b)
	return bits.Div64(high, low, divisor)
}

// divideAsFloats is like SQLite's operator, but keeps the fraction of a quotient of integers.
func divideAsFloats(r Result, args arguments) {
	x, y := args.at(0), args.at(1)
	areIntegers := x.Kind() == Integer && y.Kind() == Integer
	switch {
	case y.Float() == 0:
	case areIntegers && x.Int() != math.MinInt64 && x.Int()%y.Int() == 0:
		r.Int(x.Int() / y.Int())
	default:
		r.float(x.Float() / y.Float())
	}
}
