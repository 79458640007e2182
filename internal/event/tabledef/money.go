package tabledef

import (
	"bytes"
	"regexp"
)

// cMoney matches an amount in the format of the C locale.
var cMoney = regexp.MustCompile(`^-?\$[\d,]+\.\d\d$`)

// IsMoney reports whether the type is PostgreSQL's money.
func (t *Type) IsMoney() bool { return t.Kind == Other && t.Native == "money" }

// Amount converts the text of a money value to a number. It returns nil if the type is another one, or if the scale is
// unknown.
func (t *Type) Amount(text []byte) []byte {
	switch {
	case !t.IsMoney():
		return nil
	case cMoney.Match(text):
		return ParseMoney(text, 2)
	case t.MoneyScale != nil:
		return ParseMoney(text, *t.MoneyScale)
	}
	return nil
}

// ParseMoney converts an amount in the format of any locale to a number. PostgreSQL always writes all scale fractional
// digits, so the separators need not be known.
func ParseMoney(text []byte, scale int) (number []byte) {
	digits := bytes.Repeat([]byte("0"), scale+1)
	for _, c := range text {
		if '0' <= c && c <= '9' {
			digits = append(digits, c)
		}
	}
	if bytes.ContainsAny(text, "-(\u2212") {
		number = append(number, '-')
	}
	point := len(digits) - scale
	number = append(append(number, bytes.TrimLeft(digits[:point-1], "0")...), digits[point-1])
	if scale > 0 {
		number = append(append(number, '.'), digits[point:]...)
	}
	return number
}
