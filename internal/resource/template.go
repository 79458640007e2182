package resource

import (
	"errors"
	"iter"
	"strings"
)

// Template is a name that can contain expressions in braces, such as shop.{data.region}.
type Template string

// Part is one part of a template: literal text or an expression.
type Part struct {
	Text       string
	Expression Expression
}

// Parts parses a template. A literal brace is written twice.
func (t Template) Parts() (parts []Part, err error) {
	rest, plain := string(t), ""
	for rest != "" {
		i := strings.IndexAny(rest, "{}")
		if i < 0 {
			break
		}
		plain += rest[:i]
		if strings.HasPrefix(rest[i+1:], rest[i:i+1]) {
			plain, rest = plain+rest[i:i+1], rest[i+2:]
			continue
		}
		end := closingBrace(rest[i:])
		if rest[i] == '}' || end < 0 {
			return nil, errors.New("has an unmatched brace; enclose expressions in { and }, and double a literal brace")
		}
		if plain != "" {
			parts = append(parts, Part{Text: plain})
		}
		parts = append(parts, Part{Expression: Expression(rest[i+1 : i+end])})
		plain, rest = "", rest[i+end+1:]
	}
	if plain += rest; plain != "" {
		parts = append(parts, Part{Text: plain})
	}
	return parts, nil
}

// All yields the parts of a validated template. Each has either text or an expression.
func (t Template) All() iter.Seq2[string, string] {
	return func(yield func(text, expression string) bool) {
		parts, _ := t.Parts()
		for _, p := range parts {
			if !yield(p.Text, string(p.Expression)) {
				return
			}
		}
	}
}

// closingBrace returns the index of the brace that matches the first one, ignoring string literals, or -1.
func closingBrace(s string) int {
	depth, quote := 0, byte(0)
	for i := 0; i < len(s); i++ {
		switch c := s[i]; {
		case quote != 0 && c == '\\':
			i++
		case quote != 0:
			if c == quote {
				quote = 0
			}
		case c == '"' || c == '\'':
			quote = c
		case c == '{':
			depth++
		case c == '}':
			if depth--; depth == 0 {
				return i
			}
		}
	}
	return -1
}
