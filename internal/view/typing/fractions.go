package typing

import (
	"cmp"
	"slices"
	"strings"

	"github.com/sqlc-dev/meyer/ast"
)

// In the source databases, 0.35, an average of integers and a cast to numeric are decimals. Here they are ordinary numbers,
// and programs rely on that type. An operation on captured values is therefore exact, but returns the nearest double.
// The statement's other operations must round in the same way, because their results may be compared.

// isExactInSource reports whether v is an ordinary number that the source database has as an integer or a decimal.
func (v value) isExactInSource() bool {
	return v.fits(Integer) || (v.decimalInSource && v.typ.isNumber())
}

// yieldDecimal returns origin.decimalInSource for a number that is computed from several values.
func yieldDecimal(values ...value) bool {
	return every(values, value.isExactInSource) && slices.ContainsFunc(values, func(v value) bool { return v.decimalInSource })
}

func anyCaptured(values ...value) bool {
	return slices.ContainsFunc(values, func(v value) bool { return v.captured })
}

// onlyRounds reports whether an operation may have a rounding error in SQLite, but otherwise has the exact result.
func onlyRounds(e ast.Expr, x, y value) bool {
	switch operatorOf(e) {
	case ast.OpAdd, ast.OpSub, ast.OpMul:
		return true
	case ast.OpDiv:
		return x.typ == Real || y.typ == Real
	}
	return false
}

// takesForExact reports whether v is an untyped value that must round like an integer, because the statement has an exact
// operation. If one turns up later, editRoot repeats the pass.
func (r *rewriter) takesForExact(v value) bool {
	isUntyped := v.typ == Unknown || v.typ == number || v.typ == Text
	if !isUntyped || v.mayBeFloat() || (v.captured && r.readsMySQL) { // MySQL converts text and JSON to floats
		return false
	}
	r.assumedNoNearest = r.assumedNoNearest || !r.hasNearest
	return r.hasNearest
}

// coerce prepares an untyped value for nearestResult.
func (v value) coerce() value {
	v.coerced = "((" + v.sql + ") + 0)"
	if !v.canBeExact() {
		v.exact = v.coerced
	}
	return v
}

// nearestOperand is like operand, for an exact function whose result becomes an ordinary number.
func (v value) nearestOperand() string { return cmp.Or(v.coerced, v.operand()) }

// nearestResult computes an operator exactly, and returns the nearest double.
func (r *rewriter) nearestResult(e ast.Expr, operator string, x, y value) value {
	v := r.compose(e, traits{typ: number, origin: origin{decimalInSource: true}}, x, y)
	if x.typ == Real || y.typ == Real {
		v.typ = Real
	}
	v.exact = call(operator, x.operand(), y.operand())
	v.coerced = call(operator, x.nearestOperand(), y.nearestOperand())
	v.digits = v.coerced
	v.sql = call("plain", v.coerced)
	r.hasNearest = true
	r.spend(len(v.exact) + len(v.sql))
	return v
}

// nearestFor returns v as an operand next to c. If that is captured, a constant such as 1 - 0.9 is computed exactly.
func (v value) nearestFor(c value) value {
	if c.captured && v.decimalInSource && v.exact != "" && v.literal == nil {
		v.sql = call("plain", v.nearestOperand())
	}
	return v
}

// needsExactCall reports whether SQLite's own function would differ from the source database for ordinary numbers.
func (r *rewriter) needsExactCall(function string, args []value) bool {
	if len(args) == 0 || !every(args, value.isExactInSource) {
		return false
	}
	switch function {
	case "round", "mod": // SQLite ignores negative places, and converts large integers to doubles
		return len(args) == 2 && (anyCaptured(args...) || (isDigits(args[1].sql) && r.followsSource()))
	case "sum", "total", "avg":
		return args[0].decimalInSource && r.followsSource()
	}
	return false
}

// returnsDecimal returns origin.decimalInSource for the result of one of exactFunctions.
func returnsDecimal(function string, args []value) bool {
	alsoOfIntegers := function == "avg" || len(args) == 2
	return yieldDecimal(args...) || (alsoOfIntegers && every(args, value.isExactInSource))
}

// floatFunctions return a float in the source databases, even for integers.
var floatFunctions = strings.Fields(
	"pow power sqrt exp ln log log2 log10 sin cos tan asin acos atan atan2 sinh cosh tanh asinh acosh atanh degrees radians pi")

// resultSourceType returns the source type of a function's result, or nil if its captured arguments determine that.
func (r *rewriter) resultSourceType(function string, result Type, args []value) *SourceType {
	switch {
	case slices.Contains(floatFunctions, function):
		return computedFloat
	case function == "mod" && !r.readsMySQL && every(args, func(v value) bool { return v.fits(Integer) }):
		return postgresRemainder
	case result != Integer || !resultTypes[function].isNumber():
		return nil
	case r.readsMySQL, slices.Contains([]string{"floor", "ceil", "ceiling", "trunc", "sign"}, function):
		return mysqlInteger
	case function == "count", function == "sum":
		return postgresBigint
	}
	return nil
}

// isCast reports whether v is the result of a cast.
func (v value) isCast() bool { return v.affinity && v.column == nil }

// mayBeFloat reports whether some values of v are known to be in floating point.
func (v value) mayBeFloat() bool {
	return v.typ == Real || v.isFloat() || (v.keepsFraction && !v.isCast())
}

// checkIntegerQuotient warns if the source database would keep the fraction of the quotient of x and y.
func (r *rewriter) checkIntegerQuotient(quotient, x, y value) {
	switch {
	case x.isCast() && x.sourceType == nil:
	case quotient.sourceType == nil && r.readsMySQL && anyCaptured(x, y) && !allInPostgres([]value{x, y}): // as in (a = 1) / 2
		r.differs(r.warningAbout(quotient, "drops its fraction", mysqlInteger.advice))
	default:
		r.use(opIntegerDivision, quotient)
	}
}

// checkRemainderQuotient warns if PostgreSQL would divide two integers, of which one is a result of mod.
func (r *rewriter) checkRemainderQuotient(operands ...value) {
	isRemainder := func(v value) bool { return v.sourceType == postgresRemainder }
	at := slices.IndexFunc(operands, isRemainder)
	if at >= 0 && every(operands, func(v value) bool { return v.typ == Integer || isRemainder(v) }) {
		r.differs(operands[at].warning(opIntegerDivision.String()))
	}
}
