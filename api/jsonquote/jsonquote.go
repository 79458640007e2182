// Package jsonquote writes JSON strings without allocating. It escapes only what JSON requires: quotation marks,
// backslashes and control characters. Unlike encoding/json, it does not escape HTML characters, U+2028 or U+2029.
//
// The three functions differ in how they handle invalid UTF-8, and in which control characters get a two-character
// escape instead of \u00XX. Their output is stored in events and used in keys, so it must not change.
package jsonquote

import "unicode/utf8"

// Append appends s as a JSON string. It replaces invalid UTF-8 with U+FFFD, and uses the escapes \n, \r and \t.
func Append(dst []byte, s string) []byte {
	return appendValidated(dst, s, newline|carriageReturn|tab, false)
}

// AppendWithSurrogates appends s as a JSON string. It writes the three-byte encoding of an unpaired surrogate as
// \udXXX, and replaces other invalid UTF-8 with U+FFFD. It writes every control character as \u00XX.
func AppendWithSurrogates(dst []byte, s string) []byte { return appendValidated(dst, s, 0, true) }

// AppendUnvalidated appends text as a JSON string. It copies invalid UTF-8 unchanged, and uses the escapes \n and \t.
func AppendUnvalidated(dst, text []byte) []byte {
	dst = append(dst, '"')
	start := 0 // text[start:i] needs no escaping and has not been copied yet
	for i, c := range text {
		if c >= ' ' && c != '"' && c != '\\' {
			continue
		}
		dst = appendEscape(append(dst, text[start:i]...), c, newline|tab)
		start = i + 1
	}
	return append(append(dst, text[start:]...), '"')
}

// controls is the set of control characters that get a two-character escape, with one bit for each.
type controls uint32

const (
	newline        controls = 1 << '\n'
	carriageReturn controls = 1 << '\r'
	tab            controls = 1 << '\t'
)

// plainASCII marks the ASCII characters that need no escaping.
var plainASCII = func() (plain [256]bool) {
	for c := ' '; c < utf8.RuneSelf; c++ {
		plain[c] = c != '"' && c != '\\'
	}
	return plain
}()

func appendValidated(dst []byte, s string, short controls, surrogates bool) []byte {
	dst = append(dst, '"')
	start := 0 // s[start:i] needs no escaping and has not been copied yet
	for i := 0; i < len(s); {
		c := s[i]
		if plainASCII[c] {
			i++
			continue
		}
		if c >= utf8.RuneSelf {
			if _, size := utf8.DecodeRuneInString(s[i:]); size > 1 {
				i += size
				continue
			}
		}
		dst = append(dst, s[start:i]...)
		switch {
		case c < utf8.RuneSelf:
			dst = appendEscape(dst, c, short)
		case surrogates && c == 0xed && i+2 < len(s) && s[i+1] >= 0xa0:
			u := uint16(s[i+1]&0x3f)<<6 | uint16(s[i+2]&0x3f)
			dst = append(dst, '\\', 'u', 'd', hex[u>>8], hex[u>>4&15], hex[u&15])
			i += 2
		default:
			dst = utf8.AppendRune(dst, utf8.RuneError)
		}
		i++
		start = i
	}
	return append(append(dst, s[start:]...), '"')
}

const hex = "0123456789abcdef"

// escapeLetters maps a control character to the letter of its two-character escape.
var escapeLetters = [' ']byte{'\n': 'n', '\r': 'r', '\t': 't'}

// appendEscape appends the escape for c, which is a quotation mark, a backslash or a control character.
func appendEscape(dst []byte, c byte, short controls) []byte {
	switch {
	case c >= ' ':
		return append(dst, '\\', c)
	case short&(1<<c) != 0:
		return append(dst, '\\', escapeLetters[c])
	}
	return append(dst, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
}
