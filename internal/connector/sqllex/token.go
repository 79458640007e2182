package sqllex

import (
	"slices"
	"strings"
)

// Kind is the lexical class of a token.
type Kind uint8

// The kinds of tokens.
const (
	Symbol    Kind = iota // a single character
	Word                  // a keyword, digits or an unquoted name
	Quoted                // a name in quotes or brackets; MySQL reads double quotes as a string by default
	String                // in single quotes or dollar quotes
	Parameter             // a placeholder or a variable
	Comment
)

// Token is a lexical element of a statement.
type Token struct {
	Kind Kind
	// Raw is the token as written, and Text is without quotes and escape sequences. PostgreSQL's numeric escapes are
	// not decoded.
	Raw, Text string
	// Start and End are the token's byte offsets.
	Start, End int
	// Unterminated is set if the input ends within the token.
	Unterminated bool
}

// Tokens is a sequence of tokens.
type Tokens []Token

// At returns the i-th token, or an empty symbol if there is none.
func (ts Tokens) At(i int) Token {
	if i < 0 || i >= len(ts) {
		return Token{}
	}
	return ts[i]
}

// Is reports whether t is one of the given keywords or symbols.
func (t Token) Is(words ...string) bool {
	return t.Kind <= Word && slices.ContainsFunc(words, func(w string) bool { return strings.EqualFold(w, t.Text) })
}

// IsName reports whether t can be a name.
func (t Token) IsName() bool { return t.Kind == Word || t.Kind == Quoted }

// Find returns the index of the first of the given keywords or symbols that is not within parentheses, or len(ts).
func (ts Tokens) Find(words ...string) int {
	depth := 0
	for i, t := range ts {
		switch {
		case depth == 0 && t.Is(words...):
			return i
		case t.Is("("):
			depth++
		case t.Is(")"):
			depth--
		}
	}
	return len(ts)
}

// Split splits ts at each separator that is not within parentheses.
func (ts Tokens) Split(separator string) (parts []Tokens) {
	for {
		i := ts.Find(separator)
		if parts = append(parts, ts[:i]); i == len(ts) {
			return parts
		}
		ts = ts[i+1:]
	}
}

// Group returns the tokens within the first parentheses, and those from the closing parenthesis on.
func (ts Tokens) Group() (inside, rest Tokens) {
	ts = ts[min(ts.Find("(")+1, len(ts)):]
	end := ts.Find(")")
	return ts[:end], ts[end:]
}
