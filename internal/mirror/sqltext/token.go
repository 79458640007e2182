package sqltext

import (
	"slices"
	"strings"
)

// Kind is the lexical class of a token.
type Kind uint8

// The kinds of tokens.
const (
	Symbol Kind = iota // a single character
	Word               // a keyword, a number or an unquoted name
	Quoted             // a name in backticks, brackets or double quotes
	String
)

// Token is a lexical element of a statement.
type Token struct {
	Kind Kind
	// Text has no quotes or escape sequences.
	Text string
	// Start and End are the token's byte offsets.
	Start, End int
}

// Tokens is a sequence of tokens.
type Tokens []Token

// Syntax holds the lexical rules in which databases differ.
type Syntax struct {
	// MySQL enables # comments, and disables names in brackets. Backslash enables escape sequences in strings.
	MySQL, Backslash bool
}

// Scan splits text that a database has accepted into tokens, and drops its comments.
func (x Syntax) Scan(sql string) (tokens Tokens) {
	for i := 0; i < len(sql); {
		c, rest := sql[i], sql[i:]
		t := Token{Start: i, End: i + 1, Text: rest[:1]}
		switch {
		case c <= ' ':
			i++
			continue
		case strings.HasPrefix(rest, "/*"):
			i += 2 + offsetAfter(rest[2:], "*/")
			continue
		case x.MySQL && c == '#', strings.HasPrefix(rest, "--") && (!x.MySQL || len(rest) == 2 || rest[2] <= ' '):
			i += offsetAfter(rest, "\n")
			continue
		case c == '[' && !x.MySQL:
			t.Kind, t.End = Quoted, i+offsetAfter(rest, "]")
			t.Text = strings.TrimSuffix(sql[i+1:t.End], "]")
		case c == '\'' || c == '"' || c == '`':
			text, n := unquote(rest, x.Backslash && c != '`')
			if t.Kind, t.Text, t.End = Quoted, text, i+n; c == '\'' {
				t.Kind = String
			}
		case isWordByte(c):
			for t.End < len(sql) && isWordByte(sql[t.End]) {
				t.End++
			}
			t.Kind, t.Text = Word, sql[i:t.End]
		}
		tokens, i = append(tokens, t), t.End
	}
	return tokens
}

// offsetAfter returns the offset after the first occurrence of end, or the length of s.
func offsetAfter(s, end string) int {
	if i := strings.Index(s, end); i >= 0 {
		return i + len(end)
	}
	return len(s)
}

func isWordByte(c byte) bool {
	return c >= 0x80 || c == '_' || c == '$' || c == '@' || '0' <= c && c <= '9' || 'a' <= c|0x20 && c|0x20 <= 'z'
}

// unquote decodes the quoted text at the start of s, and returns its length.
func unquote(s string, backslash bool) (text string, n int) {
	var out []byte
	for n = 1; n < len(s); n++ {
		c := s[n]
		switch {
		case c == '\\' && backslash && n+1 < len(s):
			n++
			c = s[n]
			if i := strings.IndexByte("0bnrtZ", c); i >= 0 {
				c = "\x00\b\n\r\t\x1a"[i]
			}
		case c == s[0]:
			if n++; n == len(s) || s[n] != c {
				return string(out), n
			}
		}
		out = append(out, c)
	}
	return string(out), n
}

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
