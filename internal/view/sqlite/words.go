package sqlite

import (
	"encoding/json"
	"iter"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
	"golang.org/x/text/unicode/rangetable"
)

// TokenizerVersion identifies the terms that Tokenizer produces. FTS5 deletes a row by tokenizing it again, so an index
// is valid for one version only. Raise the number with any change to the rules in this file.
const TokenizerVersion = "2/" + unicode.Version + "/" + norm.Version

// maxTermBytes is the length at which a term is truncated.
const maxTermBytes = 2048

// class is the role of a character in a text.
type class int

const (
	separator class = iota
	letter
	// unspaced is a letter of a script that has no spaces between words. Each is a term, so that a word is a phrase,
	// which is found anywhere in a sentence without a dictionary.
	unspaced
	// mark is part of the spelling of the preceding letter, such as a vowel sign.
	mark
	// accent is ignored.
	accent
)

var (
	unspacedScripts = []*unicode.RangeTable{
		unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Bopomofo, unicode.Yi,
		unicode.Thai, unicode.Lao, unicode.Khmer, unicode.Myanmar,
	}
	// optionalMarks has the marks that people omit when they type. Inherited has those that several scripts share.
	optionalMarks = []*unicode.RangeTable{
		unicode.Inherited, unicode.Cyrillic, unicode.Hebrew, unicode.Arabic, unicode.Syriac, unicode.Variation_Selector,
	}
	// plainLetters has the usual substitutes for the lowercase letters that Unicode does not decompose.
	plainLetters = map[rune]string{
		'ß': "ss", 'æ': "ae", 'œ': "oe", 'þ': "th", 'ð': "d", 'đ': "d", 'ħ': "h", 'ł': "l", 'ø': "o", 'ŧ': "t",
		'ŋ': "n", 'ĸ': "q", 'ə': "e", 'ǝ': "e", 'ɛ': "e", 'ɔ': "o", 'ƀ': "b", 'ɓ': "b", 'ƈ': "c", 'ɖ': "d",
		'ɗ': "d", 'ƒ': "f", 'ǥ': "g", 'ɠ': "g", 'ɨ': "i", 'ƙ': "k", 'ƚ': "l", 'ɲ': "n", 'ʉ': "u", 'ʋ': "v",
		'ƴ': "y", 'ƶ': "z", 'ґ': "г",
		'\u0671': "\u0627", // alef wasla
		'\u0629': "\u0647", // teh marbuta
		'\u0649': "\u064a", // alef maksura
		'\u06cc': "\u064a", // Persian yeh
		'\u06a9': "\u0643", // Persian kaf
	}
)

// nuktaClass is the combining class of the dot that Indic scripts add to the letters of loanwords.
const nuktaClass = 7

var unicode61 = rangetable.Assigned("6.1.0")

// isIndexedSymbol reports whether MATCH finds a symbol. Earlier releases used SQLite's tokenizer, which indexes every
// character that Unicode 6.1 lacks.
func isIndexedSymbol(r rune) bool { return unicode.IsSymbol(r) && !unicode.Is(unicode61, r) }

func classify(r rune) class {
	switch r {
	case '\u00ad', '\u200d', '\u2060', '\u0640': // soft hyphen, joiners, tatweel
		return accent
	case '\u3099', '\u309a': // the voicing marks of kana
		return mark
	case 'ー', '〆':
		return unspaced
	case '\u02bb', '\u02bc': // letters that are typed as an apostrophe
		return separator
	}
	switch {
	case unicode.IsLetter(r), unicode.IsNumber(r), unicode.Is(unicode.Co, r):
		if r >= 'ก' && !unicode.IsDigit(r) && unicode.In(r, unspacedScripts...) { // Thai is the first of them
			return unspaced
		}
		return letter
	case isIndexedSymbol(r):
		return unspaced
	case !unicode.IsMark(r):
		return separator
	case unicode.In(r, optionalMarks...), norm.NFD.PropertiesString(string(r)).CCC() == nuktaClass:
		return accent
	}
	return mark
}

// isApostrophe reports whether a separator may be part of a word, like the ʻokina in Hawaiʻi.
func isApostrophe(r rune) bool { return strings.ContainsRune("'`´‘’\u02bb\u02bc\uff07", r) }

// token is a normalized term, and the bytes of the text that it stands for.
type token struct {
	term       []byte
	start, end int
	// continuesAt is the end of the apostrophe that follows the token, or 0.
	continuesAt int
	// isSynonym means that the token has the position of the previous one.
	isSynonym bool
}

