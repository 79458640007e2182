package sqltable

import (
	"net/netip"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Conversion is the way in which a column makes different strings equal without rejecting them.
type Conversion uint8

// The conversions.
const (
	NoConversion Conversion = iota
	ToInteger
	ToDecimal
	ToUUID
	ToBytes
	ToDate
	ToTime
	IgnoreSpaces
	IgnoreCase
	// IgnoreAccents is a collation that may also ignore case and trailing spaces.
	IgnoreAccents
	ToIPAddress
	ToMACAddress
	// ToUnknown is a type whose rules are unknown, so that any two strings may be equal.
	ToUnknown
)

// Spelling describes how a string is written, regardless of its value. Two strings can convert to the same value only
// if their spellings conflict, so a few spellings summarize any number of keys.
type Spelling struct {
	// Layout is a hash of the separators, and of a time's offset.
	Layout uint32
	// Width is the length of the part that can be padded with zeros or spaces. Padded is set if it is.
	Width  int
	Padded bool
	// Lower and Upper are set if the string has such letters, and their case is ignored.
	Lower, Upper bool
	// Ambiguous is set if another string with the same spelling may have the same value.
	Ambiguous bool
}

// Conflicts reports whether a string with the spelling s may equal another one with the spelling other. It is not
// symmetric, so callers test both orders.
func (s Spelling) Conflicts(other Spelling) bool {
	return s.Ambiguous || s.Layout != other.Layout || (s.Upper && other.Lower) || (s.Padded && s.Width > other.Width)
}

// Spelling returns the spelling of a string. precision is the number of digits that a time keeps of a second. It
// reports false if the string cannot be converted.
func (c Conversion) Spelling(text string, precision int) (s Spelling, ok bool) {
	switch c {
	case ToInteger:
		_, err := strconv.ParseInt(text, 10, 64)
		digits := strings.TrimPrefix(text, "-")
		s = Spelling{Width: len(digits), Padded: strings.HasPrefix(digits, "0")}
		s.Ambiguous = strings.HasPrefix(text, "+") || strings.HasPrefix(text, "-0")
		return s, err == nil || isDigits(text)
	case ToDecimal:
		n, isNumber := parseDecimal(text)
		_, fraction, _ := strings.Cut(text, ".")
		s = Spelling{Width: len(fraction), Padded: strings.HasSuffix(fraction, "0")}
		s.Ambiguous = strings.ContainsAny(text, "eE") || (n == Decimal{} && strings.HasPrefix(text, "-"))
		return s, isNumber
	case ToUUID:
		const uuidDigits = 32
		s, digits := hexSpelling(text)
		return s, digits == uuidDigits
	case ToMACAddress:
		s, _ = hexSpelling(text)
	case ToIPAddress:
		s = addressSpelling(text)
	case ToUnknown:
		s.Ambiguous = true
	case ToBytes:
		if digits, isHex := strings.CutPrefix(text, `\x`); isHex {
			s = caseOf(digits)
			s.Layout = 1
		}
	case ToDate, ToTime:
		_, err := ParseTimestamp(text)
		s = timeSpelling(text, precision)
		s.Ambiguous = s.Ambiguous || (c == ToDate && strings.Contains(text, ":"))
		return s, err == nil || clockSyntax.MatchString(text)
	case IgnoreSpaces:
		s = Spelling{Width: utf8.RuneCountInString(text), Padded: strings.HasSuffix(text, " ")}
	case IgnoreCase:
		s = caseOf(text)
	case IgnoreAccents:
		s = caseOf(text)
		s.Ambiguous = utf8.RuneCountInString(text) < len(text) || strings.HasSuffix(text, " ")
	}
	return s, true
}

func caseOf(text string) Spelling {
	return Spelling{Lower: strings.ContainsFunc(text, unicode.IsLower), Upper: strings.ContainsFunc(text, unicode.IsUpper)}
}

// extend adds a character to the layout.
func (s *Spelling) extend(c byte) { s.Layout = 31*s.Layout + uint32(c) }

func hexSpelling(text string) (s Spelling, digits int) {
	s = caseOf(text)
	for _, c := range []byte(text) {
		if strings.IndexByte("-{}:. ", c) < 0 {
			c = '0'
			digits++
		}
		s.extend(c)
	}
	return s, digits
}

// addressSpelling treats the mask of a single host, and the IPv6 prefix of an IPv4 address, as padding.
func addressSpelling(text string) Spelling {
	if address, err := netip.ParseAddr(text); err == nil && address.String() == text {
		if address.Is4In6() {
			return Spelling{Width: 1, Padded: true}
		}
		return Spelling{}
	}
	network, err := netip.ParsePrefix(text)
	if err != nil || network.String() != text {
		return Spelling{Ambiguous: true}
	}
	return Spelling{Width: 2, Padded: network.IsSingleIP()}
}

func timeSpelling(text string, precision int) (s Spelling) {
	if point := strings.IndexAny(text, ".,"); point >= 0 {
		rest := strings.TrimLeft(text[point+1:], "0123456789")
		fraction := text[point+1 : len(text)-len(rest)]
		s = Spelling{Width: len(fraction), Padded: strings.HasSuffix(fraction, "0")}
		s.Ambiguous = len(strings.TrimRight(fraction, "0")) > precision
		text = text[:point] + rest
	}
	var inClock, inOffset bool
	for _, c := range []byte(text) {
		inClock = inClock || c == ':'
		inOffset = inOffset || c == '+' || (inClock && c == '-')
		if '0' <= c && c <= '9' && !inOffset {
			c = '0'
		}
		s.extend(c)
	}
	return s
}
