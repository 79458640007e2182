package jsonscan

import (
	"encoding/binary"
	"math/bits"
	"strings"
)

// CheckValue returns the index after the value that starts at i, or -1 if that value is not valid JSON.
func CheckValue(b []byte, i int) int { return skipValue(b, i, 0) }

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
		end, _ := CheckString(b, i)
		return end
	case c == '{':
		return skipMembers(b, i+1, depth+1, '}')
	case c == '[':
		return skipMembers(b, i+1, depth+1, ']')
	case c == '-' || (c >= '0' && c <= '9'):
		return skipNumber(b, i)
	}
	for _, word := range []string{"true", "false", "null"} {
		if strings.HasPrefix(string(b[i:min(len(b), i+len(word))]), word) {
			return i + len(word)
		}
	}
	return -1
}

// skipMembers skips the contents of an object or array, including the closing bracket.
func skipMembers(b []byte, i, depth int, end byte) int {
	i = SkipSpace(b, i)
	if depth > maxDepth || i == len(b) {
		return -1
	}
	if b[i] == end {
		return i + 1
	}
	for {
		if end == '}' {
			i = skipName(b, i)
			if i < 0 {
				return -1
			}
		}
		i = skipValue(b, SkipSpace(b, i), depth)
		if i < 0 {
			return -1
		}
		i = SkipSpace(b, i)
		if i == len(b) || (b[i] != ',' && b[i] != end) {
			return -1
		}
		if b[i] == end {
			return i + 1
		}
		i = SkipSpace(b, i+1)
	}
}

// skipName skips a member name and the following colon.
func skipName(b []byte, i int) int {
	if i == len(b) || b[i] != '"' {
		return -1
	}
	i, _ = CheckString(b, i)
	if i < 0 {
		return -1
	}
	i = SkipSpace(b, i)
	if i == len(b) || b[i] != ':' {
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

// CheckString returns the index after the string whose opening quote is at i, or -1 if that string is not valid JSON.
// plain reports whether it consists of ASCII without escapes.
func CheckString(b []byte, i int) (end int, plain bool) {
	var seen uint64 // has the high bit of a byte set once the string is not plain
	for i++; i < len(b); {
		if i+8 <= len(b) {
			w := binary.LittleEndian.Uint64(b[i : i+8])
			quote, backslash := w^quotes, w^backslashes
			special := (((w - spaces) &^ w) | ((quote - ones) &^ quote) | ((backslash - ones) &^ backslash)) & highs
			if special == 0 {
				seen |= w
				i += 8
				continue
			}
			seen |= w & (special ^ (special - 1)) // up to the first special byte
			i += bits.TrailingZeros64(special) / 8
		}
		switch c := b[i]; {
		case c == '"':
			return i + 1, seen&highs == 0
		case c < ' ':
			return -1, false
		case c != '\\':
			seen |= uint64(c)
			i++
		default:
			seen = highs
			i = skipEscape(b, i+1)
			if i < 0 {
				return -1, false
			}
		}
	}
	return -1, false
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
	i = skipDigits(b, i)
	if i < 0 || (b[whole] == '0' && i > whole+1) {
		return -1
	}
	if i < len(b) && b[i] == '.' {
		i = skipDigits(b, i+1)
		if i < 0 {
			return -1
		}
	}
	if i < len(b) && b[i]|0x20 == 'e' {
		i++
		if i < len(b) && (b[i] == '+' || b[i] == '-') {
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
