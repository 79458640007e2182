package schema

import (
	"bytes"
	"encoding/json"

	"github.com/gesta-db/gesta/api/jsonscan"
)

// maxDigits limits the number of digits of a number and the magnitude of its exponent. Larger numbers take too long to
// compare.
const maxDigits = 400

// longNumber returns the index of the first number in a JSON document that exceeds maxDigits, or -1 if there is none.
func longNumber(doc []byte) int {
	for i := 0; i < len(doc); {
		switch c := doc[i]; {
		case c == '"':
			i = jsonscan.ClosingQuote(doc, i) + 1
		case c == '-' || '0' <= c && c <= '9':
			end, long := skipNumber(doc, i)
			if long {
				return i
			}
			i = end
		default:
			i++
		}
	}
	return -1
}

// skipNumber returns the index after the number that starts at i, and whether the number is too long.
func skipNumber(doc []byte, i int) (end int, long bool) {
	digits, exponent, inExponent := 0, 0, false
	for ; i < len(doc); i++ {
		switch c := doc[i]; {
		case '0' <= c && c <= '9' && inExponent:
			exponent = min(exponent*10+int(c-'0'), maxDigits+1)
		case '0' <= c && c <= '9':
			digits++
		case c == 'e' || c == 'E':
			inExponent = true
		case c == '.' || c == '+' || c == '-':
		default:
			return i, digits > maxDigits || exponent > maxDigits
		}
	}
	return i, digits > maxDigits || exponent > maxDigits
}

// frame is an object or list that encloses the current position.
type frame struct {
	list  bool
	index int
	name  string
	named bool // the member's name has been read, and its value is next
}

// pathAfter returns the path of the value that follows the given prefix of a document.
func pathAfter(prefix []byte) string {
	d := json.NewDecoder(bytes.NewReader(prefix))
	d.UseNumber()
	var in []frame
	for {
		token, err := d.Token()
		if err != nil {
			return pathOf(in)
		}
		switch token {
		case json.Delim('{'), json.Delim('['):
			in = append(in, frame{list: token == json.Delim('[')})
			continue
		case json.Delim('}'), json.Delim(']'):
			in = in[:len(in)-1]
		}
		if len(in) == 0 {
			continue
		}
		switch f := &in[len(in)-1]; {
		case f.list:
			f.index++
		case f.named:
			f.named = false
		default:
			f.name, _ = token.(string)
			f.named = true
		}
	}
}

// pathOf formats the path of the current position, given its enclosing objects and lists.
func pathOf(in []frame) string {
	path := root
	for _, f := range in {
		if f.list {
			path = itemPath(path, f.index)
		} else {
			path = memberPath(path, f.name)
		}
	}
	return path
}
