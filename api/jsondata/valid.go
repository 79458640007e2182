package jsondata

import (
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/jsonscan"
)

// Valid reports whether b is a single JSON document in UTF-8, without a byte order mark. It is equivalent to json.Valid
// and utf8.Valid, but several times faster.
func Valid(b []byte) bool {
	i := jsonscan.SkipSpace(b, 0)
	if i == len(b) || b[i] > '{' {
		return false
	}
	i = jsonscan.CheckValue(b, i)
	return i > 0 && jsonscan.SkipSpace(b, i) == len(b) && utf8.Valid(b)
}
