package filter

import (
	"slices"
	"unicode/utf8"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
)

// NewConstraintValues returns the language for the expressions of unique constraints. Its results are those of
// NewValues(true). Every command evaluates them, so it normalizes a field, as in state.email.trim().lower(), without
// parsing the whole state.
func NewConstraintValues() *Language {
	l := newLanguage(`state.email.lower()`, variable{"state", cel.DynType})
	l.names = "state and key"
	l.member = "access fields as state.email"
	l.isForConstraints = true
	return l
}

// maxNormalizedBytes keeps a direct evaluation far below the limit on steps, which it does not count.
const maxNormalizedBytes = 1 << 10

// normalizationOf compiles a string field of the state to which any number of functions from string to string are
// applied. It returns nil if the expression has another form.
func normalizationOf(e ast.Expr) operand {
	if p, isPath := pathOf(e); isPath && p.variable == "state" {
		return func(s *Scope) ref.Val {
			r, err := p.eval(s)
			if err != nil || r.Kind != Text || len(r.Text) > maxNormalizedBytes || !utf8.ValidString(r.Text) {
				return nil
			}
			return types.String(r.Text)
		}
	}
	if e.Kind() != ast.CallKind || !e.AsCall().IsMemberFunction() {
		return nil
	}
	f := functions[e.AsCall().FunctionName()]
	target := normalizationOf(e.AsCall().Target())
	if target == nil || f.result != cel.StringType || !slices.Equal(f.params, params(cel.StringType)) {
		return nil
	}
	return func(s *Scope) ref.Val {
		text := target(s)
		if text == nil {
			return nil
		}
		return f.call([]ref.Val{text})
	}
}
