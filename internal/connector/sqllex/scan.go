// Package sqllex splits SQL text into tokens, following the lexical rules of PostgreSQL, MySQL or SQLite. It accepts any
// input, takes linear time, and leaves it to the database to reject invalid statements.
package sqllex

import "strings"

// Dialect holds the lexical rules in which databases differ.
type Dialect struct {
	// Backslash enables escape sequences in all strings. MySQL's NO_BACKSLASH_ESCAPES mode disables them.
	Backslash bool
	// Executable makes the contents of /*! */ and /*M! */ comments part of the statement.
	Executable bool

	postgres, mysql, sqlite bool
}

// The rules of each database with its default settings.
var (
	Postgres = Dialect{postgres: true}
	MySQL    = Dialect{mysql: true, Backslash: true, Executable: true}
	SQLite   = Dialect{sqlite: true}
)

// Scan returns the tokens of sql. It omits comments, except for an unterminated one.
func (d Dialect) Scan(sql string) (tokens Tokens) {
	executing, escapedEnd := false, -1 // the latter is the end of the previous token, if that is an E'' string
	for i := 0; i < len(sql); {
		rest, t, n := sql[i:], Token{}, 0
		switch {
		case rest[0] <= ' ':
			i++
			continue
		case d.Executable && (strings.HasPrefix(rest, "/*!") || strings.HasPrefix(rest, "/*M!")):
			executing, i = true, i+span(rest, strings.IndexByte(rest, '!')+1, isDigit)
			continue
		case executing && strings.HasPrefix(rest, "*/"):
			executing, i = false, i+2
			continue
		case d.postgres && rest[0]|0x20 == 'e' && strings.HasPrefix(rest[1:], "'"):
			t, n = unquote(rest[1:], String, true)
			n, escapedEnd = n+1, i+n+1
		case escapedEnd >= 0 && rest[0] == '\'' && strings.ContainsAny(sql[escapedEnd:i], "\r\n"): // a continuation
			t, n = unquote(rest, String, true)
			escapedEnd = i + n
		default:
			if t, n = d.next(rest); t.Kind != Comment {
				escapedEnd = -1
			}
		}
		if t.Raw, t.Start, t.End = rest[:n], i, i+n; t.Kind != Quoted && t.Kind != String {
			t.Text = t.Raw
		}
		if i += n; t.Kind != Comment || t.Unterminated {
			tokens = append(tokens, t)
		}
	}
	return tokens
}

// next returns the token at the start of s, and its length.
func (d Dialect) next(s string) (Token, int) {
	switch c := s[0]; {
	case strings.HasPrefix(s, "/*"):
		return d.blockComment(s)
	case d.mysql && c == '#', strings.HasPrefix(s, "--") && (!d.mysql || len(s) == 2 || s[2] <= ' '):
		return Token{Kind: Comment}, span(s, 1, func(c byte) bool { return c != '\n' && (c != '\r' || !d.postgres) })
	case c == '\'':
		return unquote(s, String, d.Backslash)
	case c == '"', c == '`' && !d.postgres:
		return unquote(s, Quoted, d.Backslash && d.mysql && c == '"')
	case c == '[' && d.sqlite:
		return delimited(s, Quoted, "[", "]")
	case c == '$' && d.postgres:
		if n := span(s, 1, isDigit); n > 1 {
			return Token{Kind: Parameter}, n
		} else if n = span(s, 1, func(c byte) bool { return c != '$' && isWordByte(c) }); n < len(s) && s[n] == '$' {
			return delimited(s, String, s[:n+1], s[:n+1])
		}
	case c == '?' && d.mysql:
		return Token{Kind: Parameter}, 1
	case c == '?' && d.sqlite:
		return Token{Kind: Parameter}, span(s, 1, isDigit)
	case (c == '@' && !d.postgres || (c == ':' || c == '$') && d.sqlite) && len(s) > 1 && isWordByte(s[1]):
		return Token{Kind: Parameter}, span(s, 1, isWordByte)
	case isDigit(c) && d.postgres: // a dollar quote can directly follow a number
		return Token{Kind: Word}, span(s, 1, func(c byte) bool { return c != '$' && isWordByte(c) })
	case isWordByte(c):
		return Token{Kind: Word}, span(s, 1, isWordByte)
	}
	return Token{Kind: Symbol}, 1
}

// blockComment scans a comment. Only PostgreSQL's comments nest.
func (d Dialect) blockComment(s string) (Token, int) {
	for n, depth := 2, 1; n+1 < len(s); n++ {
		if s[n:n+2] == "*/" {
			if n, depth = n+1, depth-1; depth == 0 {
				return Token{Kind: Comment}, n + 1
			}
		} else if d.postgres && s[n:n+2] == "/*" {
			n, depth = n+1, depth+1
		}
	}
	return Token{Kind: Comment, Unterminated: true}, len(s)
}

// delimited scans text that has no escape sequences.
func delimited(s string, kind Kind, open, end string) (Token, int) {
	text, rest, found := strings.Cut(s[len(open):], end)
	return Token{Kind: kind, Text: text, Unterminated: !found}, len(s) - len(rest)
}

// unquote scans text in which the quote s[0] is escaped by doubling it, and optionally by a backslash.
func unquote(s string, kind Kind, backslash bool) (Token, int) {
	var text []byte
	for n := 1; n < len(s); n++ {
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
				return Token{Kind: kind, Text: string(text)}, n
			}
		}
		text = append(text, c)
	}
	return Token{Kind: kind, Text: string(text), Unterminated: true}, len(s)
}

// span returns the offset of the first byte from offset n on that does not match.
func span(s string, n int, matches func(byte) bool) int {
	for n < len(s) && matches(s[n]) {
		n++
	}
	return n
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func isWordByte(c byte) bool {
	return c >= 0x80 || c == '_' || c == '$' || isDigit(c) || 'a' <= c|0x20 && c|0x20 <= 'z'
}
