package mysql

import "strings"

// tokenize splits a statement into identifiers, keywords, numbers and punctuation. A quoted identifier keeps a leading
// backquote, and a string becomes a single quote. Comments are dropped, except for the contents of executable ones.
func tokenize(text string) (all []string) {
	for i := 0; i < len(text); {
		rest := text[i:]
		switch c := text[i]; {
		case strings.HasPrefix(rest, "/*!"), strings.HasPrefix(rest, "/*M!"):
			i += strings.IndexByte(rest, '!') + 1
			for i < len(text) && text[i] >= '0' && text[i] <= '9' {
				i++
			}
		case strings.HasPrefix(rest, "*/") && !strings.HasPrefix(rest, "*/*"): // the end of an executable comment
			i += 2
		case strings.HasPrefix(rest, "/*"):
			i += indexAfter(rest, "*/", 2)
		case c == '#' || len(rest) > 2 && rest[:2] == "--" && rest[2] <= ' ':
			i += indexAfter(rest, "\n", 1)
		case c == '\'':
			all = append(all, "'")
			i += skipQuoted(rest)
		case c == '`' || c == '"':
			n := skipQuoted(rest)
			all = append(all, "`"+strings.ReplaceAll(strings.Trim(rest[:n], rest[:1]), rest[:1]+rest[:1], rest[:1]))
			i += n
		case isLetter(c) || isDigit(c):
			n := 1
			for n < len(rest) && (isLetter(rest[n]) || isDigit(rest[n])) {
				n++
			}
			all = append(all, rest[:n])
			i += n
		default:
			if c > ' ' {
				all = append(all, rest[:1])
			}
			i++
		}
	}
	return all
}

// isLetter reports whether c is a byte other than a digit that can occur in an unquoted identifier.
func isLetter(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c == '_' || c == '$' || c >= 0x80
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

// indexAfter returns the index after the first occurrence of sign at or after from, or len(text) if there is none.
func indexAfter(text, sign string, from int) int {
	if at := strings.Index(text[from:], sign); at >= 0 {
		return from + at + len(sign)
	}
	return len(text)
}

// skipQuoted returns the index after the quoted string at the start of text. A doubled or backslash-escaped quote does
// not end it.
func skipQuoted(text string) int {
	for i := 1; i < len(text); i++ {
		switch {
		case text[i] == '\\' && text[0] != '`':
			i++
		case text[i] == text[0] && i+1 < len(text) && text[i+1] == text[0]:
			i++
		case text[i] == text[0]:
			return i + 1
		}
	}
	return len(text)
}

// statement is a SQL statement that is consumed token by token.
type statement struct {
	words  []string
	schema string
}

// accept consumes the next tokens if they match words, ignoring case.
func (s *statement) accept(words ...string) bool {
	if len(s.words) < len(words) {
		return false
	}
	for i, w := range words {
		if !strings.EqualFold(s.words[i], w) {
			return false
		}
	}
	s.words = s.words[len(words):]
	return true
}

// skip consumes any of the given optional words, in any order.
func (s *statement) skip(words ...string) {
	for i := 0; i < len(words); i++ {
		if s.accept(words[i]) {
			i = -1
		}
	}
}

// skipWait consumes MariaDB's WAIT n or NOWAIT.
func (s *statement) skipWait() {
	if s.accept("nowait"); s.accept("wait") {
		s.next()
	}
}

// table consumes a table name.
func (s *statement) table() (t tableName) {
	if len(s.words) == 0 {
		return t
	}
	t = tableName{s.schema, strings.TrimPrefix(s.words[0], "`")}
	if s.words = s.words[1:]; len(s.words) > 1 && s.words[0] == "." {
		t = tableName{t.name, strings.TrimPrefix(s.words[1], "`")}
		s.words = s.words[2:]
	}
	return t
}

// after returns the rest of the statement after the first occurrence of second that directly follows one of firsts, or
// nil if there is none.
func (s *statement) after(second string, firsts ...string) *statement {
	for i := 1; i < len(s.words); i++ {
		for _, first := range firsts {
			if strings.EqualFold(s.words[i], second) && strings.EqualFold(s.words[i-1], first) {
				return &statement{s.words[i+1:], s.schema}
			}
		}
	}
	return nil
}
