// Package jsonwalk iterates over JSON objects and arrays in place, without decoding them. Values keep their original
// bytes, duplicate names are visible, and nothing is allocated.
//
// The input must be valid JSON without surrounding whitespace, as ensured by json.Valid and bytes.TrimSpace. The
// package does no validation of its own, and may panic on other input.
package jsonwalk

// Members is an iterator over the members of an object.
type Members struct {
	doc []byte
	at  int
}

// Object returns an iterator for v. ok is false if v is not an object.
func Object(v []byte) (w Members, ok bool) {
	if len(v) == 0 || v[0] != '{' {
		return w, false
	}
	return Members{doc: v, at: skipSpace(v, 1)}, true
}

// Next returns the next member. The name is unquoted but not unescaped.
func (w *Members) Next() (name, value []byte, ok bool) {
	if w.doc[w.at] == '}' {
		return nil, nil, false
	}
	end := endOfValue(w.doc, w.at)
	name = w.doc[w.at+1 : end-1]
	from := skipSpace(w.doc, skipSpace(w.doc, end)+1) // skip the colon
	end = endOfValue(w.doc, from)
	value = w.doc[from:end]
	if w.at = skipSpace(w.doc, end); w.doc[w.at] == ',' {
		w.at = skipSpace(w.doc, w.at+1)
	}
	return name, value, true
}

// Elements is an iterator over the elements of an array.
type Elements struct {
	doc []byte
	at  int
}

// List returns an iterator for v. ok is false if v is not an array.
func List(v []byte) (w Elements, ok bool) {
	if len(v) == 0 || v[0] != '[' {
		return w, false
	}
	return Elements{doc: v, at: skipSpace(v, 1)}, true
}

// Next returns the next element.
func (w *Elements) Next() (value []byte, ok bool) {
	if w.doc[w.at] == ']' {
		return nil, false
	}
	end := endOfValue(w.doc, w.at)
	value = w.doc[w.at:end]
	if w.at = skipSpace(w.doc, end); w.doc[w.at] == ',' {
		w.at = skipSpace(w.doc, w.at+1)
	}
	return value, true
}

func skipSpace(doc []byte, i int) int {
	for doc[i] == ' ' || doc[i] == '\t' || doc[i] == '\n' || doc[i] == '\r' {
		i++
	}
	return i
}

// endOfValue returns the index after the value at i, which must be inside an object or array.
func endOfValue(doc []byte, i int) int {
	depth := 0
	for ; ; i++ {
		switch doc[i] {
		case '"':
			i = closingQuote(doc, i)
			if depth == 0 {
				return i + 1
			}
		case '{', '[':
			depth++
		case '}', ']':
			if depth--; depth <= 0 {
				return i + 1 + depth // exclude the enclosing bracket that ends a number or literal
			}
		case ',', ' ', '\t', '\n', '\r':
			if depth == 0 {
				return i
			}
		}
	}
}

func closingQuote(doc []byte, i int) int {
	for i++; doc[i] != '"'; i++ {
		if doc[i] == '\\' {
			i++
		}
	}
	return i
}
