package stabletext

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/rangetable"
)

var unicode15 = rangetable.Assigned("15.0.0")

// Quote is like the verb %q of Go 1.26. That verb escapes unassigned characters, so its result changes with Go's version of
// Unicode. For example, Go 1.27 no longer escapes the emoji U+1FAE9.
func Quote[T string | []string](text T) string {
	quoted := fmt.Sprintf("%q", text)
	if !strings.ContainsFunc(quoted, isNewer) {
		return quoted
	}
	var b strings.Builder
	for _, r := range quoted {
		if isNewer(r) {
			b.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}

// isNewer reports whether Unicode 15 lacks a character.
func isNewer(r rune) bool { return r >= utf8.RuneSelf && !unicode.Is(unicode15, r) }
