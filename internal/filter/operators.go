package filter

import (
	"math/big"
	"slices"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/overloads"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
	"cel.dev/cel-go/interpreter"
)

var arithmetics = map[string]arithmetic{
	operators.Add:      {fixed.add, (*big.Rat).Add, method(traits.Adder.Add)},
	operators.Subtract: {fixed.subtract, (*big.Rat).Sub, method(traits.Subtractor.Subtract)},
	operators.Multiply: {fixed.multiply, (*big.Rat).Mul, method(traits.Multiplier.Multiply)},
	operators.Divide:   {nil, quotient, method(traits.Divider.Divide)},
}

var conversions = map[string]func(args ...ref.Val) ref.Val{
	overloads.TypeConvertDouble:    toDouble,
	overloads.TypeConvertInt:       toInteger(types.IntType),
	overloads.TypeConvertUint:      toInteger(types.UintType),
	overloads.TypeConvertTimestamp: toTimestamp,
}

var comparisons = map[string]func(a, b ref.Val) ref.Val{
	operators.Equals:        func(a, b ref.Val) ref.Val { return types.Bool(equal(a, b)) },
	operators.NotEquals:     func(a, b ref.Val) ref.Val { return types.Bool(!equal(a, b)) },
	operators.In:            contains,
	operators.Less:          ordered(func(order types.Int) bool { return order < 0 }),
	operators.LessEquals:    ordered(func(order types.Int) bool { return order <= 0 }),
	operators.Greater:       ordered(func(order types.Int) bool { return order > 0 }),
	operators.GreaterEquals: ordered(func(order types.Int) bool { return order >= 0 }),
}

// mixedArithmetic declares the arithmetic operators for a double and an integer.
func mixedArithmetic() (options []cel.EnvOption) {
	for name := range arithmetics {
		for _, integer := range []*cel.Type{cel.IntType, cel.UintType} {
			options = append(options, cel.Function(name,
				cel.Overload(name+"double_"+integer.String(), []*cel.Type{cel.DoubleType, integer}, cel.DoubleType),
				cel.Overload(name+integer.String()+"_double", []*cel.Type{integer, cel.DoubleType}, cel.DoubleType)))
		}
	}
	return options
}

// replaceOperator substitutes this package's arithmetic, conversions and comparisons for those of the library.
func (l *Language) replaceOperator(i interpreter.InterpretableV2) (interpreter.InterpretableV2, error) {
	call, ok := i.(interpreter.InterpretableCall)
	if !ok {
		return i, nil
	}
	function, args := call.Function(), slices.Clone(call.Args())
	if convert, ok := conversions[function]; ok {
		return interpreter.NewCall(call.ID(), function, call.OverloadID(), args, convert), nil
	}
	if op, ok := arithmetics[function]; ok {
		return &binaryCall{call, args, l.operator(function, op.apply)}, nil
	}
	compare := comparisons[function]
	if compare == nil {
		return i, nil
	}
	if !slices.ContainsFunc(args, isConstant) { // a constant operand bounds the cost
		compare = guardComparison(function, compare)
	}
	if function == operators.In {
		args[0] = nearestOf{args[0]} // the library replaces a search in a constant list with a lookup of this operand
	}
	return &binaryCall{call, args, l.operator(function, compare)}, nil
}

// operator returns the language's variant of an operator.
func (l *Language) operator(function string, apply binary) binary {
	if l.isForRules {
		return withNumericStrings(function, apply)
	}
	return apply
}

// binaryCall is a call with another implementation. Unlike interpreter.NewCall, it does not allocate when it runs.
type binaryCall struct {
	interpreter.InterpretableCall
	args  []interpreter.InterpretableV2
	apply func(a, b ref.Val) ref.Val
}

// Args returns the operands.
func (c *binaryCall) Args() []interpreter.InterpretableV2 { return c.args }

// Eval evaluates the call.
func (c *binaryCall) Eval(vars interpreter.Activation) ref.Val {
	return interpreter.EvalActivation(vars, c.Exec)
}

// Exec evaluates the call and counts its steps, which the library leaves to each node of a program.
func (c *binaryCall) Exec(frame *interpreter.ExecutionFrame) ref.Val {
	a, b := c.args[0].Exec(frame), c.args[1].Exec(frame)
	result := c.resultOf(a, b)
	if steps := frame.CostTracker(); steps != nil {
		steps.EvalBinary(frame, c.ID(), c, a, b, result)
	}
	return result
}

func (c *binaryCall) resultOf(a, b ref.Val) ref.Val {
	switch {
	case types.IsError(a):
		return a
	case types.IsError(b):
		return b
	}
	return types.LabelErrNode(c.ID(), c.apply(a, b))
}

// nearestOf applies nearest to the value of an operand.
type nearestOf struct{ interpreter.InterpretableV2 }

// Eval evaluates the operand.
func (n nearestOf) Eval(vars interpreter.Activation) ref.Val {
	return interpreter.EvalActivation(vars, n.Exec)
}

// Exec evaluates the operand.
func (n nearestOf) Exec(frame *interpreter.ExecutionFrame) ref.Val {
	return nearest(n.InterpretableV2.Exec(frame))
}

// method converts the method of a trait to a function that fails if its first operand lacks the trait.
func method[T any](call func(T, ref.Val) ref.Val) func(a, b ref.Val) ref.Val {
	return func(a, b ref.Val) ref.Val {
		if receiver, ok := a.(T); ok {
			return call(receiver, b)
		}
		return types.NoSuchOverloadErr()
	}
}

func ordered(predicate func(order types.Int) bool) func(a, b ref.Val) ref.Val {
	return method(func(a traits.Comparer, b ref.Val) ref.Val {
		result := a.Compare(nearest(b))
		if order, ok := result.(types.Int); ok {
			return types.Bool(predicate(order))
		}
		return result
	})
}

// equal is CEL's equality, with each longDouble replaced by the nearest double, and each protoInt by the form of its
// counterpart.
func equal(a, b ref.Val) bool {
	switch a := a.(type) {
	case traits.Mapper:
		other, ok := b.(traits.Mapper)
		return ok && a.Size() == other.Size() && every(a, func(key ref.Val) bool {
			value, found := other.Find(key)
			return found && equal(a.Get(key), value)
		})
	case traits.Lister:
		other, ok := b.(traits.Lister)
		if !ok || a.Size() != other.Size() {
			return false
		}
		it := other.Iterator()
		return every(a, func(element ref.Val) bool { return equal(element, it.Next()) })
	}
	return types.Equal(operandFor(a, b), nearest(operandFor(b, a))) == types.True
}

func contains(v, in ref.Val) ref.Val {
	switch in := in.(type) {
	case traits.Mapper:
		return in.Contains(keyFor(v, in))
	case traits.Lister:
		return types.Bool(!every(in, func(element ref.Val) bool { return !equal(v, element) }))
	}
	return types.NoSuchOverloadErr()
}

// every reports whether a condition holds for all elements of a list or all keys of a map.
func every(all traits.Iterable, predicate func(ref.Val) bool) bool {
	for it := all.Iterator(); it.HasNext() == types.True; {
		if !predicate(it.Next()) {
			return false
		}
	}
	return true
}
