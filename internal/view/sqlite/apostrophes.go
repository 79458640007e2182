package sqlite

import (
	"iter"
	"slices"
)

// maxWordParts limits the tokens that apostrophes join into one word, as in O'Brien's.
const maxWordParts = 4

// withJoinedWords adds the spellings without apostrophes as synonyms, so that Hawaiʻi is found by "hawaii". The parts remain
// terms, so that l'amour is found by "amour". A change to these rules needs a new TokenizerVersion.
func withJoinedWords(tokens iter.Seq[token]) iter.Seq[token] {
	return func(yield func(token) bool) {
		var parts []token
		for t := range tokens {
			if n := len(parts); n == maxWordParts || (n > 0 && parts[n-1].continuesAt != t.start) {
				if !yieldWord(parts, yield) {
					return
				}
				parts = parts[:0]
			}
			if len(parts) > 0 || t.continuesAt > 0 {
				t.term = slices.Clone(t.term)
				parts = append(parts, t)
			} else if !yield(t) {
				return
			}
		}
		yieldWord(parts, yield)
	}
}

// yieldWord yields each part, followed by the beginnings of the word that include it: "brien", "obrien" and "obriens". A
// phrase can then continue on either side, and highlight marks all parts.
func yieldWord(parts []token, yield func(token) bool) bool {
	for i, part := range parts {
		if !yield(part) {
			return false
		}
		synonym := token{start: part.start, end: part.end, isSynonym: true}
		for last, other := range parts {
			synonym.term = append(synonym.term, other.term...)
			if last >= max(i, 1) && !yield(synonym) {
				return false
			}
		}
	}
	return true
}
