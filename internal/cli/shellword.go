package cli

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// shellWord quotes s as one word of a shell command that the user may copy. Invisible characters are written in the
// $'…' syntax of bash, zsh and ksh, so that they survive being copied from a terminal.
func shellWord(s string) string {
	plain := func(r rune) bool {
		return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("._-/:@,+=", r)
	}
	switch {
	case !isVisible(s):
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
		case isVisible(part):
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

// flagWord formats a flag and its value for a shell. A value that starts with a dash is joined with an equals sign,
// because it would otherwise be parsed as a flag.
func flagWord(flag, value string) string {
	if strings.HasPrefix(value, "-") {
		return shellWord(flag + "=" + value)
	}
	return flag + " " + shellWord(value)
}

// flags returns the flags that another command needs to reach the same server, each preceded by a space. It omits flags
// that the environment already supplies.
func (r remote) flags(a *app) string {
	var words strings.Builder
	if usual := a.getenv("GESTA_ADDR", defaultAddr); !slices.Equal(r.Addr, strings.Split(usual, ",")) {
		words.WriteString(" " + flagWord("--addr", strings.Join(r.Addr, ",")))
	}
	if r.TLSCA != a.getenv("GESTA_TLS_CA", "") {
		words.WriteString(" " + flagWord("--tls-ca", r.TLSCA))
	}
	if r.TLS {
		words.WriteString(" --tls")
	}
	return words.String()
}
