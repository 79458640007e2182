package sqltable

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/filter"
)

// Decimal is an exact number. Its zero value is 0, and equal numbers compare as equal.
type Decimal struct {
	negative bool
	// The absolute value is digits × 10^exponent. digits has no leading or trailing zeros.
	digits   string
	exponent int
}

func isDigits(s string) bool {
	return s != "" && strings.TrimLeft(s, "0123456789") == ""
}

// parseDecimal parses a number in JSON notation.
func parseDecimal(s string) (d Decimal, ok bool) {
	s, d.negative = strings.CutPrefix(s, "-")
	if at := strings.IndexAny(s, "eE"); at >= 0 {
		exponent, err := strconv.ParseInt(s[at+1:], 10, 24)
		if err != nil {
			return d, false
		}
		s, d.exponent = s[:at], int(exponent)
	}
	whole, fraction, point := strings.Cut(s, ".")
	if !isDigits(whole) || point && !isDigits(fraction) || len(whole) > 1 && whole[0] == '0' {
		return d, false
	}
	all := strings.TrimLeft(whole+fraction, "0")
	if d.digits = strings.TrimRight(all, "0"); d.digits == "" {
		return Decimal{}, true
	}
	d.exponent += len(all) - len(d.digits) - len(fraction)
	return d, true
}

var errNotNumber = errors.New(`the column requires a number, but the value is not a plain decimal number; ` +
	`correct the value, or change the column to a text type to store values such as "007"`)

// ParseNumber returns the value for a numeric column. It accepts a string only if that is unmistakably a number, unlike
// "007", "+49" or "12E3".
func ParseNumber(v filter.Result) (Decimal, error) {
	d, ok := parseDecimal(v.Text)
	if !ok || v.Kind != filter.Number && strings.ContainsAny(v.Text, "eE") && !strings.ContainsAny(v.Text[1:], ".+-") {
		return d, errNotNumber
	}
	return d, nil
}

// IsUnknownNotation reports whether err means that a number, timestamp or time of day could not be parsed.
func IsUnknownNotation(err error) bool {
	return errors.Is(err, errNotNumber) || errors.Is(err, errInvalidTimestamp) || errors.Is(err, errInvalidClock)
}

// String returns the number in exponent notation.
func (d Decimal) String() string { return d.signed() + "e" + strconv.Itoa(d.exponent) }

func (d Decimal) signed() string {
	if d.negative {
		return "-" + d.digits
	}
	return cmp.Or(d.digits, "0")
}

// Int64 returns the number as an int64, if it is one.
func (d Decimal) Int64() (n int64, ok bool) {
	const maxDigits = 19
	if d.exponent < 0 || d.exponent > maxDigits {
		return 0, false
	}
	n, err := strconv.ParseInt(d.signed()+strings.Repeat("0", d.exponent), 10, 64)
	return n, err == nil
}

// CheckScale rejects a number that a column with the given number of fractional digits would round.
func (d Decimal) CheckScale(scale int) error {
	if d.digits != "" && -d.exponent > scale {
		return fmt.Errorf("the number has %d fractional digits, and the column would round it to %d; "+
			"use round(x, %[2]d) in the expression, or increase the column's scale", max(-d.exponent, 0), scale)
	}
	return nil
}

// Float returns the nearest floating-point number of 32 or 64 bits. It fails unless that has all of the number's
// digits, as for 0.1 and 0.10000000000000001, but not 9007199254740993. A number that an expression computed may be
// rounded, because an exact product or quotient often has more digits than its operands.
func (d Decimal) Float(bits int, computed bool) (float64, error) {
	f, err := strconv.ParseFloat(d.String(), bits)
	printsAs := func(precision int) bool {
		printed, _ := parseDecimal(strconv.FormatFloat(f, 'e', precision, bits))
		return printed == d
	}
	if err != nil || !computed && !printsAs(-1) && !printsAs(len(d.digits)-1) {
		return 0, fmt.Errorf("a %d-bit floating-point column would round the number; "+
			"use round(x, places) or double(x) in the expression, or change the column's type", bits)
	}
	return f, nil
}

// Integer formats an integral JSON number, such as 1.0 or 1e2, as a plain integer. It returns other values unchanged.
func Integer(v filter.Result) string {
	if v.Kind != filter.Number || len(v.Text) > 40 || !strings.ContainsAny(v.Text, ".eE") {
		return v.Text
	}
	f, _, err := big.ParseFloat(v.Text, 10, 256, big.ToNearestEven)
	if err != nil || !f.IsInt() || f.MantExp(nil) > 64 {
		return v.Text
	}
	return f.Text('f', 0)
}

// ShortDecimal removes trailing zeros from a fraction, so that 1.50 and 1.5 are the same key.
func ShortDecimal(s string) string {
	whole, fraction, ok := strings.Cut(s, ".")
	if !ok || strings.ContainsAny(s, "eE") {
		return s
	}
	return strings.TrimSuffix(whole+"."+strings.TrimRight(fraction, "0"), ".")
}

// CheckIntegerKey rejects a key that is not an integer in canonical form.
func CheckIntegerKey(s string) error {
	if n, err := strconv.ParseInt(s, 10, 64); err == nil && strconv.FormatInt(n, 10) == s {
		return nil
	}
	if n, err := strconv.ParseUint(s, 10, 64); err == nil && strconv.FormatUint(n, 10) == s {
		return nil
	}
	return ErrIntegerKey
}

// ErrIntegerKey reports a key that an integer column would make equal to another.
var ErrIntegerKey = errors.New("the key is not an integer in canonical form (for example, 007 would collide with 7)")
