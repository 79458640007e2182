package mysqltable

import (
	"encoding/hex"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
)

// Quote returns a quoted identifier.
func Quote(name string) string { return sqllex.MySQL.Quote(name) }

// appendText appends a string literal that has the same meaning with and without NO_BACKSLASH_ESCAPES.
func appendText(dst []byte, s string) []byte {
	if strings.ContainsAny(s, "\\\x00\x1a") {
		dst = hex.AppendEncode(append(dst, "_utf8mb4 x'"...), []byte(s))
		return append(dst, '\'')
	}
	dst = append(append(dst, '\''), strings.ReplaceAll(s, "'", "''")...)
	return append(dst, '\'')
}

// Text returns a string literal, as appendText writes it.
func Text(s string) string { return string(appendText(nil, s)) }

// AppendString appends a string literal for a session in which backslashes are escape characters.
func AppendString[T string | []byte](dst []byte, s T) []byte {
	dst, from := append(dst, '\''), 0
	for i := range len(s) {
		if c := s[i]; c == '\'' || c == '\\' {
			dst, from = append(append(dst, s[from:i]...), c), i // doubles the character
		}
	}
	return append(append(dst, s[from:]...), '\'')
}

// AppendBytes appends a binary literal.
func AppendBytes(dst []byte, b []byte) []byte {
	return append(hex.AppendEncode(append(dst, "x'"...), b), '\'')
}
