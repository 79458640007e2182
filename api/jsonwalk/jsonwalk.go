// Package jsonwalk iterates over JSON objects and arrays in place, without decoding them. Values keep their original
// bytes, duplicate names are visible, and nothing is allocated.
//
// The input must be valid JSON without surrounding whitespace, as ensured by json.Valid and bytes.TrimSpace. The
// package does no validation of its own, and may panic on other input.
package jsonwalk

import "github.com/gesta-db/gesta/api/jsonscan"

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
	return Members{doc: v, at: jsonscan.SkipSpace(v, 1)}, true
}

// Next returns the next member. The name is unquoted but not unescaped.
func (w *Members) Next() (name, value []byte, ok bool) {
	if w.doc[w.at] == '}' {
		return nil, nil, false
	}
	end := jsonscan.ClosingQuote(w.doc, w.at) + 1
	name = w.doc[w.at+1 : end-1]
	from := jsonscan.SkipSpace(w.doc, jsonscan.SkipSpace(w.doc, end)+1) // skip the colon
	end = jsonscan.ValueEnd(w.doc, from)
	value = w.doc[from:end]
	w.at = jsonscan.SkipSpace(w.doc, end)
	if w.doc[w.at] == ',' {
		w.at = jsonscan.SkipSpace(w.doc, w.at+1)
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
	return Elements{doc: v, at: jsonscan.SkipSpace(v, 1)}, true
}

// Next returns the next element.
func (w *Elements) Next() (value []byte, ok bool) {
	if w.doc[w.at] == ']' {
		return nil, false
	}
	end := max(jsonscan.ValueEnd(w.doc, w.at), w.at+1) // advance even on malformed input
	value = w.doc[w.at:end]
	w.at = jsonscan.SkipSpace(w.doc, end)
	if w.doc[w.at] == ',' {
		w.at = jsonscan.SkipSpace(w.doc, w.at+1)
	}
	return value, true
}
