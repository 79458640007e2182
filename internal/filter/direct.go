package filter

import (
	"math"
	"strconv"
	"unicode/utf8"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
)

// direct evaluates arithmetic and comparisons of fields and literals, such as row.paid + data.amount, without parsing the
// whole payload. Most rules have this form. It leaves every unusual value and every failure to CEL.
type direct struct {
	operation operand
	general   node
}

// operand returns the value that CEL would compute, or nil if CEL must do so.
type operand func(s *Scope) ref.Val

func (d direct) eval(s *Scope) (Result, error) {
	v := d.operation(s)
	if v == nil {
		return d.general.eval(s)
	}
	return resultOf(v, maxScopeBytes)
}

// operandOf compiles an expression. It returns nil if the expression has another form.
func operandOf(e ast.Expr) operand {
	if p, isPath := pathOf(e); isPath {
		return p.operand()
	}
	switch e.Kind() {
	case ast.LiteralKind:
		literal := e.AsLiteral()
		return func(*Scope) ref.Val { return literal }
	case ast.CallKind:
		return operationOf(e.AsCall())
	}
	return nil
}

// operationOf compiles a call. It returns nil unless that is a supported operator with supported operands.
func operationOf(call ast.CallExpr) operand {
	function := call.FunctionName()
	apply := comparisons[function]
	if op, isArithmetic := arithmetics[function]; isArithmetic {
		apply = op.apply
	}
	if apply == nil || function == operators.In {
		return nil
	}
	left := operandOf(call.Args()[0])
	right := operandOf(call.Args()[1])
	if left == nil || right == nil {
		return nil
	}
	apply = withNumericStrings(function, apply)
	return func(s *Scope) ref.Val {
		a := left(s)
		b := right(s)
		if a == nil || b == nil {
			return nil
		}
		if function == operators.Add && !isNumber(a) && !isNumber(b) { // CEL limits the cost of concatenations
			return nil
		}
		result := apply(a, b)
		if types.IsError(result) {
			return nil
		}
		return result
	}
}

// operand returns the operand for a column, a field of the payload or the type, and nil for any other path.
func (p path) operand() operand {
	switch {
	case p.variable == "row" && len(p.steps) == 1:
		return p.column
	case p.variable == "data":
		return p.field
	case p.variable == "type" && len(p.steps) == 0:
		return func(s *Scope) ref.Val { return types.String(s.view.Type) }
	}
	return nil
}

// column returns the value of the column that the path names, if it is a scalar.
func (p path) column(s *Scope) ref.Val {
	value, err := s.row.Column(p.steps[0].name)
	if err != nil || value.Kind == None || value.Kind == JSON {
		return nil
	}
	return columnValue(value)
}

// field returns the value at the path in the payload, if it is a scalar that every way of decoding agrees on.
func (p path) field(s *Scope) ref.Val {
	value, err := p.eval(s)
	if err != nil {
		return nil
	}
	switch value.Kind {
	case Null, Bool:
		return columnValue(value)
	case Text:
		if utf8.ValidString(value.Text) {
			return types.String(value.Text)
		}
	case Number:
		f, err := strconv.ParseFloat(value.Text, 64)
		if err == nil && len(value.Text) <= exactDigits && math.Abs(f) < maxExactInteger {
			return types.Double(f)
		}
	}
	return nil
}
