package jsonwalk

import (
	"bytes"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"
)

// Unquote returns the contents of a JSON string, without copying if it has no escapes. An unpaired surrogate (such as
// \ud83d) becomes invalid UTF-8, so that distinct strings stay distinct and callers that require text can reject it.
func Unquote(v []byte) []byte { return unescape(v[1 : len(v)-1]) }

// UnquoteName is like Unquote, for a name returned by Members.Next.
func UnquoteName(name []byte) []byte { return unescape(name) }

func unescape(s []byte) []byte {
	at := bytes.IndexByte(s, '\\')
	if at < 0 {
		return s
	}
	text := make([]byte, 0, len(s))
	for at >= 0 {
		text = append(text, s[:at]...)
		if s = s[at+1:]; s[0] != 'u' {
			text, s = append(text, escapes[s[0]]), s[1:]
		} else {
			r, n := character(s)
			text, s = appendRune(text, r), s[n:]
		}
		at = bytes.IndexByte(s, '\\')
	}
	return append(text, s...)
}

var escapes = [256]byte{'"': '"', '\\': '\\', '/': '/', 'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t'}

// character decodes a uXXXX escape, together with the second half of a surrogate pair if one follows.
func character(s []byte) (r rune, n int) {
	const half = len("uXXXX")
	r = unit(s)
	if utf16.IsSurrogate(r) && len(s) > 2*half && s[half] == '\\' && s[half+1] == 'u' {
		if whole := utf16.DecodeRune(r, unit(s[half+1:])); whole != utf8.RuneError {
			return whole, 2*half + 1
		}
	}
	return r, half
}

func unit(s []byte) rune {
	n, _ := strconv.ParseUint(string(s[1:5]), 16, 16) // the input is valid JSON
	return rune(n)
}

// appendRune is like utf8.AppendRune, but encodes a surrogate as if it were a character.
func appendRune(text []byte, r rune) []byte {
	if utf16.IsSurrogate(r) {
		return append(text, 0xe0|byte(r>>12), 0x80|byte(r>>6)&0xbf, 0x80|byte(r)&0x3f)
	}
	return utf8.AppendRune(text, r)
}
