package typing

import (
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// The source databases round the halves of a float to even, and round in a cast to an integer. SQLite does neither.

// floatOrigin returns the origin of a number that is computed from several values, if one is a captured float.
func floatOrigin(values ...value) origin {
	for _, v := range values {
		if v.isFloat() {
			return v.as(computedFloat)
		}
	}
	return origin{}
}

// decimalOrigin is like floatOrigin, for decimals.
func decimalOrigin(values ...value) origin {
	if i := slices.IndexFunc(values, value.isCapturedDecimal); i >= 0 {
		return values[i].as(exactDecimal)
	}
	return origin{}
}

func (v value) isCapturedDecimal() bool { return v.typ == Decimal && v.sourceType != nil }

func (v value) isFloat() bool {
	return v.sourceType == double || v.sourceType == single || v.sourceType == computedFloat
}

// checkRound returns the first argument of round with the check that it needs.
func (r *rewriter) checkRound(args []value) value {
	x := args[0]
	hasNegativePlaces := len(args) > 1 && strings.HasPrefix(args[1].sql, "-")
	if hasNegativePlaces && x.captured && x.typ != Decimal && !r.needsExactCall("round", args) {
		r.differs(r.warningAbout(x, "is rounded only to an integer", "write round(cast(x as decimal), -2)"))
		return x
	}
	if !x.isFloat() || x.typ == Decimal || (len(args) > 1 && !r.readsMySQL) { // PostgreSQL has no such function
		return x
	}
	warning := x.warningWith("rounding its halves", "write round(cast(x as real)) to round them away from zero, or "+
		"iif(abs(mod(x, 1)) = 0.5, 2 * round(x / 2), round(x)) to round them to even")
	if len(args) == 1 {
		return r.conform(x, sqlite.RoundedForm, warning)
	}
	places, err := strconv.ParseUint(args[1].sql, 10, 8)
	if err != nil {
		r.differs(warning)
		return x
	}
	return r.conform(x, sqlite.RoundedForm+sqlite.Form(places), warning)
}

// checkTruncation returns the operand of a cast to an integer with the check that it needs.
func (r *rewriter) checkTruncation(x value) value {
	isDecimal := x.captured && (x.typ == Decimal || x.decimalInSource)
	if !x.isFloat() && !isDecimal {
		return x
	}
	const advice = "write cast(round(x) as integer) to round it, or cast(trunc(x) as integer) to drop the fraction"
	return r.conform(x, sqlite.TruncatedForm, r.warningAbout(x, "is truncated by the cast to an integer", advice))
}
