// Package jsonscan finds the boundaries of values in JSON text, without decoding or allocating.
//
// ValueEnd and ClosingQuote follow only quotes, backslashes and brackets. CheckValue and CheckString also validate the
// syntax, and find the same boundaries in valid JSON. All functions take linear time and are safe on malformed input.
// None of them validates UTF-8.
package jsonscan

import "bytes"

// The classes of the bytes outside strings.
const (
	classOther = iota
	classQuote
	classOpen
	classClose
	classSeparator
	classSpace
)

var classes = [256]uint8{
	'"': classQuote,
	'{': classOpen, '[': classOpen,
	'}': classClose, ']': classClose,
	',': classSeparator, ':': classSeparator,
	' ': classSpace, '\t': classSpace, '\n': classSpace, '\r': classSpace,
}

// SkipSpace returns the index of the first byte from i on that is not whitespace, or len(b) if there is none.
func SkipSpace(b []byte, i int) int {
	for i < len(b) && classes[b[i]] == classSpace {
		i++
	}
	return i
}

// ValueEnd returns the index after the value that starts at i. That is the first comma, colon, whitespace or closing
// bracket outside the value's own strings and brackets, or len(b) if there is none.
func ValueEnd(b []byte, i int) int {
	for depth := 0; i < len(b); i++ {
		switch class := classes[b[i]]; {
		case class == classOther:
		case class == classQuote:
			var found bool
			i, found = nearQuote(b, i) // unlike ClosingQuote, this is inlined
			if !found {
				i = farQuote(b, i)
			}
		case class == classOpen:
			depth++
		case depth == 0:
			return i
		case class == classClose:
			depth--
		}
	}
	return len(b)
}

// ClosingQuote returns the index of the quote that closes the string whose opening quote is at i, or len(b) if there
// is none.
func ClosingQuote(b []byte, i int) int {
	i, found := nearQuote(b, i)
	if found {
		return i
	}
	return farQuote(b, i)
}

// shortRun is the number of bytes up to which a loop is faster than a call of bytes.IndexByte.
const shortRun = 16

// nearQuote looks for the quote that closes the string at i. It gives up after a run without escapes, and returns the
// index that it has reached.
func nearQuote(b []byte, i int) (at int, found bool) {
	limit := min(i+shortRun, len(b))
	for i++; i < limit; i++ {
		switch b[i] {
		case '"':
			return i, true
		case '\\':
			i++
			limit = min(i+shortRun, len(b))
		}
	}
	return i, false
}

// farQuote returns the index of the first unescaped quote from i on, or len(b) if there is none.
func farQuote(b []byte, i int) int {
	for ; i < len(b); i++ {
		n := bytes.IndexByte(b[i:], '"')
		if n < 0 {
			break
		}
		i += n
		if !escaped(b, i) {
			return i
		}
	}
	return len(b)
}

// escaped reports whether an odd number of backslashes precedes index i.
func escaped(b []byte, i int) bool {
	odd := false
	for ; i > 0 && b[i-1] == '\\'; i-- {
		odd = !odd
	}
	return odd
}
