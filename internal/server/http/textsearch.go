package http

import (
	"bytes"
	"maps"
	"slices"
	"unicode"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsonwalk"
)

const (
	// maxTextBytes limits the text to search for. It fits any key of the default size.
	maxTextBytes = 1024
	// excerptRunes is the number of characters that a match includes on each side.
	excerptRunes = 60
)

// textMatch is an occurrence of the searched text, as it is stored and with its surroundings.
type textMatch struct {
	Field  string `json:"field"`
	Before string `json:"before"`
	Text   string `json:"text"`
	After  string `json:"after"`
}

// textFinder finds a literal text regardless of case. It is not safe for concurrent use.
type textFinder struct {
	text   []byte // case-folded
	folded []byte // reused for each value
	// opaque counts the binary payloads without a match. They may contain the text in an unknown encoding.
	opaque uint64
}

// parseText returns a finder for the text parameter.
func parseText(q query) (*textFinder, error) {
	text := q.text("text")
	if text == "" || len(text) > maxTextBytes {
		return nil, invalidField("text", "text must have 1 to %d bytes, got %d", maxTextBytes, len(text))
	}
	return &textFinder{text: appendFolded(nil, []byte(text))}, nil
}

// appendFolded appends s in lower case. It preserves the number of characters, and an invalid byte counts as one.
func appendFolded(dst, s []byte) []byte {
	for _, r := range string(s) {
		switch {
		case 'A' <= r && r <= 'Z':
			dst = append(dst, byte(r-'A'+'a'))
		case r < utf8.RuneSelf:
			dst = append(dst, byte(r))
		default: // some letters, such as sigma, have several lower-case forms
			dst = utf8.AppendRune(dst, unicode.ToLower(unicode.ToUpper(r)))
		}
	}
	return dst
}

// cutRunes splits s after n characters, or at its end if it has fewer.
func cutRunes(s []byte, n int) (head, rest []byte) {
	for rest = s; n > 0 && len(rest) > 0; n-- {
		_, size := utf8.DecodeRune(rest)
		rest = rest[size:]
	}
	return s[:len(s)-len(rest)], rest
}

// in returns the first occurrence in a field's value, or nil if there is none.
func (f *textFinder) in(field string, value []byte) *textMatch {
	f.folded = appendFolded(f.folded[:0], value)
	at := bytes.Index(f.folded, f.text)
	if at < 0 {
		return nil
	}
	preceding := utf8.RuneCount(f.folded[:at])
	_, rest := cutRunes(value, preceding-excerptRunes)
	before, rest := cutRunes(rest, min(preceding, excerptRunes))
	text, rest := cutRunes(rest, utf8.RuneCount(f.text))
	after, _ := cutRunes(rest, excerptRunes)
	return &textMatch{Field: field, Before: string(before), Text: string(text), After: string(after)}
}

// inPayload searches the valid JSON document doc with its escapes resolved, and then the bytes of data. Either may be nil.
func (f *textFinder) inPayload(field string, doc, data []byte) *textMatch {
	if m := f.in(field, jsonwalk.UnquoteName(doc)); m != nil {
		return m
	}
	m := f.in(field, data)
	if m == nil && doc == nil && !isText(data) {
		f.opaque++
	}
	return m
}

// inEnvelope searches an event's key and the attributes that its producer has set.
func (f *textFinder) inEnvelope(key []byte, e *eventwire.Event) *textMatch {
	if m := f.in("key", key); m != nil {
		return m
	}
	fields := append(make([][2]string, 0, 8), [2]string{"id", e.ID}, [2]string{"type", e.Type}, [2]string{"source", e.Source})
	for _, tag := range e.Tags {
		fields = append(fields, [2]string{"tags", tag})
	}
	for _, name := range slices.Sorted(maps.Keys(e.Metadata)) {
		fields = append(fields, [2]string{"metadata." + name, e.Metadata[name]})
	}
	for _, field := range fields {
		if m := f.in(field[0], []byte(field[1])); m != nil {
			return m
		}
	}
	return nil
}
