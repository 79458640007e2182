package filter

import (
	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/overloads"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
	"cel.dev/cel-go/interpreter"
)

func (l *Language) programOptions() []cel.ProgramOption {
	return []cel.ProgramOption{
		cel.EvalOptions(cel.OptOptimize), cel.OptimizeRegex(precompiledRegex), cel.CostTracking(steps{}), cel.CostLimit(maxSteps), cel.InterruptCheckFrequency(64),
		cel.CustomDecoratorV2(l.replaceOperator),
	}
}

// abort ends the current evaluation as if it had exceeded the step limit. Unlike an error value, this cannot be
// absorbed by || or &&.
func abort(reason string) {
	panic(interpreter.EvalCancelledError{Cause: interpreter.CostLimitExceeded, Message: reason})
}

// guardComparison makes a comparison check its cost before it runs. The library charges for a call afterwards, but a
// list that is cheap to build can refer to the payload thousands of times.
func guardComparison(function string, compare func(a, b ref.Val) ref.Val) func(a, b ref.Val) ref.Val {
	return func(a, b ref.Val) ref.Val {
		if comparisonSteps(function, a, b) > maxSteps {
			abort("the operands of a comparison are too large for the fixed limit on evaluation steps")
		}
		return compare(a, b)
	}
}

func isConstant(i interpreter.InterpretableV2) bool {
	_, is := i.(interpreter.InterpretableConst)
	return is
}

const (
	// bytesPerStep is the number of string bytes that can be scanned in one step, at about one byte per nanosecond.
	bytesPerStep = 256
	// zoneSteps is the cost of looking up a time zone, which is read from a file.
	zoneSteps = 200
)

// steps computes the cost of function calls from their actual arguments, because an event's strings and lists can have
// any length.
type steps struct{}

// smallCosts holds the most common costs, so that CallCost can return a pointer without allocating.
var smallCosts = func() (list [256]uint64) {
	for i := range list {
		list[i] = uint64(i)
	}
	return list
}()

// CallCost returns the cost of a call. The CEL library invokes it after each call.
func (steps) CallCost(function, _ string, args []ref.Val, result ref.Val) *uint64 {
	n := callSteps(function, args) + digitSteps(result)
	if n < uint64(len(smallCosts)) {
		return &smallCosts[n]
	}
	return &n
}

func comparisonSteps(function string, a, b ref.Val) uint64 {
	switch function {
	case operators.Equals, operators.NotEquals:
		return 1 + minWeight(a, b)
	case operators.In, operators.OldIn:
		return 1 + inSteps(a, b)
	}
	return 1 + min(length(a), length(b))
}

func callSteps(function string, args []ref.Val) uint64 {
	switch function {
	case operators.Equals, operators.NotEquals, operators.In, operators.OldIn,
		operators.Less, operators.LessEquals, operators.Greater, operators.GreaterEquals:
		return comparisonSteps(function, args[0], args[1])
	case operators.Add:
		return 1 + length(args[0]) + length(args[1]) + digitSteps(args[0]) + digitSteps(args[1])
	case toTextFunction, toNumberFunction, toMapFunction:
		return 0
	case overloads.Matches:
		// precompiledRegex checks the program's cost separately, against the same limit
		return 1 + length(args[0])*bytesPerStep/charsPerStep
	}
	if f, ok := functions[function]; ok {
		return 1 + f.steps(args)
	}
	n := uint64(1)
	if function == operators.Divide && (args[0].Type() == types.DoubleType || args[1].Type() == types.DoubleType) {
		n += ratSteps
	}
	for _, a := range args {
		n += digitSteps(a)
		if s, ok := textBytes(a); ok {
			n += uint64(s / bytesPerStep)
		}
	}
	if len(args) == 2 && usesTimeZone(args) {
		n += zoneSteps
	}
	return n
}

// usesTimeZone reports whether a call is a time accessor with a time zone. No other function takes a timestamp and a
// string.
func usesTimeZone(args []ref.Val) bool {
	_, isTime := args[0].(types.Timestamp)
	_, isText := args[1].(types.String)
	return isTime && isText
}

func textBytes(v ref.Val) (int, bool) {
	switch v := v.(type) {
	case types.String:
		return len(v), true
	case types.Bytes:
		return len(v), true
	}
	return 0, false
}

// length returns the length of a string in steps, or the number of elements of a list or map, ignoring their contents.
func length(v ref.Val) uint64 {
	if n, ok := textBytes(v); ok {
		return uint64(n / bytesPerStep)
	}
	if sized, ok := v.(traits.Sizer); ok {
		if n, ok := sized.Size().(types.Int); ok {
			return uint64(n)
		}
	}
	return 0
}

func inSteps(v, in ref.Val) uint64 {
	switch list := in.(type) {
	case traits.Mapper:
		return length(v)
	case traits.Lister:
		if _, scalar := textBytes(v); scalar {
			return length(list) * (1 + length(v))
		}
		if _, compound := v.(traits.Sizer); compound {
			return weight(in, maxSteps)
		}
		return length(list)
	}
	return 0
}

// minWeight returns the smaller weight of two values, in time proportional to that weight.
func minWeight(a, b ref.Val) uint64 {
	for limit := uint64(16); ; limit = min(4*limit, maxSteps) {
		if w := weight(b, weight(a, limit)); w < limit || limit == maxSteps {
			return w
		}
	}
}

// weight returns the steps that it takes to traverse a value, or limit if that is less.
func weight(v ref.Val, limit uint64) uint64 {
	left := limit
	weigh(v, &left)
	return limit - left
}

func weigh(v ref.Val, left *uint64) {
	switch v := v.(type) {
	case traits.Mapper:
		weighAll(v.Iterator(), left, func(key ref.Val) {
			weigh(key, left)
			weigh(v.Get(key), left)
		})
	case traits.Lister:
		weighAll(v.Iterator(), left, func(element ref.Val) { weigh(element, left) })
	default:
		if n, ok := textBytes(v); ok {
			chargeSteps(left, uint64(n/bytesPerStep))
		}
	}
}

func weighAll(it traits.Iterator, left *uint64, one func(ref.Val)) {
	for it.HasNext() == types.True && *left > 0 {
		chargeSteps(left, 1)
		one(it.Next())
	}
}

func chargeSteps(left *uint64, n uint64) { *left -= min(n, *left) }
