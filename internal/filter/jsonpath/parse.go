package jsonpath

import (
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/base/lazy"
)

// maxPathBytes also limits the nesting of filters.
const maxPathBytes = 1000

var (
	nameToken     = lazy.Regexp(`^[^\s.\[\]()*?,=!<>&|'"+/%]+`)
	integerToken  = lazy.Regexp(`^-?\d{1,9}`)
	numberToken   = lazy.Regexp(`^-?\d+(\.\d+)?([eE][-+]?\d+)?`)
	stringToken   = lazy.Regexp(`^("([^"\\]|\\.)*"|'[^'\\]*')`)
	operatorToken = lazy.Regexp(`^(==|!=|<=?|>=?)`)
)

// parser is a recursive descent parser. After an error, it has no more input.
type parser struct {
	rest string
	err  error
}

// Parse parses a path that starts with $.
func Parse(text string) (*Path, error) {
	if len(text) > maxPathBytes {
		return nil, fmt.Errorf("it is longer than %d bytes", maxPathBytes)
	}
	p := &parser{rest: text}
	p.expect("$")
	path := p.segments()
	if p.rest != "" {
		p.fail(". or [")
	}
	return path, p.err
}

func (p *parser) fail(expected string) {
	switch {
	case p.err != nil:
	case p.rest == "":
		p.err = fmt.Errorf("expected %s at the end", expected)
	default:
		p.err = fmt.Errorf("expected %s at %.20q", expected, p.rest)
	}
	p.rest = ""
}

// accept consumes a text if it is next.
func (p *parser) accept(text string) (found bool) {
	p.rest, found = strings.CutPrefix(strings.TrimSpace(p.rest), text)
	return found
}

func (p *parser) expect(text string) {
	if !p.accept(text) {
		p.fail(text)
	}
}

// token consumes and returns a match of a pattern, or "".
func (p *parser) token(pattern *regexp.Regexp) string {
	found := pattern.FindString(strings.TrimSpace(p.rest))
	p.expect(found)
	return found
}

func (p *parser) segments() *Path {
	path := &Path{}
	for {
		s := segment{descends: p.accept("..")}
		switch {
		case p.accept("["):
			for more := true; more; more = p.accept(",") {
				s.selectors = append(s.selectors, p.bracketed(path))
			}
			p.expect("]")
		case !s.descends && !p.accept("."):
			return path
		case p.accept("*"):
			path.plural = true
			s.selectors = []selector{children}
		default:
			name := p.token(nameToken())
			if name == "" {
				p.fail("a name or *")
			}
			s.selectors = []selector{byName(name)}
		}
		path.plural = path.plural || s.descends || len(s.selectors) > 1
		path.segments = append(path.segments, s)
	}
}

// bracketed parses one selector of a path between brackets.
func (p *parser) bracketed(of *Path) selector {
	if name, found := p.quoted(); found {
		return byName(name)
	}
	start := p.token(integerToken())
	isSlice := p.accept(":")
	if start != "" && !isSlice {
		return byIndex(integerOr(start, 0))
	}
	of.plural = true
	switch {
	case isSlice:
		return p.slice(start)
	case p.accept("?"):
		return byCondition(p.or())
	case !p.accept("*"):
		p.fail("a quoted name, an index, a slice, a filter or *")
	}
	return children
}

// slice parses what follows the first colon of a slice.
func (p *parser) slice(start string) selector {
	end, step := p.token(integerToken()), 1
	if p.accept(":") {
		step = integerOr(p.token(integerToken()), 1)
	}
	if step == 0 {
		p.fail("a step other than 0")
	}
	if step < 0 {
		return bySlice(integerOr(start, -1), integerOr(end, math.MinInt32), step)
	}
	return bySlice(integerOr(start, 0), integerOr(end, math.MaxInt32), step)
}

func integerOr(token string, fallback int) int {
	if n, err := strconv.Atoi(token); err == nil {
		return n
	}
	return fallback
}

func (p *parser) quoted() (text string, found bool) {
	token := p.token(stringToken())
	if !strings.HasPrefix(token, `"`) {
		return strings.Trim(token, "'"), token != ""
	}
	if json.Unmarshal([]byte(token), &text) != nil {
		p.rest = token
		p.fail("a JSON string")
	}
	return text, true
}

func (p *parser) or() condition {
	left := p.and()
	if !p.accept("||") {
		return left
	}
	right := p.or()
	return func(e *evaluation, value any) bool { return left(e, value) || right(e, value) }
}

func (p *parser) and() condition {
	left := p.test()
	if !p.accept("&&") {
		return left
	}
	right := p.and()
	return func(e *evaluation, value any) bool { return left(e, value) && right(e, value) }
}

// test parses a negation, a group, a comparison, or a value that must be neither false nor null. A missing value
// satisfies no comparison.
func (p *parser) test() condition {
	switch {
	case p.accept("!"):
		inner := p.test()
		return func(e *evaluation, value any) bool { return !inner(e, value) }
	case p.accept("("):
		inner := p.or()
		p.expect(")")
		return inner
	}
	left := p.operand()
	operator := p.token(operatorToken())
	if operator == "" {
		return func(e *evaluation, value any) bool {
			found := left(e, value)
			return len(found) == 1 && found[0] != nil && found[0] != any(false)
		}
	}
	right := p.operand()
	return func(e *evaluation, value any) bool {
		a, b := left(e, value), right(e, value)
		return len(a) == 1 && len(b) == 1 && compare(a[0], operator, b[0])
	}
}

func (p *parser) operand() selector {
	relative := p.accept("@")
	if !relative && !p.accept("$") {
		literal := []any{p.literal()}
		return func(*evaluation, any) []any { return literal }
	}
	path := p.segments()
	if path.plural {
		p.fail("the end of a path of one value")
	}
	if relative {
		return path.matches
	}
	return func(e *evaluation, _ any) []any { return path.matches(e, e.root) }
}

func (p *parser) literal() any {
	if text, found := p.quoted(); found {
		return text
	}
	switch number := p.token(numberToken()); {
	case number != "":
		return json.Number(number)
	case p.accept("true"):
		return true
	case p.accept("false"):
		return false
	case !p.accept("null"):
		p.fail("a path, a string, a number, true, false or null")
	}
	return nil
}
