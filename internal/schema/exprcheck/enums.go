package exprcheck

import (
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/internal/filter"
)

// comparison is the test of a field for equality with a literal.
type comparison struct {
	node    *filter.Syntax
	field   term
	literal filter.Result
	// values has the values of the field's enum, and is nil if it has none.
	values []filter.Result
}

func (e *evaluation) recordComparisons(n *filter.Syntax, operand value, literals []filter.Result) {
	if len(literals) == 0 {
		return
	}
	for _, t := range operand {
		var values []filter.Result
		for _, text := range t.typ.Enum() {
			values = append(values, filter.JSONResult([]byte(text)))
		}
		for _, literal := range literals {
			if t.literal.Kind == filter.None || areEqual(t.literal, literal) {
				e.comparisons = append(e.comparisons, comparison{n, t, literal, values})
			}
		}
	}
}

func areEqual(a, b filter.Result) bool {
	order, isComparable := compareLiterals(a, b)
	return isComparable && order == 0
}

func includes(values []filter.Result, v filter.Result) bool {
	return slices.ContainsFunc(values, func(other filter.Result) bool { return areEqual(other, v) })
}

// mayMatch reports whether the field can equal the literal.
func (c *comparison) mayMatch() bool {
	isEnumerated := c.literal.Kind == filter.Text || c.literal.Kind == filter.Number
	hasKind := slices.ContainsFunc(c.values, func(v filter.Result) bool { return v.Kind == c.literal.Kind })
	return !isEnumerated || !hasKind || includes(c.values, c.literal)
}

// comparisonKey identifies a comparison across evaluations.
type comparisonKey struct {
	node    *filter.Syntax
	literal string
}

func (c *comparison) key() comparisonKey { return comparisonKey{c.node, c.literal.Text} }

func (c *comparison) String() string {
	return fmt.Sprintf("compares %s with %s", c.field.path, c.literal.AppendJSON(nil))
}

// checkEnums reports the literals that belong to no version of their enums, and those that one version has renamed.
func (a *analysis) checkEnums(s *site) {
	matches := map[comparisonKey]bool{}
	mayMatch := map[comparisonKey]bool{} // in undeclared data
	for _, e := range s.evaluations {
		for _, c := range e.comparisons {
			if in := e.input(c.field.variable); in != nil && in.typ == nil {
				mayMatch[c.key()] = true
			} else if c.mayMatch() {
				matches[c.key()] = true
			}
		}
	}
	for _, e := range s.evaluations {
		for _, c := range e.comparisons {
			if matches[c.key()] || c.mayMatch() {
				continue
			}
			matches[c.key()] = true // report it once
			var known []string
			for _, v := range c.values {
				known = append(known, v.Text)
			}
			a.report(s.field, e.topic.name, Finding{
				Type: UnknownValue, Fails: !mayMatch[c.key()] && !e.isAssumed(),
				Cause:  c.String() + ", which is not one of its values",
				Remedy: "correct the value, or declare it" + alternatives(c.literal.Text, known),
			})
		}
	}
	for _, f := range s.families() {
		a.checkRenamedValues(s, f)
	}
}

// checkRenamedValues reports a version that lacks a compared value, and has another instead which is not compared. A value
// that is only added or removed changes no result.
func (a *analysis) checkRenamedValues(s *site, f family) {
	for m, other := range f.pairs {
		for _, c := range m.comparisons {
			if c.mayMatch() || m.countMatches() >= other.countMatches() {
				continue
			}
			at := slices.IndexFunc(other.comparisons, func(o comparison) bool {
				return areEqual(o.literal, c.literal) && includes(o.values, o.literal)
			})
			if at < 0 {
				continue
			}
			isNew := func(v filter.Result) bool { return !includes(other.comparisons[at].values, v) }
			if !slices.ContainsFunc(c.values, isNew) {
				continue
			}
			replacement := c.values[slices.IndexFunc(c.values, isNew)]
			a.reportFor(s, m.evaluation, Finding{
				Type:  UnknownValue,
				Cause: fmt.Sprintf("%s, which %s has and %s lacks", &c, other.in.describe(m.in), m.in.describe(other.in)),
				Remedy: fmt.Sprintf("if the value was renamed, test both names, as in %s in [%s, %s]; "+
					"otherwise keep it declared while it is compared",
					c.field.path, c.literal.AppendJSON(nil), replacement.AppendJSON(nil)),
			})
			return
		}
	}
}

// countMatches returns the number of distinct literals that can match.
func (e *evaluation) countMatches() int {
	literals := map[string]bool{}
	for _, c := range e.comparisons {
		if c.mayMatch() {
			literals[c.literal.Text] = true
		}
	}
	return len(literals)
}
