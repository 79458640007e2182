package jsondata

import (
	"encoding/binary"
	"math/bits"
	"strings"
	"unicode/utf8"
)

// Valid reports whether b is a single JSON document in UTF-8, without a byte order mark. It is equivalent to json.Valid
// and utf8.Valid, but several times faster.
func Valid(b []byte) bool {
	i := skipSpace(b, 0)
	if i == len(b) || b[i] > '{' {
		return false
	}
	i = skipValue(b, i, 0)
	return i > 0 && skipSpace(b, i) == len(b) && utf8.Valid(b)
}

// Each skip function takes the index at which an element starts and returns the index after it, or -1 if the input is
// not valid JSON.

// maxDepth is the nesting limit for arrays and objects, the same as in encoding/json.
const maxDepth = 10_000

func skipValue(b []byte, i, depth int) int {
	if i >= len(b) {
		return -1
	}
	switch c := b[i]; {
	case c == '"':
		return skipString(b, i+1)
	case c == '{':
		return skipMembers(b, i+1, depth+1, '}')
	case c == '[':
		return skipMembers(b, i+1, depth+1, ']')
	case c == '-' || c >= '0' && c <= '9':
		return skipNumber(b, i)
	}
	for _, word := range []string{"true", "false", "null"} {
		if strings.HasPrefix(string(b[i:min(len(b), i+len(word))]), word) {
			return i + len(word)
		}
	}
	return -1
}

func skipSpace(b []byte, i int) int {
	for i < len(b) && (b[i] == ' ' || b[i] == '\n' || b[i] == '\t' || b[i] == '\r') {
		i++
	}
	return i
}

// skipMembers skips the contents of an object or array, including the closing bracket.
func skipMembers(b []byte, i, depth int, end byte) int {
	if i = skipSpace(b, i); depth > maxDepth || i == len(b) {
		return -1
	}
	if b[i] == end {
		return i + 1
	}
	for {
		if end == '}' {
			if i = skipName(b, i); i < 0 {
				return -1
			}
		}
		if i = skipValue(b, skipSpace(b, i), depth); i < 0 {
			return -1
		}
		if i = skipSpace(b, i); i == len(b) || b[i] != ',' && b[i] != end {
			return -1
		}
		if b[i] == end {
			return i + 1
		}
		i = skipSpace(b, i+1)
	}
}

// skipName skips a member name and the following colon.
func skipName(b []byte, i int) int {
	if i == len(b) || b[i] != '"' {
		return -1
	}
	if i = skipString(b, i+1); i < 0 {
		return -1
	}
	if i = skipSpace(b, i); i == len(b) || b[i] != ':' {
		return -1
	}
	return i + 1
}

// Each of these words repeats one byte eight times.
const (
	ones        = 0x0101010101010101
	highs       = 0x80 * ones
	quotes      = '"' * ones
	backslashes = '\\' * ones
	spaces      = ' ' * ones
)

// skipString skips a string, starting after its opening quote. It scans eight bytes at a time while none needs special
// handling.
func skipString(b []byte, i int) int {
	for i < len(b) {
		if i+8 <= len(b) {
			w := binary.LittleEndian.Uint64(b[i:])
			quote, backslash := w^quotes, w^backslashes
			special := ((w - spaces) &^ w) | ((quote - ones) &^ quote) | ((backslash - ones) &^ backslash)
			if special &= highs; special == 0 {
				i += 8
				continue
			}
			i += bits.TrailingZeros64(special) / 8
		}
		switch c := b[i]; {
		case c == '"':
			return i + 1
		case c < ' ':
			return -1
		case c != '\\':
			i++
		default:
			if i = skipEscape(b, i+1); i < 0 {
				return -1
			}
		}
	}
	return -1
}

func skipEscape(b []byte, i int) int {
	if i < len(b) && strings.IndexByte(`"\/bfnrt`, b[i]) >= 0 {
		return i + 1
	}
	if i+5 > len(b) || b[i] != 'u' {
		return -1
	}
	for _, c := range b[i+1 : i+5] {
		if low := c | 0x20; (c < '0' || c > '9') && (low < 'a' || low > 'f') {
			return -1
		}
	}
	return i + 5
}

func skipNumber(b []byte, i int) int {
	if b[i] == '-' {
		i++
	}
	whole := i
	if i = skipDigits(b, i); i < 0 || b[whole] == '0' && i > whole+1 {
		return -1
	}
	if i < len(b) && b[i] == '.' {
		if i = skipDigits(b, i+1); i < 0 {
			return -1
		}
	}
	if i < len(b) && b[i]|0x20 == 'e' {
		if i++; i < len(b) && (b[i] == '+' || b[i] == '-') {
			i++
		}
		return skipDigits(b, i)
	}
	return i
}

func skipDigits(b []byte, i int) int {
	first := i
	for i < len(b) && b[i] >= '0' && b[i] <= '9' {
		i++
	}
	if i == first {
		return -1
	}
	return i
}
