package filter

import (
	"slices"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
)

// Preserves reports whether the result contains the whole value of a variable. It recognizes the variable itself, its
// conversion, and a concatenation in which literals separate the other operands.
func (x *Value) Preserves(variable string) bool {
	parts := concatenated(x.tree.Expr())
	for i := 1; i < len(parts); i++ {
		if parts[i-1].Kind() != ast.LiteralKind && parts[i].Kind() != ast.LiteralKind {
			return false
		}
	}
	return slices.ContainsFunc(parts, func(e ast.Expr) bool { return e.Kind() == ast.IdentKind && e.AsIdent() == variable })
}

// concatenated returns the operands of a chain of +, without their conversions.
func concatenated(e ast.Expr) []ast.Expr {
	if e.Kind() == ast.CallKind {
		switch call := e.AsCall(); call.FunctionName() {
		case operators.Add:
			return append(concatenated(call.Args()[0]), concatenated(call.Args()[1])...)
		case "int", "uint", "string", "bytes":
			return concatenated(call.Args()[0])
		}
	}
	return []ast.Expr{e}
}
