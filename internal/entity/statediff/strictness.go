package statediff

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"
)

// Strictness determines which JSON values are the same. Each level also ignores what the previous one does.
type Strictness int

const (
	// Exact compares numbers as they are written, so 1 differs from 1.0.
	Exact Strictness = iota
	// Numeric compares numbers by value, with all their digits.
	Numeric
	// Lenient ignores what a correct application may change when it decodes a state and encodes it again: digits beyond
	// the precision of a float64, the offsets of times, and whether an empty value is null, [] or {}.
	Lenient
)

// normalize maps all notations of a value to one. It does not descend into arrays and objects.
func (s Strictness) normalize(value any) any {
	if s == Lenient {
		value = approximate(value)
	}
	if n, ok := value.(json.Number); ok && s != Exact {
		return canonicalNumber(n)
	}
	return value
}

// approximate removes the distinctions that only Lenient ignores.
func approximate(value any) any {
	switch v := value.(type) {
	case json.Number:
		if f, err := v.Float64(); err == nil {
			return f
		}
	case string:
		if t, err := time.Parse(time.RFC3339, v); err == nil {
			return t.UTC().Format(time.RFC3339Nano)
		}
	case []any:
		if len(v) == 0 {
			return nil
		}
	case map[string]any:
		if len(v) == 0 {
			return nil
		}
	}
	return value
}

// canonicalNumber rewrites a number as its significant digits and an exponent, such as 15e-1 for 1.50. Unlike math/big,
// it takes linear time. A number whose exponent exceeds 32 bits is left as it is.
func canonicalNumber(n json.Number) json.Number {
	mantissa, suffix, hasExponent := strings.Cut(strings.ToLower(string(n)), "e")
	exponent, err := strconv.ParseInt(suffix, 10, 32)
	if hasExponent && err != nil {
		return n
	}
	whole, fraction, _ := strings.Cut(mantissa, ".")
	digits := strings.TrimLeft(whole+fraction, "-0")
	significant := strings.TrimRight(digits, "0")
	if significant == "" {
		return "0"
	}
	exponent += int64(len(digits) - len(significant) - len(fraction))
	if n[0] == '-' {
		significant = "-" + significant
	}
	return json.Number(significant + "e" + strconv.FormatInt(exponent, 10))
}
