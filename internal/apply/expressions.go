package apply

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
)

// checkExpressions compiles every expression in the same way as delivery does, and reports all invalid ones.
func checkExpressions(ctx context.Context, all []*resource.Declaration) error {
	var problems resource.Problems
	c := expressions{}
	for _, d := range all {
		check := func(field, text string) error { return nil } // a source's expressions are checked when it is opened
		switch of := d.Body.(type) {
		case *resource.Subscription:
			check = func(field, text string) error { return c.check(field, text, of) }
		case *resource.Unique:
			check = checkConstraintExpression
		case *resource.View:
			check = func(field, text string) error { return c.checkView(field, text, of) }
		case *resource.Ownership:
			check = func(field, text string) error {
				_, err := c.valuesOf(variables{}).Value(text, field)
				return err
			}
		case *resource.Issuer:
			check = c.claims
		}
		d.Expressions(func(field string, x resource.Expression) {
			if ctx.Err() != nil {
				return
			}
			if err := check(field, string(x)); err != nil {
				problems.Add(d.Problem(field, "is not a valid expression: %s%s", strings.TrimPrefix(err.Error(), field+": "), quoteHint(x)))
			}
		})
	}
	return cmp.Or(ctx.Err(), problems.Err())
}

// quoteHint returns a hint if an invalid expression contains typographic quotes.
func quoteHint(x resource.Expression) string {
	if strings.ContainsAny(string(x), "“”„‘’«»") {
		return `; use straight quotes for strings: "…"`
	}
	return ""
}

// expressions caches the expression languages, which are expensive to create.
type expressions struct {
	conditions *filter.Language
	values     map[variables]*filter.Language
	tokens     *filter.Language
	rules      *filter.Language
}

// variables selects the optional variables of value expressions.
type variables struct{ state, item bool }

// check compiles the expression in a field of a subscription.
func (c *expressions) check(field, text string, s *resource.Subscription) error {
	if field == "where" {
		return c.where(text, s.WithState)
	}
	splits := s.To != nil && s.To.TableMapping() != nil && s.To.TableMapping().Split != ""
	isList := strings.HasSuffix(field, ".split") && strings.Count(field, ".") == 2
	l := c.valuesOf(variables{state: s.WithState, item: splits && !isList})
	if strings.HasSuffix(field, ".delete") && strings.Count(field, ".") == 2 {
		_, err := l.Condition(text, field)
		return err
	}
	_, err := l.Value(text, field)
	return err
}

// claims compiles an expression over a token's claims.
func (c *expressions) claims(field, text string) error {
	if c.tokens == nil {
		c.tokens = filter.NewClaims()
	}
	_, err := c.tokens.Value(text, field)
	return err
}

// valuesOf returns the language of value expressions that has the given variables.
func (c *expressions) valuesOf(v variables) *filter.Language {
	if c.values == nil {
		c.values = map[variables]*filter.Language{}
	}
	switch {
	case c.values[v] != nil:
	case v.item:
		c.values[v] = filter.NewRowValues(v.state)
	default:
		c.values[v] = filter.NewValues(v.state)
	}
	return c.values[v]
}

// where compiles an event filter, in the language that all readers use.
func (c *expressions) where(text string, withState bool) error {
	if c.conditions == nil {
		c.conditions = filter.New()
	}
	_, err := c.conditions.Compile(text)
	if err == nil || !withState {
		return err
	}
	if _, other := c.valuesOf(variables{state: true}).Condition(text, "where"); other == nil {
		return errors.New("state is not available in where, because it is loaded only for matching events; " +
			"filter on state in the sink instead, for example in a table sink's delete condition")
	}
	return err
}
