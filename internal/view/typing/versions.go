package typing

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sqlc-dev/meyer/ast"
)

// The history of a captured table has periods whose versions form no state of its database. A condition that depends on
// their times therefore either passes the times that it selects to sqlite.Conn.OnVersionTime, or sets
// Statement.SelectsAnyVersionTime.

// versionTime describes how a value depends on the times of a captured table's versions. It is zero if it does not.
type versionTime struct {
	// topic is set if the value is such a time, which may be truncated to a precision. isEnd is set for valid_to.
	topic     string
	precision time.Duration
	isEnd     bool
	// opaque is set for any other dependency.
	opaque bool
	// offset is the name of the column _from or _to, if the value comes from it. That is not a dependency on a time.
	offset string
}

// versionColumn describes a column with Captured.VersionsOf.
func versionColumn(topic, name string) versionTime {
	if name == "_from" || name == "_to" {
		return versionTime{offset: name}
	}
	return versionTime{topic: topic, isEnd: name == "valid_to"}
}

func (t versionTime) exists() bool { return t.topic != "" || t.opaque }

// or describes a value that is one of two.
func (t versionTime) or(other versionTime) versionTime {
	if t.exists() && other.exists() && t != other {
		return versionTime{opaque: true}
	}
	if other.exists() {
		return other
	}
	return cmp.Or(t, other)
}

// truncated describes a conversion of the value. precision is 0 unless the result is a time.
func (t versionTime) truncated(precision time.Duration) versionTime {
	if t.topic == "" || precision == 0 {
		return versionTime{opaque: t.exists()}
	}
	t.precision = max(t.precision, precision)
	return t
}

const day = 24 * time.Hour

// The precisions of the date functions without modifiers, of the formats of strftime, and of casts.
var (
	functionPrecisions = map[string]time.Duration{
		"julianday": time.Millisecond, "unixepoch": time.Second, "datetime": time.Second, "date": day,
	}
	formatPrecisions = map[string]time.Duration{
		"%Y": 366 * day, "%Y-%m": 31 * day, "%Y-%m-%d": day, "%F": day, "%Y-%m-%d %H:%M": time.Minute,
		"%Y-%m-%d %H:%M:%S": time.Second, "%F %T": time.Second, "%s": time.Second,
	}
	castPrecisions = map[Type]time.Duration{Timestamp: time.Nanosecond, dateText: day}
)

// traceVersions completes the value of an expression whose operands have been traced, and checks it if it is a condition.
func (r *rewriter) traceVersions(e ast.Expr, v value) value {
	if r.traced == nil || r.err != nil {
		return v
	}
	if slices.ContainsFunc(comparedPairs(e), r.selectsAtOffset) {
		r.result.SelectsAnyVersionTime = true
	}
	v.version = r.versionOf(e, v)
	if v.typ != Boolean && !v.version.exists() { // arithmetic, a cast or a function of an offset
		for _, operand := range e.Children() {
			v.version.offset = cmp.Or(v.version.offset, r.traced[operand].version.offset)
		}
	}
	if v.typ == Boolean && v.version.exists() {
		v = r.reportVersionTimes(e, v)
		v.version = versionTime{}
	}
	r.traced[e] = v
	return v
}

// traceQuery is like traceColumns, but also checks INTERSECT and EXCEPT, which compare all columns.
func (r *rewriter) traceQuery(q *ast.SelectStmt, columns []*column) {
	r.traceColumns(q, columns)
	if slices.ContainsFunc(q.Ops, func(op ast.CompoundOp) bool { return op.Op != "UNION" }) {
		r.selectBy(r.traced[q])
	}
}

// traceColumns records whether a query or a table returns version times.
func (r *rewriter) traceColumns(n ast.Node, columns []*column) {
	if r.traced != nil {
		var v value
		v.version.opaque = slices.ContainsFunc(columns, func(c *column) bool { return c.version.exists() })
		r.traced[n] = v
	}
}

// selectBy records that values select rows in a way that reports no times.
func (r *rewriter) selectBy(values ...value) {
	if slices.ContainsFunc(values, func(v value) bool { return v.version.exists() }) {
		r.result.SelectsAnyVersionTime = true
	}
}

func (r *rewriter) versionOf(e ast.Expr, v value) versionTime {
	switch e := e.(type) {
	case *ast.Ident, *ast.QualifiedRef, *ast.SubqueryExpr, *ast.ParenExpr:
		return v.version
	case *ast.ExistsExpr:
		return versionTime{}
	case *ast.NullCheckExpr:
		return versionTime{opaque: r.traced[e.X].version.opaque}
	case *ast.IsExpr:
		if fold(r.original(spanOf(unparen(e.Y))).sql) == "null" {
			return versionTime{opaque: r.traced[e.X].version.opaque}
		}
	case *ast.CastExpr:
		return r.traced[e.X].version.truncated(castPrecisions[v.typ])
	case *ast.FuncCall:
		return r.versionOfCall(fold(e.Name.Name), e.Args)
	case *ast.CaseExpr:
		r.selectBy(r.traced[e.Operand])
		for _, w := range e.Whens {
			r.selectBy(r.traced[w.When])
		}
	}
	return versionTime{opaque: slices.ContainsFunc(e.Children(), r.hasVersionTime)}
}

