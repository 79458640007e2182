package declared

import (
	"bytes"
	"encoding/json"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/jsonscan"
	"github.com/gesta-db/gesta/api/jsonwalk"
)

// classOf returns the class of a valid JSON value.
func classOf(value []byte) Class {
	switch value[0] {
	case '{':
		return Object
	case '[':
		return Array
	case '"':
		return String
	case 't', 'f':
		return Boolean
	case 'n':
		return Null
	}
	if !bytes.ContainsAny(value, ".eE") {
		return Integer
	}
	if n := parseNumber(value); n == math.Trunc(n) {
		return Integer
	}
	return Number
}

// parseNumber returns the value of a number, which is infinite if it is out of range.
func parseNumber(text []byte) float64 {
	n, _ := strconv.ParseFloat(string(text), 64)
	return n
}

// unquote returns the content of a JSON string.
func unquote(value []byte) []byte { return jsonwalk.UnquoteName(value[1 : len(value)-1]) }

// canonical returns the one spelling of a JSON scalar that Variant.Enum uses.
func canonical(value []byte) string {
	switch class := classOf(value); {
	case class == String:
		if _, plain := jsonscan.CheckString(value, 0); plain {
			break
		}
		var text strings.Builder
		encoder := json.NewEncoder(&text)
		encoder.SetEscapeHTML(false)
		_ = encoder.Encode(string(unquote(value))) // a string cannot fail
		return strings.TrimSpace(text.String())
	case class.isNumeric() && bytes.ContainsAny(value, ".eE"):
		if text, err := json.Marshal(parseNumber(value)); err == nil {
			return string(text)
		}
	}
	return string(value)
}

// acceptsScalar reports whether a value of a class other than Object and Array belongs to the variant.
func (v *Variant) acceptsScalar(value []byte, class Class) bool {
	switch {
	case v.wire == wireEnum && class == Integer:
		_, known := v.numbers[int32(parseNumber(value))]
		return known
	case v.wire != "" && v.Class.isNumeric() && class == String: // ProtoJSON may quote any number
		n, err := strconv.ParseFloat(string(unquote(value)), 64)
		return err == nil && (!v.bounds.isBounded() || v.bounds.contains(n))
	case !v.Class.includes(class):
		return false
	case v.Enum != nil:
		_, found := slices.BinarySearch(v.Enum, canonical(value))
		return found
	case class == String:
		value = unquote(value)
		if v.length.isBounded() && !v.length.contains(float64(utf8.RuneCount(value))) {
			return false
		}
		if !hasFormat(value, v.Format) {
			return false
		}
	}
	return !v.bounds.isBounded() || v.bounds.contains(parseNumber(value))
}

// leavesDoubt reports whether a build may reject a value that belongs to the variant.
func (v *Variant) leavesDoubt(value []byte, class Class) bool {
	switch {
	case v.Class == Opaque, v.Refined:
		return true
	case v.Class == Integer && class == Integer:
		return bytes.ContainsAny(value, ".eE") // Go does not read 2.0 as an int
	case class == String && v.Format == DateTime:
		_, err := time.Parse(time.RFC3339, string(unquote(value)))
		return err != nil // Python reads 2024-03-15T10:00:00, but Go and Java need an offset
	}
	return class == String && !slices.Contains(checkedFormats, v.Format)
}

// checkedFormats lists the formats whose syntax hasFormat checks.
var checkedFormats = []string{"", Decimal, Int64, Uint64, "uuid", DateTime, "date"}

// includes reports whether every value of another class belongs to c.
func (c Class) includes(other Class) bool { return c == other || (c == Number && other == Integer) }

var (
	decimalText = regexp.MustCompile(`^[-+]?(\d+(\.\d*)?|\.\d+)([eE][-+]?\d+)?$`)
	uuidText    = regexp.MustCompile(`^[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}$`)
)

func isDigits(text []byte) bool {
	return len(text) > 0 && !slices.ContainsFunc(text, func(c byte) bool { return c < '0' || c > '9' })
}

// hasFormat reports whether a string has a format. Formats whose syntax differs among the SDKs accept any string.
func hasFormat(text []byte, format string) bool {
	var err error
	switch format {
	case Decimal:
		whole, fraction, hasPoint := bytes.Cut(text, []byte("."))
		isPlain := isDigits(whole) && (!hasPoint || isDigits(fraction)) // much faster than the expression
		return isPlain || decimalText.Match(text)
	case Int64, Uint64:
		return isDigits(bytes.TrimPrefix(text, []byte("-")))
	case "uuid":
		return uuidText.Match(text)
	case DateTime:
		_, err = time.Parse(time.RFC3339, string(text))
		if err != nil { // Python has one type for times with and without an offset
			_, err = time.Parse("2006-01-02T15:04:05", string(text))
		}
	case "date":
		_, err = time.Parse(time.DateOnly, string(text))
	}
	return err == nil
}
