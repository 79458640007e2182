package postgres

import "bytes"

// maxDepth is PostgreSQL's limit on the dimensions of an array.
const maxDepth = 6

// arrayReader parses the text form of an array, such as {1,NULL,"a \"b\""} or {{1,2},{3,4}}. It rejects an array with
// explicit bounds, such as [3:5]={1,2,3}, because JSON could not distinguish it from {1,2,3}.
type arrayReader struct {
	codec
	text  []byte
	at    int
	value []byte // the current element, unquoted and unescaped
}

// append appends the array as a JSON list. ok is false if the text cannot be parsed completely.
func (r *arrayReader) append(to []byte) (out []byte, ok bool) {
	out, ok = r.braces(to, 1)
	return out, ok && r.at == len(r.text)
}

// braces parses one brace-enclosed dimension at the given nesting depth and appends it as a JSON list.
func (r *arrayReader) braces(to []byte, depth int) (out []byte, ok bool) {
	if depth > maxDepth || !r.take('{') {
		return to, false
	}
	to = append(to, '[')
	if r.take('}') {
		return append(to, ']'), true
	}
	for {
		if r.at < len(r.text) && r.text[r.at] == '{' {
			to, ok = r.braces(to, depth+1)
		} else {
			to, ok = r.item(to)
		}
		switch {
		case !ok:
			return to, false
		case r.take('}'):
			return append(to, ']'), true
		case !r.take(r.delimiter):
			return to, false
		}
		to = append(to, ',')
	}
}

// take consumes the next byte if it is c, and reports whether it did.
func (r *arrayReader) take(c byte) bool {
	if r.at == len(r.text) || r.text[r.at] != c {
		return false
	}
	r.at++
	return true
}

// item parses one quoted or unquoted element and appends it as JSON.
func (r *arrayReader) item(to []byte) (out []byte, ok bool) {
	if r.take('"') {
		if !r.quoted() {
			return to, false
		}
		return appendAs(to, r.element, r.value), true
	}
	rest := r.text[r.at:]
	end := bytes.IndexAny(rest, string([]byte{r.delimiter, '}'}))
	if end <= 0 || bytes.ContainsAny(rest[:end], `{"\`) {
		return to, false
	}
	r.at += end
	if string(rest[:end]) == "NULL" {
		return append(to, "null"...), true
	}
	return appendAs(to, r.element, rest[:end]), true
}

// quoted reads an element up to its closing quote.
func (r *arrayReader) quoted() bool {
	r.value = r.value[:0]
	for ; r.at < len(r.text); r.at++ {
		switch c := r.text[r.at]; c {
		case '"':
			r.at++
			return true
		case '\\':
			if r.at++; r.at == len(r.text) {
				return false
			}
			r.value = append(r.value, r.text[r.at])
		default:
			r.value = append(r.value, c)
		}
	}
	return false
}
