package filter

import (
	"slices"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/types"
)

// Reference is a use of a variable in an expression.
type Reference struct {
	// Members lists the names that lead from the variable to the value, as in [address city] for data.address.city. It
	// ends before a list index or a computed name.
	Members []string
	// IsTest is set if has() only tests whether the last member exists.
	IsTest bool
}

// References returns the uses of a variable, in the order of the text.
func (x *Value) References(variable string) []Reference {
	found := map[string][]Reference{}
	collectReferences(ast.NavigateAST(x.tree), nil, found)
	return found[variable]
}

// ReferencesIn is like Value.References for an expression that is not compiled. One with a syntax error has none.
func ReferencesIn(text, variable string) []Reference { return anyValues().references(text, variable) }

func (l *Language) references(text, variable string) []Reference {
	parsed, issues := l.env.Parse(text)
	if issues.Err() != nil {
		return nil
	}
	found := map[string][]Reference{}
	collectReferences(ast.NavigateAST(parsed.NativeRep()), nil, found)
	return found[variable]
}

// Strings returns the string literals in the expression.
func (x *Value) Strings() (all []string) {
	ast.PostOrderVisit(x.tree.Expr(), ast.NewExprVisitor(func(e ast.Expr) {
		if text, isText := e.AsLiteral().(types.String); isText {
			all = append(all, string(text))
		}
	}))
	return all
}

// collectReferences adds the references in e to found. hidden lists the variables of the enclosing loops.
func collectReferences(e ast.NavigableExpr, hidden []string, found map[string][]Reference) {
	variable, r, isReference := referenceOf(e)
	if isReference {
		if !slices.Contains(hidden, variable) {
			found[variable] = append(found[variable], r)
		}
		return
	}
	for _, child := range e.Children() {
		inner := hidden
		if e.Kind() == ast.ComprehensionKind && child.ID() != e.AsComprehension().IterRange().ID() {
			inner = append(slices.Clip(hidden), e.AsComprehension().IterVar())
		}
		collectReferences(child, inner, found)
	}
}

// referenceOf reports whether e is a path or the test of one, and describes it.
func referenceOf(e ast.Expr) (variable string, r Reference, ok bool) {
	r.IsTest = e.Kind() == ast.SelectKind && e.AsSelect().IsTestOnly()
	p, ok := pathOf(e)
	if r.IsTest {
		p, ok = pathOf(e.AsSelect().Operand())
		p.steps = append(p.steps, step{e.AsSelect().FieldName(), -1})
	}
	for _, to := range p.steps {
		if to.index >= 0 {
			r.IsTest = false
			break
		}
		r.Members = append(r.Members, to.name)
	}
	return p.variable, r, ok
}
