package apply

import (
	"cmp"
	"context"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs/errfield"
	"github.com/gesta-db/gesta/internal/constraint"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
)

// checkExpressions compiles every expression in the same way as delivery does, and reports all invalid ones.
func (k checkers) checkExpressions(ctx context.Context, all []*resource.Declaration) error {
	var problems resource.Problems
	var c compiler
	for _, d := range all {
		d.Expressions(func(field string, x resource.Expression) {
			if ctx.Err() != nil {
				return
			}
			if err := k[d.Kind].checkExpression(&c, d, field, string(x)); err != nil {
				problems.Add(d.Problem(field, "is not a valid expression: %s%s", errfield.Reason(err), quoteHint(x)))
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

// compiler compiles expressions. It caches their languages, which are expensive to create.
type compiler struct {
	languages map[resource.Environment]*filter.Language
}

// eventValues is the environment of a value that depends on the event alone.
var eventValues = resource.Environment{Language: resource.LanguageValue}

// compile compiles an expression. It returns no value for a filter or a private language.
func (c *compiler) compile(env resource.Environment, field, text string) (*filter.Value, error) {
	switch env.Language {
	case resource.LanguagePrivate:
		return nil, nil
	case resource.LanguageConstraint:
		return constraint.CompileExpression(field, text)
	case resource.LanguageFilter:
		_, err := c.language(env).Compile(text)
		return nil, err
	}
	if env.IsCondition {
		return c.language(env).Condition(text, field)
	}
	return c.language(env).Value(text, field)
}

// accepts reports whether an expression would be valid in an environment.
func (c *compiler) accepts(env resource.Environment, text string) bool {
	_, err := c.compile(env, "", text)
	return err == nil
}

// language returns the language of an environment.
func (c *compiler) language(env resource.Environment) *filter.Language {
	env.IsCondition = false // conditions and values share a language
	if c.languages == nil {
		c.languages = map[resource.Environment]*filter.Language{}
	}
	if c.languages[env] == nil {
		c.languages[env] = newLanguage(env)
	}
	return c.languages[env]
}

func newLanguage(env resource.Environment) *filter.Language {
	switch env.Language {
	case resource.LanguageFilter:
		return filter.New()
	case resource.LanguageRule:
		return filter.NewRuleValues()
	case resource.LanguageClaims:
		return filter.NewClaims()
	}
	if env.Item {
		return filter.NewRowValues(env.State)
	}
	return filter.NewValues(env.State)
}
