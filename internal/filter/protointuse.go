package filter

import (
	"slices"
	"strings"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/overloads"
	"cel.dev/cel-go/common/types"
)

// MayUseInt64Text reports whether the expression could return another result, without failing, if the 64-bit integers
// of a Protobuf state were only numbers.
func (x *Value) MayUseInt64Text() bool { return mayUseInt64Text(x.tree) }

// MayReturnInt64 reports whether the result could be or contain a 64-bit integer of a Protobuf state.
func (x *Value) MayReturnInt64() bool {
	a, _ := newInt64Analysis(x.tree)
	return a.mayHaveInt64(x.tree.Expr())
}

// int64Analysis follows the values of a state through an expression. It may overestimate where they arrive.
type int64Analysis struct {
	tree *ast.AST
	// carriers has the variables that may contain a protoInt.
	carriers map[string]bool
}

func mayUseInt64Text(tree *ast.AST) bool {
	if reads := variablesOf(tree); !reads["state"] && !reads["item"] {
		return false
	}
	a, all := newInt64Analysis(tree)
	return slices.ContainsFunc(all, a.usesText)
}

// newInt64Analysis also returns all subexpressions of the tree.
func newInt64Analysis(tree *ast.AST) (a int64Analysis, all []ast.Expr) {
	a = int64Analysis{tree, map[string]bool{"state": true, "item": true}}
	ast.PostOrderVisit(tree.Expr(), ast.NewExprVisitor(func(e ast.Expr) {
		all = append(all, e)
		if e.Kind() == ast.ComprehensionKind {
			a.carriers[e.AsComprehension().IterVar()] = true
		}
	}))
	return a, all
}

// usesText reports whether e is an operation that accepts both forms of a protoInt, and may choose the text.
func (a int64Analysis) usesText(e ast.Expr) bool {
	if e.Kind() == ast.MapKind {
		return slices.ContainsFunc(e.AsMap().Entries(), func(entry ast.EntryExpr) bool {
			return a.mayHaveInt64(entry.AsMapEntry().Key())
		})
	}
	args := e.AsCall().Args()
	switch e.AsCall().FunctionName() {
	case operators.Equals, operators.NotEquals, operators.In:
		return (a.mayHaveInt64(args[0]) && a.mayHaveDigits(args[1])) || (a.mayHaveInt64(args[1]) && a.mayHaveDigits(args[0]))
	case operators.Index:
		return a.mayHaveInt64(args[1])
	case overloads.TypeConvertString:
		return a.mayHaveInt64(args[0])
	}
	return false
}

// mayHaveInt64 reports whether the value of e may be or contain a protoInt.
func (a int64Analysis) mayHaveInt64(e ast.Expr) bool {
	if e.Kind() == ast.IdentKind {
		return a.carriers[e.AsIdent()]
	}
	return slices.ContainsFunc(sourcesOf(e), a.mayHaveInt64)
}

// mayHaveDigits reports whether the value of e may be or contain the text of an integer.
func (a int64Analysis) mayHaveDigits(e ast.Expr) bool {
	switch e.Kind() {
	case ast.LiteralKind:
		text, _ := e.AsLiteral().(types.String)
		return text != "" && strings.Trim(string(text), "-0123456789") == ""
	case ast.ListKind, ast.MapKind:
		return slices.ContainsFunc(sourcesOf(e), a.mayHaveDigits)
	}
	kind, _ := kindOf(a.tree.GetType(e.ID()))
	return kind == None || kind == Text || kind == JSON
}

// sourcesOf returns the operands whose values, or parts of them, may appear unchanged in the value of e.
func sourcesOf(e ast.Expr) (sources []ast.Expr) {
	switch e.Kind() {
	case ast.SelectKind:
		return []ast.Expr{e.AsSelect().Operand()}
	case ast.ListKind:
		return e.AsList().Elements()
	case ast.ComprehensionKind:
		return []ast.Expr{e.AsComprehension().LoopStep()}
	case ast.MapKind:
		for _, entry := range e.AsMap().Entries() {
			sources = append(sources, entry.AsMapEntry().Key(), entry.AsMapEntry().Value())
		}
	case ast.CallKind:
		switch e.AsCall().FunctionName() {
		case operators.Index, operators.Conditional, operators.Add, overloads.TypeConvertDyn:
			return e.AsCall().Args()
		}
	}
	return sources
}
