package query

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sqlc-dev/meyer/ast"
	"github.com/sqlc-dev/meyer/parser"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// periodFormat matches the formats of strftime whose result is constant within an hour.
var periodFormat = regexp.MustCompile(`^([^%]|%[YmdejFwuWUVGgHkIlpP])*$`)

// hourPrefix is the length of a timestamp up to its hour.
const hourPrefix = len("2006-01-02T15")

// countQuery is a statement whose syntax allows it to count hours instead of events.
type countQuery struct {
	start int    // the offset of SELECT, which may follow EXPLAIN
	edits []edit // make the statement read the table of counts
	// bounds is the number of bounds on recorded. All must be pushed down, because they may divide an hour.
	bounds int
}

// countable accepts a single SELECT from events that returns count(*), and uses recorded only in bounds and periods.
func countable(sql string) (q countQuery, ok bool) {
	core := parseSimpleSelect(sql)
	if core == nil || len(core.From) != 1 || !isPlainEvents(core.From[0]) {
		return countQuery{}, false
	}
	table := core.From[0].Name
	q.start = core.Pos()
	q.edits = []edit{{table.Pos(), table.End(), sqlite.Quote(countsName) + " as events"}}
	bounded := map[ast.Node]bool{}
	for _, condition := range appendConjuncts(nil, core.Where) {
		if operand, bounds := boundedOperand(condition); isRecorded(operand) {
			bounded[operand] = true
			q.bounds += bounds
		}
	}
	ok = true
	returnsCount := false
	ast.Walk(core, func(n ast.Node) bool {
		switch {
		case bounded[n], isPeriod(n):
			return false
		case isCountOfRows(n):
			returnsCount = returnsCount || n.Pos() < table.Pos()
			q.edits = append(q.edits, edit{n.Pos(), n.End(), "coalesce(sum(" + sqlite.Quote(countName) + "), 0)"})
		case needsSingleEvents(n):
			ok = false
		}
		return ok
	})
	slices.SortFunc(q.edits, func(a, b edit) int { return a.start - b.start })
	return q, ok && returnsCount
}

// parseSimpleSelect returns a SELECT without WITH or compound operators, and otherwise nil. It skips EXPLAIN, which
// must describe the statement that would run.
func parseSimpleSelect(sql string) *ast.SelectQuery {
	parsed, err := parser.ParseStatement(sql)
	if err != nil {
		return nil
	}
	if explain, ok := parsed.(*ast.ExplainStmt); ok {
		parsed = explain.Stmt
	}
	query, ok := parsed.(*ast.SelectStmt)
	if !ok || query.With != nil || len(query.Cores) != 1 {
		return nil
	}
	core, _ := query.Cores[0].(*ast.SelectQuery)
	return core
}

// isPlainEvents reports whether a table is events, without a schema, an alias or any other clause.
func isPlainEvents(t *ast.TableRef) bool {
	return t.Name != nil && isName(t.Name.Name, eventsName) && t.Span == t.Name.Name.Span
}

// appendConjuncts appends the conditions that e combines with AND.
func appendConjuncts(list []ast.Expr, e ast.Expr) []ast.Expr {
	if paren, ok := e.(*ast.ParenExpr); ok {
		return appendConjuncts(list, paren.X)
	}
	if and, ok := e.(*ast.BinaryExpr); ok && and.Op == ast.OpAnd {
		return appendConjuncts(appendConjuncts(list, and.X), and.Y)
	}
	return append(list, e)
}

// boundedOperand returns the left operand of a condition, and the number of bounds that it has if the condition is
// pushed down. The query plan shows whether it is.
func boundedOperand(condition ast.Expr) (operand ast.Expr, bounds int) {
	switch c := condition.(type) {
	case *ast.BinaryExpr:
		operand, bounds = c.X, 1
	case *ast.InExpr:
		operand, bounds = c.X, 1
	case *ast.BetweenExpr:
		operand, bounds = c.X, 2
	}
	if collated, ok := operand.(*ast.CollateExpr); ok {
		operand = collated.X
	}
	return operand, bounds
}

// isPeriod reports whether n is a function of recorded that is constant within an hour.
func isPeriod(n ast.Node) bool {
	call, ok := n.(*ast.FuncCall)
	if !ok {
		return false
	}
	switch args := call.Args; {
	case isName(call.Name, "date") && len(args) == 1:
		return isRecorded(args[0])
	case isName(call.Name, "strftime") && len(args) == 2:
		format, ok := args[0].(*ast.Literal)
		return ok && format.Kind == ast.LitString && periodFormat.MatchString(format.Value) && isRecorded(args[1])
	case isName(call.Name, "substr") && len(args) == 3:
		return isRecorded(args[0]) && isIntegerIn(args[1], 1, 1) && isIntegerIn(args[2], 0, hourPrefix)
	}
	return false
}

func isCountOfRows(n ast.Node) bool {
	call, ok := n.(*ast.FuncCall)
	return ok && isName(call.Name, "count") && call.Star && call.Filter == nil && call.Over == nil
}

// needsSingleEvents reports whether a node other than a bound, a period or count(*) rules out the table of counts.
// The authorizer checks the remaining columns and functions.
func needsSingleEvents(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.SelectStmt, *ast.WindowDef:
		return true
	case *ast.InExpr:
		return n.Table != nil
	case *ast.BinaryExpr:
		return n.Op == ast.OpOr // SQLite may merge several scans by their row IDs
	case *ast.FuncCall:
		return isName(n.Name, "count")
	}
	return isRecorded(n)
}

func isRecorded(n ast.Node) bool { return isName(n, eventColumns[recordedColumn].Name) }

func isName(n ast.Node, name string) bool {
	ident, ok := n.(*ast.Ident)
	return ok && strings.EqualFold(ident.Name, name)
}

func isIntegerIn(e ast.Expr, low, high int) bool {
	literal, ok := e.(*ast.Literal)
	if !ok || literal.Kind != ast.LitInteger {
		return false
	}
	n, err := strconv.Atoi(literal.Value)
	return err == nil && low <= n && n <= high
}
