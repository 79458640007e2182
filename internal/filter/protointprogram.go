package filter

import (
	"slices"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/overloads"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
	"cel.dev/cel-go/interpreter"
)

// The library's functions do not know protoInt. An expression therefore has a second program, which converts their
// arguments with these internal functions.
const (
	toTextFunction   = "@text"
	toNumberFunction = "@number"
	toMapFunction    = "@map"
)

var protoConversions = map[string]func(ref.Val) ref.Val{
	toTextFunction: asText, toNumberFunction: asNumber, toMapFunction: newProtoIntMap,
}

// textFunctions lists the functions that take text but no number, apart from those that declare it in functions.
var textFunctions = []string{
	overloads.Size, overloads.Contains, overloads.StartsWith, overloads.EndsWith, overloads.Matches,
	overloads.TypeConvertBytes, overloads.TypeConvertBool, "base64Decode",
}

// protoProgram compiles the program that accepts protoInts.
func (l *Language) protoProgram(part *ast.AST) (*plannedProgram, error) {
	edited := ast.Copy(part)
	lastID := ast.MaxID(edited)
	for id := range edited.TypeMap() { // it also covers the rest of the whole expression
		lastID = max(lastID, id)
	}
	factory := ast.NewExprFactory()
	wrap := func(e ast.Expr, function string) {
		lastID++
		inner := factory.NewUnspecifiedExpr(lastID)
		inner.SetKindCase(e)
		if reference, found := edited.ReferenceMap()[e.ID()]; found {
			edited.SetReference(lastID, reference)
			delete(edited.ReferenceMap(), e.ID())
		}
		edited.SetType(lastID, edited.GetType(e.ID()))
		e.SetKindCase(factory.NewCall(e.ID(), function, inner))
	}
	ast.PostOrderVisit(edited.Expr(), ast.NewExprVisitor(func(e ast.Expr) {
		switch e.Kind() {
		case ast.MapKind:
			if _, _, hasOnlyNames := members(e.AsMap()); !hasOnlyNames {
				wrap(e, toMapFunction)
			}
		case ast.CallKind:
			for i, argument := range argumentsOf(e.AsCall()) {
				conversion := l.conversionOf(e.AsCall().FunctionName(), i)
				if conversion != "" && argument.Kind() != ast.LiteralKind {
					wrap(argument, conversion)
				}
			}
		}
	}))
	return l.plan(edited, cel.CustomDecoratorV2(acceptProtoInts))
}

// argumentsOf returns the target of a call, if it has one, and its arguments.
func argumentsOf(call ast.CallExpr) []ast.Expr {
	if call.IsMemberFunction() {
		return append([]ast.Expr{call.Target()}, call.Args()...)
	}
	return call.Args()
}

// conversionOf returns the internal function that converts an argument of a function, or "" if it needs none.
func (l *Language) conversionOf(function string, argument int) string {
	_, isOperator := operators.FindReverse(function)
	declared := functions[function].params
	switch {
	case function == operators.Negate, function == operators.Modulo:
		return toNumberFunction
	case isOperator, function == "sum", function == operators.NotStrictlyFalse, function == overloads.TypeConvertDyn:
		return ""
	case function == overloads.TypeConvertString && l.isForConstraints:
		return toNumberFunction // stored claims have the hash of a double's text, such as 1e+06
	case function == overloads.TypeConvertString, slices.Contains(textFunctions, function):
		return toTextFunction
	case argument < len(declared) && declared[argument] == cel.StringType:
		return toTextFunction
	}
	return toNumberFunction
}

// acceptProtoInts implements the internal functions, and adapts the operators that replaceOperator has substituted.
func acceptProtoInts(i interpreter.InterpretableV2) (interpreter.InterpretableV2, error) {
	switch call := i.(type) {
	case *binaryCall:
		if call.Function() == operators.In {
			call.args[0] = searchedIn(call.args[0], call.args[1])
			break
		}
		apply := call.apply
		call.apply = func(a, b ref.Val) ref.Val { return apply(operandFor(a, b), operandFor(b, a)) }
	case interpreter.InterpretableCall:
		if convert := protoConversions[call.Function()]; convert != nil {
			apply := func(args ...ref.Val) ref.Val { return convert(args[0]) }
			return interpreter.NewCall(call.ID(), call.Function(), call.OverloadID(), call.Args(), apply), nil
		}
	}
	return i, nil
}

// searchedValue is the left operand of in, if the right one is a constant list. The library replaces that search with
// a lookup, so a protoInt must have the form that the list has.
type searchedValue struct {
	interpreter.InterpretableV2
	texts map[types.String]bool
}

// searchedIn returns the left operand of in for the right operand container.
func searchedIn(operand, container interpreter.InterpretableV2) interpreter.InterpretableV2 {
	if !isConstant(container) {
		return operand
	}
	list, isList := container.(interpreter.InterpretableConst).Value().(traits.Lister)
	if !isList {
		return operand
	}
	texts := map[types.String]bool{}
	for it := list.Iterator(); it.HasNext() == types.True; {
		if text, isText := it.Next().(types.String); isText {
			texts[text] = true
		}
	}
	return &searchedValue{operand, texts}
}

// Eval evaluates the operand.
func (s *searchedValue) Eval(vars interpreter.Activation) ref.Val {
	return interpreter.EvalActivation(vars, s.Exec)
}

// Exec evaluates the operand.
func (s *searchedValue) Exec(frame *interpreter.ExecutionFrame) ref.Val {
	v := s.InterpretableV2.Exec(frame)
	if n, ok := v.(protoInt); ok && s.texts[n.text] {
		return n.text
	}
	return asNumber(v)
}
