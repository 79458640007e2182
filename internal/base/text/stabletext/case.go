package stabletext

import (
	"strings"
	"unicode"
)

// ToLower is like [strings.ToLower] of Go 1.26.
func ToLower(text string) string { return mapCase(text, unicode.ToLower) }

// ToUpper is like [strings.ToUpper] of Go 1.26.
func ToUpper(text string) string { return mapCase(text, unicode.ToUpper) }

// mapCase changes the case of text, except in the pairs of letters that Unicode 15 lacks. For example, ɤ gained a capital in
// Unicode 16. If it were converted, a unique constraint on upper() would accept a name with ɤ that is already taken.
func mapCase(text string, convert func(rune) rune) string {
	return strings.Map(func(r rune) rune {
		converted := convert(r)
		if converted == r || isNewer(r) || isNewer(converted) {
			return r
		}
		return converted
	}, text)
}
