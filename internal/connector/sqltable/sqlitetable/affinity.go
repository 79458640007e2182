package sqlitetable

import (
	"regexp"
	"slices"
	"strings"
)

// Affinity is a column's SQLite type affinity.
type Affinity uint8

// The affinities.
const (
	AnyAffinity Affinity = iota // ANY, NUMERIC and similar types
	Integer
	Float
	Text
	Blob
)

// AffinityOf returns the affinity of a declared type, following SQLite's rules.
func AffinityOf(declared string) Affinity {
	declared = strings.ToUpper(declared)
	has := func(parts ...string) bool {
		return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(declared, part) })
	}
	switch {
	case has("INT"):
		return Integer
	case has("CHAR", "CLOB", "TEXT"):
		return Text
	case has("BLOB"):
		return Blob
	case has("REAL", "FLOA", "DOUB"):
		return Float
	}
	return AnyAffinity
}

// StrictTypes maps each affinity to the type that is used in STRICT tables.
var StrictTypes = map[Affinity]string{AnyAffinity: "any", Integer: "integer", Float: "real", Text: "text", Blob: "blob"}

// numeric matches the text that a column with numeric affinity converts to a number.
var numeric = regexp.MustCompile(`^\s*[-+]?(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?\s*$`)

// ExactDigits is the number of decimal digits that a float64 always preserves.
const ExactDigits = 15
