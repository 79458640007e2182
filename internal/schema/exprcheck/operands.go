package exprcheck

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/lazy"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

// checkOperands reports the operators and functions whose operands have the wrong types.
func (a *analysis) checkOperands(s *site) {
	for _, e := range s.typedEvaluations() {
		for _, f := range e.mismatches {
			a.reportFor(s, e, f)
		}
	}
}

// typedEvaluations returns the evaluations whose types must fit. An expression that calls type() has none, because its
// branches handle different types.
func (s *site) typedEvaluations() []*evaluation {
	if s.syntax.Contains(isCall("type")) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.evaluations), (*evaluation).isSuperseded)
}

var numericText = lazy.Regexp(`^-?(0|[1-9][0-9]*)(\.[0-9]+)?$`)

func isNumericFormat(format string) bool {
	return format == declared.Decimal || format == declared.Int64 || format == declared.Uint64
}

// isNumericText reports whether the value may be a string that holds a number.
func (v value) isNumericText() bool {
	return slices.ContainsFunc(v, func(t term) bool {
		class, format := t.typ.Class()
		return class == declared.String && isNumericFormat(format)
	})
}

// holdsNumber reports whether a string is a number, by its type or as a literal.
func (v value) holdsNumber() bool {
	return v.isNumericText() || numericText().MatchString(v.literal().Text)
}

func (t term) isDecimal() bool {
	_, format := t.typ.Class()
	return format == declared.Decimal
}

// isTimeText reports whether the value may be a string that holds a time.
func (v value) isTimeText() bool {
	return slices.ContainsFunc(v, func(t term) bool {
		_, format := t.typ.Class()
		return formatColumns[format] == "timestamp"
	})
}

// mayHoldNumber reports whether a rule may be able to read a string or a number as a number.
func (v value) mayHoldNumber() bool {
	if v.literal().Kind == filter.Text {
		return numericText().MatchString(v.literal().Text)
	}
	return !v.isTimeText()
}

// actsAsText reports whether a value is a 64-bit integer of a Protobuf state, which is also its decimal text.
func (e *evaluation) actsAsText(v value) bool {
	return slices.ContainsFunc(v, func(t term) bool {
		_, format := t.typ.Class()
		return t.variable == "state" && isNumericFormat(format) && (e.state.typ.IsMessage() || e.state.isAssumed)
	})
}

// converted returns an operand inside the conversion that it needs, for a remedy.
func converted(v value, function string) string {
	operand := v.path()
	switch {
	case v.literal().Kind != filter.None:
		operand = string(v.literal().AppendJSON(nil))
	case operand == "" || strings.Contains(operand, "[]"):
		operand = "…"
	}
	if v.class() != declared.String {
		return operand
	}
	return function + "(" + operand + ")"
}

// conversionFor returns the function that converts the strings among operands to what they hold, or "".
func conversionFor(operands ...value) string {
	switch {
	case slices.ContainsFunc(operands, value.isNumericText):
		return "double"
	case slices.ContainsFunc(operands, value.isTimeText):
		return "timestamp"
	}
	return ""
}

const convertRemedy = "correct the expression, or convert the value with double(), int(), string() or timestamp()"

// mismatch records that a binary operator does not fit its operands. cause is a format for their descriptions.
func (e *evaluation) mismatch(operator string, a, b value, cause string) {
	f := Finding{Type: OperandType, Cause: fmt.Sprintf(cause, a, b), Remedy: convertRemedy}
	if function := conversionFor(a, b); function != "" {
		f.Remedy = fmt.Sprintf("write %s %s %s", converted(a, function), operator, converted(b, function))
		f.misusesText = true
	}
	e.mismatches = append(e.mismatches, f)
}

// areCompatible reports whether two operands can have the same class, after the conversions that operators apply.
func (e *evaluation) areCompatible(a, b value, convertsStrings bool) bool {
	x, y := a.class(), b.class()
	if x == y || x == declared.Opaque || y == declared.Opaque || a.path() == "" && b.path() == "" {
		return true
	}
	isMixed := x == declared.String && y == declared.Number || x == declared.Number && y == declared.String
	convertsStrings = convertsStrings && a.mayHoldNumber() && b.mayHoldNumber()
	return isMixed && (convertsStrings || e.actsAsText(a) || e.actsAsText(b))
}

// isRule reports whether operators read the numbers in strings.
func (e *evaluation) isRule() bool { return e.row != nil }

func areStrings(a, b value) bool { return a.class() == declared.String && b.class() == declared.String }

// compare checks ==, != or in.
func (e *evaluation) compare(n *filter.Syntax, a, b value) {
	operator := n.Name
	if n.Name == "in" {
		e.requireClass("in", b, declared.Array, declared.Object)
		operator, b = "==", b.elements()
	}
	if !e.areCompatible(a, b, e.isRule() && n.Name != "in") {
		e.mismatch(operator, a, b, "compares %s with %s, which are never equal")
		return
	}
	if areStrings(a, b) && a.holdsNumber() && b.holdsNumber() && slices.ContainsFunc(either(a, b), term.isDecimal) {
		// It does not set misusesText, because the digits in a sample may be an ID.
		e.mismatches = append(e.mismatches, Finding{
			Type: OperandType, Cause: fmt.Sprintf("compares %s and %s as text, in which 1.0 differs from 1.00", a, b),
			Remedy: fmt.Sprintf("write %s %s %s", converted(a, "double"), operator, converted(b, "double")),
		})
	}
	e.recordComparisons(n, a, literalsOf(n.Args[1]))
	e.recordComparisons(n, b, literalsOf(n.Args[0]))
}