func (r *rewriter) hasVersionTime(n ast.Node) bool {
	if v, isTraced := r.traced[n]; isTraced {
		return v.version.exists()
	}
	return r.spend(nameWork) && slices.ContainsFunc(n.Children(), r.hasVersionTime)
}

func (r *rewriter) versionOfCall(name string, args []ast.Expr) (result versionTime) {
	for i, arg := range args {
		t := r.traced[arg].version
		switch {
		case name == "count": // a test for NULL
			t = versionTime{opaque: t.opaque}
		case name == "min", name == "max", returnsArgument(name, i, len(args)):
		case name == "strftime" && len(args) == 2:
			format, _ := r.traced[args[0]].stringLiteral()
			t = t.truncated(formatPrecisions[format])
		case len(args) == 1:
			t = t.truncated(functionPrecisions[name])
		default:
			t = t.truncated(0)
		}
		result = result.or(t)
	}
	return result
}

// comparedPair is two operands that a condition compares. Unless isEquality is set, it asks whether low precedes high.
type comparedPair struct {
	low, high  ast.Expr
	isEquality bool
}

// maxComparedPairs keeps an edited condition within SQLite's limit on depth.
const maxComparedPairs = 100

// comparedPairs returns the comparisons of which a condition consists, or nil.
func comparedPairs(e ast.Expr) (pairs []comparedPair) {
	switch e := e.(type) {
	case *ast.BinaryExpr:
		switch e.Op {
		case ast.OpEq, ast.OpNe:
			return []comparedPair{{e.X, e.Y, true}}
		case ast.OpLt, ast.OpLe:
			return []comparedPair{{e.X, e.Y, false}}
		case ast.OpGt, ast.OpGe:
			return []comparedPair{{e.Y, e.X, false}}
		}
	case *ast.IsExpr:
		return []comparedPair{{e.X, e.Y, true}}
	case *ast.BetweenExpr:
		return []comparedPair{{e.Lo, e.X, false}, {e.X, e.Hi, false}}
	case *ast.InExpr:
		for _, item := range e.List {
			pairs = append(pairs, comparedPair{e.X, item, true})
		}
	}
	return pairs
}

// selectsAtOffset reports whether a pair selects the versions that had begun, or had not ended, at an arbitrary offset.
func (r *rewriter) selectsAtOffset(p comparedPair) bool {
	low, high := r.traced[p.low].version.offset, r.traced[p.high].version.offset
	return !p.isEquality && (low == "_from" && high == "" || low == "" && high == "_to")
}

// reportVersionTimes edits a condition on version times. Each report is a term of its own, so the condition keeps its indexes.
func (r *rewriter) reportVersionTimes(e ast.Expr, v value) value {
	pairs := comparedPairs(e)
	isUnderstood := len(pairs) > 0 && len(pairs) <= maxComparedPairs && !isRandom(v.sql)
	terms := []string{parametersOf(e)}
	for i := 0; i < len(pairs) && isUnderstood; i++ {
		var reports []string
		reports, isUnderstood = r.versionReports(pairs[i])
		terms = append(terms, reports...)
	}
	if !isUnderstood {
		r.selectBy(v)
	} else if len(terms) > 1 {
		v.sql = "(" + strings.Join(terms, " and ") + " and " + r.withNumberedParameters(v).sql + ")"
		r.spend(len(v.sql))
	}
	return v
}

// parametersOf returns a true condition with the parameters of an expression, so that they keep their numbers.
func parametersOf(e ast.Expr) string {
	var parameters []*ast.BindParam
	ast.Walk(e, func(n ast.Node) bool {
		if p, ok := n.(*ast.BindParam); ok {
			parameters = append(parameters, p)
		}
		return true
	})
	slices.SortFunc(parameters, func(a, b *ast.BindParam) int { return a.Pos() - b.Pos() })
	var names []string
	for _, p := range parameters {
		names = append(names, p.Raw)
	}
	return "(1 or 0 in (" + strings.Join(names, ", ") + "))"
}

// versionReports returns the calls that report the times with which a pair compares versions, or false if those are unknown.
func (r *rewriter) versionReports(p comparedPair) (calls []string, ok bool) {
	low, hasLow := r.traced[p.low] // a row value has no entry
	high, hasHigh := r.traced[p.high]
	if !hasLow || !hasHigh || low.version.opaque || high.version.opaque {
		return nil, false
	}
	inOneRow := low.column != nil && high.column != nil && low.column.source == high.column.source
	if inOneRow && low.version.exists() && high.version.exists() && low.column.source.isTable {
		return nil, true // the two ends of one version
	}
	// Of two version times, one suffices. The choice avoids the initial snapshot, in which most versions begin.
	bound := high
	if !low.version.exists() || high.version.exists() && p.isEquality && low.version.isEnd {
		bound = low
	}
	precision := strconv.FormatInt(int64(max(low.version.precision, high.version.precision)), 10)
	for _, topic := range slices.Compact([]string{low.version.topic, high.version.topic}) {
		if topic != "" {
			quoted := "'" + strings.ReplaceAll(topic, "'", "''") + "'"
			calls = append(calls, call("version_time", quoted, r.withNumberedParameters(bound.plain()).sql, precision))
		}
	}
	return calls, true
}
