// Package int64mark records which numbers in the JSON form of a Protobuf state are 64-bit integers. ProtoJSON writes
// those as strings, so expressions may use them as numbers or as text.
//
// The marks are white space after the document: a separator, and then a tab for each 64-bit integer and a space for
// each other number, in the order of the text. A marked state is therefore valid JSON with the same value for every
// reader. Marks pass between nodes, but are never stored.
//
// For example, a state with an int64 id and an int32 n is {"id":7,"n":2}, followed by the separator, a tab and a space.
// Without the marks, an expression that was written for ProtoJSON, such as state.id == "7", would not match. A separate
// field cannot replace them, because nodes of release 0.7 expect them during a rolling upgrade.
package int64mark

import (
	"bytes"
	"iter"

	"github.com/gesta-db/gesta/api/jsonscan"
)

// Suffix identifies a 64-bit integer in the input of Mark. It is a valid exponent that ProtoJSON never writes.
const Suffix = "E0"

const (
	separator = "\r\t\r\r" // no JSON encoder ends a document like this
	int64Mark = '\t'
	otherMark = ' '
)

// Mark removes Suffix from the numbers of a valid JSON document, and appends the marks if any number had it.
func Mark(doc []byte) []byte {
	marked := make([]byte, 0, len(doc)+len(separator))
	var marks []byte
	copied := 0
	for start, end := range numbers(doc) {
		if !bytes.HasSuffix(doc[start:end], []byte(Suffix)) {
			marks = append(marks, otherMark)
			continue
		}
		marks = append(marks, int64Mark)
		marked = append(marked, doc[copied:end-len(Suffix)]...)
		copied = end
	}
	if copied == 0 {
		return doc
	}
	marked = append(marked, doc[copied:]...)
	marked = append(marked, separator...)
	return append(marked, marks...)
}

// Of returns the marks of a state, which are empty if it has none.
func Of(state []byte) []byte {
	start := len(state)
	for start > 0 && (state[start-1] == int64Mark || state[start-1] == otherMark) {
		start--
	}
	if !bytes.HasSuffix(state[:start], []byte(separator)) {
		return nil
	}
	return state[start:]
}

// Quote returns a valid JSON document with its 64-bit integers as strings, as in ProtoJSON.
func Quote(doc, marks []byte) []byte {
	quoted := make([]byte, 0, len(doc)+2*len(marks))
	copied := 0
	for start, end := range numbers(doc) {
		if len(marks) == 0 {
			break
		}
		if marks[0] == int64Mark {
			quoted = append(append(quoted, doc[copied:start]...), '"')
			quoted = append(append(quoted, doc[start:end]...), '"')
			copied = end
		}
		marks = marks[1:]
	}
	return append(quoted, doc[copied:]...)
}

// numbers yields the start and the end of each number in a valid JSON document.
func numbers(doc []byte) iter.Seq2[int, int] {
	return func(yield func(start, end int) bool) {
		for at := 0; at < len(doc); at++ {
			switch c := doc[at]; {
			case c == '"':
				at = jsonscan.ClosingQuote(doc, at)
			case c == '-', '0' <= c && c <= '9':
				end := jsonscan.ValueEnd(doc, at)
				if !yield(at, end) {
					return
				}
				at = end
			}
		}
	}
}