func (e *evaluation) checkOrdering(operator string, a, b value) {
	switch {
	case areStrings(a, b) && conversionFor(a, b) != "":
		e.mismatch(operator, a, b, "orders %s and %s as text")
	case areStrings(a, b) && (a.isDurationText() || b.isDurationText()):
		e.mismatches = append(e.mismatches, Finding{
			Type: OperandType, Cause: fmt.Sprintf("orders %s and %s as text", a, b),
			Remedy: "store the duration as a number, or convert a Protobuf Duration with duration()",
		})
	case !e.areCompatible(a, b, e.isRule()), a.class() == declared.Array, a.class() == declared.Object:
		e.mismatch(operator, a, b, "cannot order %s and %s")
	}
}

// arithmetic checks +, -, * or /, and returns its result.
func (e *evaluation) arithmetic(n *filter.Syntax, a, b value) value {
	isSum := n.Name == "+"
	hasText := a.class() == declared.String || b.class() == declared.String
	isNeverNumber := func(v value) bool {
		isText := v.class() == declared.String && (!e.isRule() || !v.mayHoldNumber())
		return v.class() == declared.Boolean || v.class() == declared.Object || !isSum && (isText || v.class() == declared.Array)
	}
	switch {
	case slices.ContainsFunc(n.Args, func(arg *filter.Syntax) bool { return arg.IsDuration || arg.Kind == filter.Time }):
		return e.timeArithmetic(n, a, b)
	case isSum && a.class() == declared.Array && b.class() == declared.Array:
		return listOf(either(a.elements(), b.elements()))
	case isSum && areStrings(a, b):
		return e.join(a, b)
	case !e.areCompatible(a, b, e.isRule()), isNeverNumber(a), isNeverNumber(b):
		e.mismatch(n.Name, a, b, "cannot apply "+n.Name+" to %s and %s")
		return unknown
	case isSum && hasText && (e.actsAsText(a) || e.actsAsText(b)):
		return value{{typ: stringType}}
	case n.IsInteger, a.class() != declared.Number && b.class() != declared.Number:
		return staticValue(n)
	}
	keepsFraction := (isSum || n.Name == "-") && slices.ContainsFunc(either(a, b), term.mayHaveFraction)
	return value{{typ: numberType, isComputed: true, mayBeWhole: !keepsFraction}}
}

func (e *evaluation) negate(v value) value {
	e.requireClass("-", v, declared.Number)
	return value{{typ: numberType, isComputed: true, mayBeWhole: !slices.ContainsFunc(v, term.mayHaveFraction)}}
}

// checkIndex checks the selection of an element. The names of members are strings.
func (e *evaluation) checkIndex(of, at value) {
	if at.class() == declared.Number && !e.actsAsText(at) {
		e.requireClass("a numeric index", of, declared.Array)
	} else {
		e.requireClass("an index", of, declared.Array, declared.Object)
	}
}

// timeArithmetic checks an operator that has a time or a duration as an operand.
func (e *evaluation) timeArithmetic(n *filter.Syntax, a, b value) value {
	for _, operand := range []value{a, b} {
		e.requireClass(n.Name, operand, classTime)
	}
	return staticValue(n)
}

// join checks the concatenation of two strings.
func (e *evaluation) join(a, b value) value {
	if a.holdsNumber() && b.holdsNumber() && conversionFor(a, b) != "" {
		e.mismatch("+", a, b, "joins %s and %s as text instead of adding them")
		return unknown
	}
	isField := func(v value) bool { return v.path() != "" || v[0].isJoined }
	return value{{typ: stringType, isJoined: isField(a) && isField(b)}}
}

// mayHaveFraction reports whether the term's type allows numbers that are not integers.
func (t term) mayHaveFraction() bool {
	class, format := t.typ.Class()
	return !t.mayBeWhole && (class == declared.Number || format == declared.Decimal)
}

// checkFunction checks the first argument of a function.
func (e *evaluation) checkFunction(name string, args []value) {
	switch name {
	case "!":
		e.requireClass(name, args[0], declared.Boolean)
	case "round", "floor", "ceil", "abs":
		e.requireClass(name, args[0], declared.Number)
	case "sum":
		e.requireClass(name, args[0], declared.Array)
		e.requireClass(name, args[0].elements(), declared.Number)
	case "join":
		e.requireClass(name, args[0], declared.Array)
	case "size":
		e.requireClass(name, args[0], declared.String, declared.Array, declared.Object)
	case "double", "int", "uint", "timestamp":
		e.requireClass(name, args[0], declared.String, declared.Number, classTime)
	case "string":
		e.requireClass(name, args[0], declared.String, declared.Number, declared.Boolean, classTime)
	case "lower", "upper", "lowerAscii", "upperAscii", "trim", "indexOf", "substring", "replace", "split",
		"startsWith", "endsWith", "contains", "matches", "parseJSON", "base64Decode":
		e.requireClass(name, args[0], declared.String)
	case "getFullYear", "getMonth", "getDate", "getDayOfMonth", "getDayOfWeek", "getDayOfYear",
		"getHours", "getMinutes", "getSeconds", "getMilliseconds":
		e.requireClass(name, args[0], classTime)
	}
}

// requireClass records a mismatch if an operand is a field that has none of some classes. The compiler checks the others.
func (e *evaluation) requireClass(operation string, v value, classes ...declared.Class) {
	isAccepted := v.class() == declared.Opaque || slices.Contains(classes, v.class()) ||
		slices.Contains(classes, declared.String) && e.actsAsText(v)
	if isAccepted || v.path() == "" {
		return
	}
	f := Finding{Type: OperandType, Cause: fmt.Sprintf("cannot apply %s to %s", operation, v), Remedy: convertRemedy}
	if function := conversionFor(v); function != "" {
		f.Remedy = "convert it with " + function + "()"
		f.misusesText = true
	}
	e.mismatches = append(e.mismatches, f)
}
