package cdcoracle

import (
	"encoding/json"
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// This file states what docs/reference/mirror.md promises about values that are copied to another engine.

// A class is a set of column types whose values have equivalent spellings in different engines.
type class int

const (
	verbatim class = iota // one spelling only
	exact                 // integers, decimals and booleans
	float32s
	float64s
	padded    // text whose trailing spaces are insignificant
	temporal  // dates, times and timestamps
	documents // JSON documents and arrays
)

// commonClass returns the class by which an upstream column is compared with its copy in another engine.
func commonClass(upstream, target class) class {
	if upstream == verbatim && target == documents { // MariaDB's JSON is text
		return documents
	}
	return upstream
}

var (
	timeSeparator  = regexp.MustCompile(`(\d)T(\d)`)
	paddedFraction = regexp.MustCompile(`(\.\d*[1-9])0+\b|\.0+\b`)
	utcSuffix      = regexp.MustCompile(`(Z|\+00(:00)?)( BC)?$`)
)

// normalize returns the same text for all spellings of a value, which must not be SQL NULL.
func (c class) normalize(value any) string {
	text := fmt.Sprint(value)
	switch c {
	case exact:
		if b, ok := value.(bool); ok {
			return map[bool]string{false: "0", true: "1"}[b]
		}
		if r, ok := new(big.Rat).SetString(text); ok {
			return r.RatString()
		}
	case float32s, float64s:
		if f, err := strconv.ParseFloat(text, c.bits()); err == nil {
			return strconv.FormatFloat(f+0, 'g', -1, c.bits()) // adding 0 removes the sign of zero
		}
	case padded:
		return strings.TrimRight(text, " ")
	case temporal:
		if strings.HasPrefix(text, "0000-00-00") { // PostgreSQL's equivalent of the zero date
			return "-infinity"
		}
		return paddedFraction.ReplaceAllString(utcSuffix.ReplaceAllString(timeSeparator.ReplaceAllString(text, "$1 $2"), "$3"), "$1")
	case documents:
		if _, isText := value.(string); isText && json.Valid([]byte(text)) {
			_ = decodeJSON([]byte(text), &value) // it is valid
		}
		normalized, _ := json.Marshal(normalizeNumbers(value)) // it was decoded from JSON
		return string(normalized)
	}
	return text
}

// bits returns the size of a binary floating-point class, and otherwise 0.
func (c class) bits() int { return map[class]int{float32s: 32, float64s: 64}[c] }

// normalizeNumbers returns a copy of a document in which equal numbers have the same text.
func normalizeNumbers(value any) any {
	switch v := value.(type) {
	case document:
		return normalizeNumbers(v.value)
	case json.Number:
		return map[string]string{"$number": exact.normalize(v)}
	case []any:
		list := make([]any, len(v))
		for i := range v {
			list[i] = normalizeNumbers(v[i])
		}
		return list
	case map[string]any:
		object := map[string]any{}
		for name := range v {
			object[name] = normalizeNumbers(v[name])
		}
		return object
	}
	return value
}

var (
	beyondMySQL = regexp.MustCompile(`^(NaN|-?[Ii]nfinity|\d{5,}-\d\d-\d\d.*|\d{4}-.* BC)$`)
	// unstorable matches, for each target engine, the values in row events that it cannot store.
	unstorable = map[string]*regexp.Regexp{
		"postgres": regexp.MustCompile(`\x00|^[1-9]\d{3}-(00-\d\d|\d\d-00)|^0000-(0[1-9]|1\d|00-(0[1-9]|[1-3]\d))`),
		"mysql":    beyondMySQL,
		"mariadb":  beyondMySQL,
	}
)

func TestNormalize(t *testing.T) {
	for _, c := range []struct {
		class       class
		value, same any
		other       any
	}{
		{verbatim, "a", "a", "a "},
		{exact, json.Number("1.50"), "1.5", "1.500000000000000000001"},
		{exact, true, json.Number("1"), json.Number("0")},
		{float32s, json.Number("0.1"), json.Number("0.10000000149011612"), json.Number("0.10000001")},
		{float64s, json.Number("-0"), json.Number("0"), "NaN"},
		{padded, "a  ", "a", " a"},
		{temporal, "2026-01-31T12:00:00.50Z", "2026-01-31 12:00:00.500000", "2026-01-31 12:00:00.05"},
		{temporal, "12:00:10", "12:00:10.000", "12:00:10.001"},
		{documents, document{map[string]any{"a": json.Number("1.0")}}, `{"a": 1}`, `{"a": "1"}`},
		{documents, document{"1"}, `"1"`, "1"},
	} {
		if want := c.class.normalize(c.value); c.class.normalize(c.same) != want || c.class.normalize(c.other) == want {
			t.Errorf("%v must equal %v and differ from %v; got %q, %q and %q", c.value, c.same, c.other, want, c.class.normalize(c.same), c.class.normalize(c.other))
		}
	}
}
