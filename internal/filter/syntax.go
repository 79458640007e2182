package filter

import (
	"strings"
	"sync"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Form identifies the type of a Syntax node.
type Form int

const (
	// FormLiteral is the value Constant.
	FormLiteral Form = iota
	// FormVariable is the variable or type that is called Name.
	FormVariable
	// FormMember selects the member Name of Args[0], as in a.b or a["b"].
	FormMember
	// FormHas tests whether Args[0] has the member Name.
	FormHas
	// FormCall applies the function or operator Name, such as size, ==, in, ?: or [], to Args. A method's target is first.
	FormCall
	// FormList is a list of Args.
	FormList
	// FormObject is a map, whose keys and values alternate in Args.
	FormObject
	// FormLoop evaluates Args[1] with the variable Name set to each element of Args[0]. In map and filter, Args[1]
	// returns a list of the elements to add to the result.
	FormLoop
)

// Syntax is a node of an expression's syntax tree, for analyses that do not evaluate it.
type Syntax struct {
	Form     Form
	Name     string
	Constant Result
	Args     []*Syntax
	// Kind and IsInteger describe the node's results, as Value.Kind does.
	Kind      Kind
	IsInteger bool
	// IsDuration distinguishes durations from strings, which have the same Kind.
	IsDuration bool
}

// anyValues returns a language with the variables of all expressions that read events or states.
var anyValues = sync.OnceValue(func() *Language {
	return newLanguage(`data.total`, variable{"state", cel.DynType}, variable{"row", cel.DynType},
		variable{"item", cel.DynType}, variable{"index", cel.IntType})
})

// ParseSyntax returns the syntax tree of an expression that reads an event, a state, an item or a row.
func ParseSyntax(text string) (_ *Syntax, err error) {
	defer errs.Recover(&err)
	checked, err := anyValues().checked(text, "expression")
	if err != nil {
		return nil, err
	}
	return syntaxOf(checked.NativeRep(), checked.NativeRep().Expr(), ""), nil
}

// Contains reports whether the node or one of its descendants matches.
func (s *Syntax) Contains(match func(*Syntax) bool) bool {
	for _, arg := range s.Args {
		if arg.Contains(match) {
			return true
		}
	}
	return match(s)
}

// All yields the node's descendants in the order of the text, and then the node.
func (s *Syntax) All(yield func(*Syntax) bool) {
	s.Contains(func(n *Syntax) bool { return !yield(n) })
}

// syntaxOf converts a node of a checked tree. accumulator is the result variable of the enclosing loop.
func syntaxOf(tree *ast.AST, e ast.Expr, accumulator string) *Syntax {
	s := &Syntax{Form: FormCall}
	s.Kind, s.IsInteger = kindOf(tree.GetType(e.ID()))
	s.IsDuration = tree.GetType(e.ID()).IsExactType(cel.DurationType)
	var args []ast.Expr
	switch e.Kind() {
	case ast.LiteralKind:
		s.Form = FormLiteral
		s.Constant, _ = resultOf(e.AsLiteral(), maxScopeBytes) // every literal has a result
	case ast.IdentKind:
		s.Form, s.Name = FormVariable, e.AsIdent()
		if s.Name == accumulator && s.Kind == JSON {
			s.Form = FormList
		}
	case ast.SelectKind:
		s.Form, s.Name = FormMember, e.AsSelect().FieldName()
		if e.AsSelect().IsTestOnly() {
			s.Form = FormHas
		}
		args = append(args, e.AsSelect().Operand())
	case ast.CallKind:
		s.Name = strings.TrimPrefix(strings.ReplaceAll(e.AsCall().FunctionName(), "_", ""), "@")
		if e.AsCall().IsMemberFunction() {
			args = append(args, e.AsCall().Target())
		}
		args = append(args, e.AsCall().Args()...)
	case ast.ListKind:
		s.Form, args = FormList, e.AsList().Elements()
	case ast.MapKind:
		s.Form = FormObject
		for _, entry := range e.AsMap().Entries() {
			args = append(args, entry.AsMapEntry().Key(), entry.AsMapEntry().Value())
		}
	case ast.ComprehensionKind:
		loop := e.AsComprehension()
		s.Form, s.Name = FormLoop, loop.IterVar()
		accumulator = loop.AccuVar()
		args = append(args, loop.IterRange(), loop.LoopStep())
	}
	for _, arg := range args {
		s.Args = append(s.Args, syntaxOf(tree, arg, accumulator))
	}
	if e.AsCall().FunctionName() == operators.Index && s.Args[1].Constant.Kind == Text {
		s.Form, s.Name = FormMember, s.Args[1].Constant.Text
		s.Args = s.Args[:1]
	}
	return s
}
