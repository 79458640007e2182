package sqltext

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/jsonquote"
	"github.com/gesta-db/gesta/api/jsonwalk"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

const (
	// DateLayout and TimestampLayout are patterns for Matches.
	DateLayout      = "0000-00-00"
	TimestampLayout = DateLayout + " 00:00:00"
)

// characters is text in either representation. Encoders use strings, and drivers return bytes.
type characters interface{ ~string | ~[]byte }

// Matches reports whether text starts with layout, in which 0 stands for any digit.
func Matches[T characters](text T, layout string) bool {
	if len(text) < len(layout) {
		return false
	}
	for i := range len(layout) {
		if c := text[i]; c != layout[i] && (layout[i] != '0' || !isDigit(c)) {
			return false
		}
	}
	return true
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func allDigits[T characters](text T) bool {
	for i := range len(text) {
		if !isDigit(text[i]) {
			return false
		}
	}
	return len(text) > 0
}

// cutPoint splits text at its first decimal point.
func cutPoint[T characters](text T) (whole, fraction T, found bool) {
	for i := range len(text) {
		if text[i] == '.' {
			return text[:i], text[i+1:], true
		}
	}
	return text, fraction, false
}

// Fraction splits text at its decimal point, and removes the trailing zeros of the fraction. ok is false if the
// fraction does not consist of digits.
func Fraction[T characters](text T) (whole, fraction T, ok bool) {
	whole, fraction, found := cutPoint(text)
	ok = !found || allDigits(fraction)
	for len(fraction) > 0 && fraction[len(fraction)-1] == '0' {
		fraction = fraction[:len(fraction)-1]
	}
	return whole, fraction, ok
}

// TrimFraction removes the trailing zeros of a number or a time.
func TrimFraction[T characters](text T) T {
	switch whole, fraction, ok := Fraction(text); {
	case !ok:
		return text
	case len(fraction) == 0:
		return whole
	default:
		return text[:len(whole)+1+len(fraction)]
	}
}

// IsDecimal reports whether text is a number without an exponent.
func IsDecimal[T characters](text T) bool {
	if len(text) > 0 && text[0] == '-' {
		text = text[1:]
	}
	whole, _, ok := Fraction(text)
	return ok && allDigits(whole)
}

// IsNumber reports whether text is a JSON number.
func IsNumber[T characters](text T) bool {
	return len(text) > 0 && (text[0] == '-' || isDigit(text[0])) && isDigit(text[len(text)-1]) && json.Valid([]byte(text))
}

// Significant returns the digits of a number without its leading and trailing zeros.
func Significant(number string) string {
	if i := strings.IndexAny(number, "eE"); i >= 0 {
		number = number[:i]
	}
	return strings.Trim(strings.Replace(number, ".", "", 1), "-0")
}

// ExactFloat parses a number, and reports whether the shortest text of the result has the same digits.
func ExactFloat(number string, bits int) (f float64, exact bool) {
	f, err := strconv.ParseFloat(number, bits)
	return f, err == nil && Significant(number) == Significant(strconv.FormatFloat(f, 'e', -1, bits))
}

// IsTimestamp reports whether text is a timestamp as FromValue returns it.
func IsTimestamp[T characters](text T) bool {
	whole, _, ok := Fraction(text)
	return ok && len(whole) == len(TimestampLayout) && Matches(whole, TimestampLayout)
}

// FromValue returns the text of a value that is not NULL. A boolean becomes 0 or 1, and a timestamp has the form
// 2026-01-31 12:00:00.5, without trailing zeros. The result may share memory with v.
func FromValue(t *tabledef.Type, v tabledef.Value) []byte {
	if t.Kind == tabledef.JSON || t.Kind == tabledef.Array {
		return v
	}
	text := []byte(v)
	if len(v) >= 2 && v[0] == '"' {
		text = jsonwalk.Unquote(v)
	}
	switch t.Kind {
	case tabledef.Bool:
		if string(text) == "true" {
			return []byte("1")
		} else if string(text) == "false" {
			return []byte("0")
		}
	case tabledef.Year:
		if string(text) == "0000" {
			return text[:1]
		}
	case tabledef.Time, tabledef.Duration:
		return TrimFraction(text)
	case tabledef.Timestamp, tabledef.TimestampTZ:
		if Matches(text, DateLayout+"T") {
			text = bytes.Clone(bytes.TrimSuffix(text, []byte("Z")))
			text[len(DateLayout)] = ' '
		}
		return TrimFraction(text)
	}
	return text
}

// PadFraction returns a time or a number with at least the given number of fractional digits.
func PadFraction[T characters](text T, digits int) T {
	_, fraction, found := cutPoint(text)
	if len(fraction) >= digits {
		return text
	}
	padding := strings.Repeat("0", digits-len(fraction))
	if !found {
		padding = "." + padding
	}
	return T(string(text) + padding)
}

// ToValue is the inverse of FromValue. Text that is not a value of the type becomes a JSON string. The result may share
// memory with text.
func ToValue(engine tabledef.Engine, t *tabledef.Type, text []byte) tabledef.Value {
	switch t.Kind {
	case tabledef.Bool:
		if string(text) == "0" || string(text) == "1" {
			return strconv.AppendBool(nil, text[0] == '1')
		}
	case tabledef.Int, tabledef.Year, tabledef.Decimal, tabledef.Float:
		if t.Kind == tabledef.Year && string(text) == "0" {
			return tabledef.Value(`"0000"`)
		} else if t.Kind == tabledef.Decimal && t.Precision > 0 && IsDecimal(text) {
			text = PadFraction(TrimFraction(text), t.Scale)
		}
		if IsNumber(text) {
			return text
		}
	case tabledef.JSON, tabledef.Array:
		if json.Valid(text) {
			return text
		}
	case tabledef.Text:
		if missing := t.Length - utf8.RuneCount(text); t.Padded && engine == tabledef.Postgres && missing > 0 {
			text = append(bytes.Clone(text), strings.Repeat(" ", missing)...)
		}
	case tabledef.Time, tabledef.Duration:
		text = sourceFraction(engine, t, text)
	case tabledef.Timestamp, tabledef.TimestampTZ:
		if IsTimestamp(text) {
			text = rfc3339(t, sourceFraction(engine, t, text))
		}
	}
	return Quote(text)
}

// sourceFraction returns a time with the fractional digits that the source engine writes.
func sourceFraction(engine tabledef.Engine, t *tabledef.Type, text []byte) []byte {
	if text = TrimFraction(text); engine != tabledef.Postgres {
		return PadFraction(text, t.Scale)
	}
	return text
}

// rfc3339 converts a timestamp, unless its year, month or day is zero.
func rfc3339(t *tabledef.Type, text []byte) []byte {
	if bytes.HasPrefix(text, []byte("0000")) || bytes.Contains(text, []byte("-00")) {
		return text
	}
	text = bytes.Clone(text)
	if text[len(DateLayout)] = 'T'; t.Kind == tabledef.TimestampTZ {
		text = append(text, 'Z')
	}
	return text
}

var errNotHex = errors.New("the value is not binary data in hexadecimal format")

// HexDigits returns the digits of a binary value, given its text.
func HexDigits(text string) (string, error) {
	digits, ok := strings.CutPrefix(text, `\x`)
	if !ok || len(digits)%2 != 0 || len(strings.TrimLeft(digits, "0123456789abcdefABCDEF")) > 0 {
		return "", errNotHex
	}
	return digits, nil
}

// BytesValue returns binary data in the format of row events.
func BytesValue(data []byte) tabledef.Value {
	return append(hex.AppendEncode(append(make([]byte, 0, 2*len(data)+5), `"\\x`...), data), '"')
}

// Quote returns text as a JSON string.
func Quote(text []byte) tabledef.Value {
	return jsonquote.AppendUnvalidated(make([]byte, 0, len(text)+2), text)
}
