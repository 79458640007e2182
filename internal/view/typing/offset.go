package typing

import (
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/apd/v3"
	"github.com/sqlc-dev/meyer/ast"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// maxOffsetPlaces is the highest power of ten in an int64.
const maxOffsetPlaces = 18

// scaleOffsets multiplies the offsets of RANGE frames by the lowest power of ten that makes all of them integers. SQLite
// allows no function in an offset, so they must be evaluated before the statement runs.
func (r *rewriter) scaleOffsets(offsets []ast.Expr) (scaled []int64, places int, ok bool) {
	var values []*apd.Decimal
	for _, e := range offsets {
		d := r.offsetValue(e)
		if d == nil || d.Sign() < 0 {
			return nil, 0, false
		}
		d.Reduce(d)
		places = max(places, -int(d.Exponent))
		values = append(values, d)
	}
	for _, d := range values {
		d.Exponent += int32(places)
		n, err := d.Int64()
		if err != nil {
			return nil, 0, false
		}
		scaled = append(scaled, n)
	}
	return scaled, places, places <= maxOffsetPlaces
}

// offsetContext fails instead of rounding. Its limits exceed those of any offset that can be scaled.
var offsetContext = apd.Context{Precision: 40, MaxExponent: 40, MinExponent: -40, Traps: apd.DefaultTraps | apd.Inexact}

var offsetOperators = map[string]func(d, x, y *apd.Decimal) (apd.Condition, error){
	"+": offsetContext.Add, "-": offsetContext.Sub, "*": offsetContext.Mul,
}

// offsetValue returns the exact value of an offset, or nil if that is unknown.
func (r *rewriter) offsetValue(e ast.Expr) *apd.Decimal {
	if !r.spend(nodeWork) {
		return nil
	}
	switch e := unparen(e).(type) {
	case *ast.Literal:
		if e.Kind == ast.LitString {
			return parseOffset(e.Value)
		}
		return parseOffset(strings.ReplaceAll(e.Raw, "_", ""))
	case *ast.BindParam:
		if r.ParameterText == nil {
			return nil
		}
		d := parseOffset(r.ParameterText(e.Number))
		for _, target := range strings.Split(e.Raw, "::")[1:] {
			d = castOffset(d, target)
		}
		return d
	case *ast.CastExpr:
		if e.Type != nil {
			return castOffset(r.offsetValue(e.X), r.original(spanOf(e.Type)).sql)
		}
	case *ast.BinaryExpr:
		operate := offsetOperators[e.Op.String()]
		x, y := r.offsetValue(e.X), r.offsetValue(e.Y)
		if operate == nil || x == nil || y == nil {
			return nil
		}
		if _, err := operate(x, x, y); err == nil {
			return x
		}
	}
	return nil
}

func parseOffset(text string) *apd.Decimal {
	digits, ok := sqlite.Decimal(text)
	if !ok {
		return nil
	}
	d, _, err := offsetContext.NewFromString(digits)
	if err != nil {
		return nil
	}
	return d
}

// castOffset returns d if a cast to the target leaves its value unchanged, and otherwise nil. d may be nil.
func castOffset(d *apd.Decimal, target string) *apd.Decimal {
	to := func(t Type) bool { return slices.Contains(parameterCasts[t], fold(target)) }
	if d == nil || to(Decimal) || to(Real) {
		return d
	}
	if _, err := d.Int64(); err == nil && to(Integer) {
		return d
	}
	return nil
}

func (r *rewriter) isZero(e ast.Expr) bool {
	if p, ok := unparen(e).(*ast.BindParam); ok {
		return p.Number >= 1 && p.Number <= len(r.Zeros) && r.Zeros[p.Number-1]
	}
	literal, ok := unparen(e).(*ast.Literal)
	if !ok {
		return false
	}
	n, err := strconv.ParseFloat(literal.Raw, 64)
	return err == nil && n == 0
}
