package http

import (
	"bytes"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/jsondata"
)

// The server parses JSON in place. It validates a body once and then locates its parts without decoding them. Data
// therefore keeps the exact bytes that the producer wrote, and nothing is allocated for values that go straight to the
// log.

// checkJSON validates a body and returns its JSON value in UTF-8, without surrounding whitespace.
func checkJSON(body []byte) ([]byte, error) {
	text, err := jsondata.Parse(body)
	if err != nil {
		return nil, invalidField("body", "request body %w", err)
	}
	return bytes.TrimSpace(text), nil
}

func isString(v []byte) bool { return v[0] == '"' }

func isNull(v []byte) bool { return v[0] == 'n' }

const hexDigits = "0123456789abcdef"

// appendQuoted appends s as a JSON string. Invalid UTF-8 is replaced with U+FFFD.
func appendQuoted(dst []byte, s string) []byte {
	dst = append(dst, '"')
	start := 0
	for i := 0; i < len(s); {
		c := s[i]
		if c >= ' ' && c < utf8.RuneSelf && c != '"' && c != '\\' {
			i++
			continue
		}
		r, size := rune(c), 1
		if c >= utf8.RuneSelf {
			if r, size = utf8.DecodeRuneInString(s[i:]); r != utf8.RuneError || size > 1 {
				i += size
				continue
			}
		}
		dst = append(dst, s[start:i]...)
		dst = appendEscaped(dst, r)
		i += size
		start = i
	}
	return append(append(dst, s[start:]...), '"')
}

func appendEscaped(dst []byte, r rune) []byte {
	switch r {
	case '"', '\\':
		return append(dst, '\\', byte(r))
	case '\n':
		return append(dst, `\n`...)
	case '\r':
		return append(dst, `\r`...)
	case '\t':
		return append(dst, `\t`...)
	case utf8.RuneError:
		return utf8.AppendRune(dst, r)
	}
	return append(dst, '\\', 'u', '0', '0', hexDigits[r>>4], hexDigits[r&15])
}
