package chiefofstate

import "strings"

// SanitizeHeaderValue returns text with every character outside printable ASCII replaced by '?', for use as a header
// value.
func SanitizeHeaderValue(text string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return '?'
		}
		return r
	}, text)
}
