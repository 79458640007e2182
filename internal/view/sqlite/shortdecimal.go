package sqlite

import "cmp"

// A shortDecimal has at most shortDigits digits, so the sum of two cannot overflow an int64.
const shortDigits = 18

var powersOfTen = [shortDigits + 1]int64{
	1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18,
}

// shortDecimal is the number units × 10^-scale. It is the short path of sums and comparisons. Each function in this file
// reports false for what it cannot represent, and the caller then takes the general path.
type shortDecimal struct {
	units int64
	scale int
}

func hasAtMostDigits(n int64, digits int) bool {
	return -powersOfTen[digits] < n && n < powersOfTen[digits]
}

// shortOf is like number.set.
func shortOf(v Value) (d shortDecimal, isReal, ok bool) {
	switch v.Kind() {
	case Integer:
		d.units = v.Int()
		return d, false, hasAtMostDigits(d.units, shortDigits)
	case Text:
		return parseShort(borrow(v.Bytes()))
	}
	return d, false, false
}

// parseShort is like number.parse, but accepts only the forms of stored and computed decimals, such as -1.50 and 3e+0.
func parseShort(s string) (d shortDecimal, isReal, ok bool) {
	if len(s) == 0 || len(s) > shortDigits+len("-.")+len(realMark) {
		return d, false, false
	}
	negative := s[0] == '-'
	if negative {
		s = s[1:]
	}
	whole, s := cutDigits(s)
	var fraction string
	if s != "" && s[0] == '.' {
		fraction, s = cutDigits(s[1:])
	}
	if whole == "" || len(whole)+len(fraction) > shortDigits {
		return d, false, false
	}
	d = shortDecimal{int64(appendDigits(appendDigits(0, whole), fraction)), len(fraction)}
	if negative {
		d.units = -d.units
	}
	if s == "" {
		return d, d.scale > 0, true
	}
	return d, s == realMark, s == realMark || s == integerMark
}

// align returns the units of x and y at the larger of their scales.
func align(x, y shortDecimal) (unitsX, unitsY int64, ok bool) {
	if x.scale < y.scale {
		shift := y.scale - x.scale
		return x.units * powersOfTen[shift], y.units, hasAtMostDigits(x.units, shortDigits-shift)
	}
	shift := x.scale - y.scale
	return x.units, y.units * powersOfTen[shift], hasAtMostDigits(y.units, shortDigits-shift)
}

// plus returns d + term at the larger of their scales.
func (d shortDecimal) plus(term shortDecimal) (sum shortDecimal, ok bool) {
	x, y, ok := align(d, term)
	sum = shortDecimal{x + y, max(d.scale, term.scale)}
	return sum, ok && hasAtMostDigits(sum.units, shortDigits)
}

// compareShort is like compareByDigits.
func compareShort(a, b string) (order int, ok bool) {
	x, _, ok := parseShort(a)
	if !ok {
		return 0, false
	}
	y, _, ok := parseShort(b)
	if !ok {
		return 0, false
	}
	unitsX, unitsY, ok := align(x, y)
	return cmp.Compare(unitsX, unitsY), ok
}
