package typing

import (
	"strconv"

	"github.com/sqlc-dev/meyer/ast"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

func (r *rewriter) like(e *ast.LikeExpr, s *scope) value {
	name := fold(e.Op.Name)
	op := opLike
	if name == "match" { // a full-text search has no counterpart in the source database
		op = opNone
	}
	x := r.plainExprs(s, op, e.X)[0]
	operands := r.plainExprs(s, opText, e.Y, e.Escape)
	pattern, escape := operands[0], operands[1]
	if name == "like" && anyCaptured(x, pattern) {
		if e.Escape == nil {
			const advice = `add escape '\' to use it as an escape character, or escape '!' to match a backslash`
			warning := r.warningAbout(x, "is matched with a pattern in which a backslash escapes nothing", advice)
			pattern = r.conform(pattern, sqlite.UnescapedForm, warning)
		}
		pattern = r.checkLikeCollation(x, pattern, escape)
	}
	return r.compose(e, condition, x, pattern, escape)
}

// checkLikeCollation returns the pattern with a check that fails if the collation of an operand may change a match.
func (r *rewriter) checkLikeCollation(x, pattern, escape value) value {
	collated := x
	if x.sourceType.understands(opMatch) {
		collated = pattern
	}
	t := collated.sourceType
	if t.understands(opMatch) || !t.understands(opLike) || x.namesCollation() || pattern.namesCollation() {
		return pattern
	}
	escapeSQL := `'\'` // a parameter cannot be repeated before its place, so assume the usual character
	if escape.literal != nil {
		escapeSQL = escape.sql
	}
	check := r.checkFor(collated.warningWith("LIKE with letters outside ASCII",
		"write x collate nocase like y to ignore only the case of ASCII letters"))
	pattern.sql = call("check_like", pattern.sql, r.withNumberedParameters(x).sql, escapeSQL, strconv.Itoa(check))
	r.spend(len(pattern.sql))
	return pattern
}
