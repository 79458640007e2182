package typing

import (
	"regexp"
	"strings"

	"github.com/sqlc-dev/meyer/ast"
)

// timeConversions lists the functions that return their only argument's time in another form.
var timeConversions = []string{"datetime", "julianday", "unixepoch"}

var versionColumn = regexp.MustCompile(`(?i)\bvalid_(from|to)\b`)

// rangeComparison is like comparison for an operator that orders its operands. If it selects the versions of a captured
// table that began until some time, it also passes that time to sqlite.Conn.OnVersionTime. The call is a term of its own,
// so the comparison keeps its indexes.
func (r *rewriter) rangeComparison(e ast.Expr, s *scope, operator string, rows ...row) value {
	if len(rows[0].fields) != 1 || len(rows[1].fields) != 1 {
		return r.comparison(e, s, operator, rows...)
	}
	start, at := rows[1].fields, rows[0].fields
	if operator == "<" || operator == "<=" {
		start, at = at, start
	}
	if !selectsVersions(start[0], at[0]) || isRandom(at[0].sql) || strings.Contains(at[0].exact, "?") {
		return r.comparison(e, s, operator, rows...)
	}
	report := call("version_time", "'"+strings.ReplaceAll(start[0].versionsOf, "'", "''")+"'", at[0].sql)
	at[0] = r.withNumberedParameters(at[0])
	v := r.comparison(e, s, operator, rows...)
	v.sql = "(" + report + " and " + v.sql + ")"
	return v
}

// selectsVersions reports whether start is the beginning of a version, and at is not a time of the same table's versions.
func selectsVersions(start, at value) bool {
	switch {
	case start.versionsOf == "":
		return false
	case strings.ContainsAny(start.sql, "?:@$"): // parameters must keep their order
		return false
	case at.versionsOf != "":
		return at.versionsOf != start.versionsOf
	}
	return !versionColumn.MatchString(at.sql)
}
