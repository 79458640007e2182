package usertext

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// ShellWord quotes s as one word of a shell command that the user may copy. Invisible characters are written in the
// $'…' syntax of bash, zsh and ksh, so that they survive being copied from a terminal.
func ShellWord(s string) string {
	plain := func(r rune) bool {
		return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("._-/:@,+=", r)
	}
	switch {
	case !IsVisible(s):
		return escapedWord(s)
	// zsh expands =NAME
	case s != "" && s[0] != '=' && strings.IndexFunc(s, func(r rune) bool { return !plain(r) }) < 0:
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// escapedWord quotes s in $'…' syntax. It uses octal escapes, which have the same length in every shell.
func escapedWord(s string) string {
	var b strings.Builder
	b.WriteString("$'")
	for i := 0; i < len(s); {
		_, size := utf8.DecodeRuneInString(s[i:])
		part := s[i : i+size]
		i += size
		switch {
		case part == "'" || part == `\`:
			b.WriteString(`\` + part)
		case IsVisible(part):
			b.WriteString(part)
		default:
			for _, c := range []byte(part) {
				fmt.Fprintf(&b, `\%03o`, c)
			}
		}
	}
	b.WriteString("'")
	return b.String()
}

// IsVisible reports whether s can be printed without escaping.
func IsVisible(s string) bool {
	if !utf8.ValidString(s) {
		return false
	}
	return strings.IndexFunc(s, IsHidden) < 0
}

// IsHidden reports whether r is a control character (C0, DEL or C1), a format character (including the bidirectional
// controls), or a separator that some terminals treat as a line break.
func IsHidden(r rune) bool {
	return unicode.IsControl(r) || unicode.In(r, unicode.Cf, unicode.Zl, unicode.Zp)
}
