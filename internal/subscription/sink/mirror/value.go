package mirror

import (
	"bytes"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/tabledef"
)

// Text returns the content of a JSON string, and any other value unchanged. The result may share memory with v.
func Text(v tabledef.Value) []byte {
	if len(v) < 2 || v[0] != '"' {
		return v
	}
	s := v[1 : len(v)-1]
	if bytes.IndexByte(s, '\\') < 0 {
		return s
	}
	out := make([]byte, 0, len(s))
	for {
		i := bytes.IndexByte(s, '\\')
		if i < 0 || i == len(s)-1 {
			return append(out, s...)
		}
		out, s = append(out, s[:i]...), s[i:]
		r, n := unescape(s)
		out, s = utf8.AppendRune(out, r), s[n:]
	}
}

// unescape decodes the escape sequence at the start of s, and returns its length.
func unescape(s []byte) (r rune, n int) {
	if i := bytes.IndexByte([]byte("bfnrt"), s[1]); i >= 0 {
		return rune("\b\f\n\r\t"[i]), 2
	}
	r, ok := codeUnit(s)
	if !ok {
		return rune(s[1]), 2
	}
	if low, ok := codeUnit(s[6:]); ok && utf16.IsSurrogate(r) {
		return utf16.DecodeRune(r, low), 12
	}
	return r, 6
}

func codeUnit(s []byte) (r rune, ok bool) {
	if len(s) < 6 || s[0] != '\\' || s[1] != 'u' {
		return 0, false
	}
	n, err := strconv.ParseUint(string(s[2:6]), 16, 16)
	return rune(n), err == nil
}

// Quote returns text as a JSON string.
func Quote(text []byte) tabledef.Value {
	const digits = "0123456789abcdef"
	v := append(make([]byte, 0, len(text)+2), '"')
	for _, b := range text {
		switch {
		case b == '"' || b == '\\':
			v = append(v, '\\', b)
		case b < ' ':
			v = append(v, '\\', 'u', '0', '0', digits[b>>4], digits[b&15])
		default:
			v = append(v, b)
		}
	}
	return append(v, '"')
}
