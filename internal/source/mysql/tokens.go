package mysql

import (
	"slices"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
)

// statement is a SQL statement that is consumed token by token.
type statement struct {
	words  sqllex.Tokens
	schema string
}

// accept consumes the next tokens if they match words, ignoring case.
func (s *statement) accept(words ...string) bool {
	for i, w := range words {
		if !s.words.At(i).Is(w) {
			return false
		}
	}
	s.words = s.words[len(words):]
	return true
}

// acceptAny consumes the next token if it is one of words.
func (s *statement) acceptAny(words ...string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return s.accept(word) })
}

// skip consumes any of the given optional words, in any order.
func (s *statement) skip(words ...string) {
	for s.words.At(0).Is(words...) {
		s.words = s.words[1:]
	}
}

// skipWait consumes MariaDB's WAIT n or NOWAIT.
func (s *statement) skipWait() {
	if s.accept("nowait"); s.accept("wait") {
		s.next()
	}
}

// next consumes a token and returns it without quotes, or "" at the end. Text in double quotes is taken for a name, in
// which a backslash is an ordinary character.
func (s *statement) next() string {
	t := s.words.At(0)
	if s.words = s.words[min(1, len(s.words)):]; t.Kind == sqllex.Quoted {
		return sqllex.SQLite.Scan(t.Raw)[0].Text
	}
	return t.Text
}

// table consumes a table name.
func (s *statement) table() tableName {
	if len(s.words) == 0 {
		return tableName{}
	}
	first := s.next()
	if len(s.words) > 1 && s.accept(".") {
		return tableName{first, s.next()}
	}
	return tableName{s.schema, first}
}

// group consumes a parenthesized group and returns its contents. It returns nil if none follows.
func (s *statement) group() *statement {
	if !s.words.At(0).Is("(") {
		return nil
	}
	inside, rest := s.words.Group()
	if len(rest) == 0 {
		return nil
	}
	s.words = rest[1:]
	return &statement{inside, s.schema}
}

// clauses splits the rest of a statement at the commas outside of parentheses.
func (s *statement) clauses() (all []*statement) {
	for _, clause := range s.words.Split(",") {
		all = append(all, &statement{clause, s.schema})
	}
	return all
}

// contains reports whether a keyword occurs in the rest of the statement.
func (s *statement) contains(keyword string) bool {
	return slices.ContainsFunc(s.words, func(t sqllex.Token) bool { return t.Is(keyword) })
}

// after returns the rest of the statement after the first occurrence of second that directly follows one of firsts, or
// nil if there is none.
func (s *statement) after(second string, firsts ...string) *statement {
	for i, t := range s.words {
		if t.Is(second) && s.words.At(i-1).Is(firsts...) {
			return &statement{s.words[i+1:], s.schema}
		}
	}
	return nil
}