// gapTerm stands for the separators between two unspaced letters, which would otherwise be found as one word.
const gapTerm = " "

// tokens returns the tokens of a text, whose JSON escapes it decodes if escaped is set. Each term is valid until the next.
func tokens(text string, escaped bool) iter.Seq[token] {
	return func(yield func(token) bool) {
		s := splitter{yield: yield}
		var decomposed []byte
		for start := 0; start < len(text) && !s.stopped; {
			r, size := utf8.DecodeRuneInString(text[start:])
			if r == '\\' && escaped {
				r, size = decodeEscape(text[start:])
			}
			end := start + size
			if kind := classify(r); r < utf8.RuneSelf || kind == separator { // ™ must not become part of a word
				s.add(r, kind, start, end)
			} else {
				decomposed = norm.NFKD.AppendString(decomposed[:0], string(r))
				for _, part := range string(decomposed) {
					s.add(part, classify(part), start, end)
				}
			}
			start = end
		}
		s.flush()
	}
}

// splitter collects characters into tokens.
type splitter struct {
	yield   func(token) bool
	stopped bool
	token
	kind class // of the token's first character, or separator between tokens
	// afterUnspaced means that the latest token is an unspaced letter.
	afterUnspaced bool
}

func (s *splitter) add(r rune, kind class, start, end int) {
	continues := kind == mark || kind == accent || (kind == letter && s.kind == letter)
	if !continues {
		if s.kind == letter && isApostrophe(r) {
			s.continuesAt = end
		}
		s.flush()
		if kind != separator {
			s.addGap(kind == unspaced && !isIndexedSymbol(r), start)
		}
		s.kind = kind
		s.start = max(start, s.end) // one character can decompose into several tokens, which must not overlap
	}
	if s.kind == separator {
		return
	}
	s.end = end
	if kind != accent && len(s.term) < maxTermBytes {
		s.term = appendFolded(s.term, r)
	}
}

// addGap is called before each token, which begins at start.
func (s *splitter) addGap(isUnspaced bool, start int) {
	if isUnspaced && s.afterUnspaced && s.kind == separator {
		s.term = append(s.term, gapTerm...)
		s.start = s.end
		s.end = max(start, s.end)
		s.flush()
	}
	s.afterUnspaced = isUnspaced
}

func (s *splitter) flush() {
	if len(s.term) > 0 && !s.stopped {
		t := s.token
		t.term = norm.NFC.Bytes(t.term)
		s.stopped = !s.yield(t)
	}
	s.term = s.term[:0]
	s.continuesAt = 0
}

func appendFolded(term []byte, r rune) []byte {
	r = unicode.ToLower(unicode.ToUpper(r)) // σ and ς have the same capital, and so do i and ı
	if r < utf8.RuneSelf {
		return append(term, byte(r))
	}
	if unicode.IsDigit(r) {
		zero := r // Unicode has digits only in runs from 0 to 9
		for unicode.IsDigit(zero - 1) {
			zero--
		}
		return append(term, '0'+byte((r-zero)%10))
	}
	if plain, ok := plainLetters[r]; ok {
		return append(term, plain...)
	}
	return utf8.AppendRune(term, r)
}

// hasJSONEscapes reports whether a text is JSON with escapes in its strings.
func hasJSONEscapes(text []byte) bool { return slices.Contains(text, '\\') && json.Valid(text) }

// decodeEscape decodes the valid JSON escape at the start of a text. The short ones all stand for separators.
func decodeEscape(text string) (r rune, size int) {
	const unitBytes = len(`\u0000`)
	unit := func(escape string) rune {
		n, _ := strconv.ParseUint(escape[2:unitBytes], 16, 16)
		return rune(n)
	}
	if text[1] != 'u' {
		return ' ', 2
	}
	r = unit(text)
	if rest := text[unitBytes:]; utf16.IsSurrogate(r) && strings.HasPrefix(rest, `\u`) {
		if pair := utf16.DecodeRune(r, unit(rest)); pair != utf8.RuneError {
			return pair, 2 * unitBytes
		}
	}
	return r, unitBytes
}

// splitWords returns the parts of a text between its separators and symbols, unchanged.
func splitWords(text string) (words []string) {
	start, end := 0, -1
	for t := range tokens(text, false) {
		if r, _ := utf8.DecodeRuneInString(text[t.start:]); isIndexedSymbol(r) || string(t.term) == gapTerm {
			continue
		}
		if t.start != end {
			start = t.start
			words = append(words, "")
		}
		end = t.end
		words[len(words)-1] = text[start:end]
	}
	return words
}
