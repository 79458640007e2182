package typing

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/sqlc-dev/meyer/ast"
)

// Some syntax is valid both in SQLite and in a source database, but has another meaning there. Programs may rely on SQLite's
// meaning, so a statement that reads a captured table keeps it, and warns.

// differsAt warns of a part of the statement.
func (r *rewriter) differsAt(n ast.Node, problem, advice string) {
	r.differs(fmt.Sprintf("in %.80s, %s, so the result may differ from the source database; %s",
		r.original(spanOf(n)).sql, problem, advice))
}

// mysqlEscape matches the escape sequences of MySQL's strings, except for those that only LIKE interprets.
var mysqlEscape = regexp.MustCompile(`\\[0bnrtZ"\\]`)

// checkGrammar reports the differences within a node that do not depend on names or types.
func (r *rewriter) checkGrammar(n ast.Node) {
	switch n := n.(type) {
	case *ast.SelectStmt:
		r.checkIntersect(n)
	case *ast.ResultColumn:
		r.checkStringAlias(n)
	case *ast.Literal:
		if r.readsMySQL && mysqlEscape.MatchString(n.Raw) {
			r.differsAt(n, "a backslash is an ordinary character", "pass the text as a parameter")
		}
	case *ast.BinaryExpr:
		if takesRandomForFraction(n.Op, n.X, n.Y) || takesRandomForFraction(n.Op, n.Y, n.X) {
			r.differsAt(n, "random() is a 64-bit integer", "write (random() / pow(2, 64) + 0.5) for a fraction")
		}
	}
	if r.groupsDifferently(n) {
		r.differsAt(n, "the operators have SQLite's precedence", "add parentheses, and write OR if that is what || means")
	}
	for _, child := range n.Children() {
		r.checkGrammar(child)
	}
}

func (r *rewriter) checkIntersect(q *ast.SelectStmt) {
	for i := 1; i < len(q.Ops); i++ {
		if q.Ops[i].Op == "INTERSECT" && q.Ops[i-1].Op != "INTERSECT" {
			r.differsAt(q, "INTERSECT is applied after the "+q.Ops[i-1].Op+" that precedes it",
				"group the operands with a subquery, as in select * from (select ... intersect select ...)")
		}
	}
}

// checkStringAlias reports a typed literal such as date '2026-03-01', and MySQL's adjacent strings.
func (r *rewriter) checkStringAlias(c *ast.ResultColumn) {
	if c.Alias == nil || c.HasAs || !strings.HasPrefix(c.Alias.Raw, "'") {
		return
	}
	before := fold(r.original(spanOf(c.Expr)).sql)
	if strings.HasSuffix(before, "'") || slices.Contains([]string{"date", "time", "timestamp", "interval"}, before) {
		r.differsAt(c, "the last string is an alias", "write a single string for a constant, or AS before an alias")
	}
}

func takesRandomForFraction(op ast.Operator, x, y ast.Expr) bool {
	f, isCall := unparen(x).(*ast.FuncCall)
	if !isCall || fold(f.Name.Name) != "random" {
		return false
	}
	bound, isLiteral := y.(*ast.Literal)
	isInteger := isLiteral && bound.Kind == ast.LitInteger
	return op == ast.OpMul || (isComparison(op) && !isInteger)
}

// operatorOf returns the operator of a binary expression without parentheses, and otherwise ast.OpNone.
func operatorOf(e ast.Expr) ast.Operator {
	if b, ok := e.(*ast.BinaryExpr); ok {
		return b.Op
	}
	return ast.OpNone
}

func isComparison(op ast.Operator) bool {
	return slices.Contains([]ast.Operator{ast.OpEq, ast.OpNe, ast.OpLt, ast.OpLe, ast.OpGt, ast.OpGe}, op)
}

// mysqlBitPrecedence ranks the operators that have the same precedence in SQLite and PostgreSQL.
var mysqlBitPrecedence = map[ast.Operator]int{ast.OpBitOr: 1, ast.OpBitAnd: 2, ast.OpLShift: 3, ast.OpRShift: 3}

// groupsDifferently reports whether the source database would choose other operands for the operator of a node.
func (r *rewriter) groupsDifferently(n ast.Node) bool {
	var left ast.Expr
	switch n := n.(type) {
	case *ast.BinaryExpr:
		return r.binaryGroupsDifferently(n)
	case *ast.IsExpr:
		return endsWithPipes(n.X)
	case *ast.LikeExpr:
		left = n.X
	case *ast.InExpr:
		left = n.X
	case *ast.BetweenExpr:
		left = n.X
	}
	return isComparison(operatorOf(left)) || endsWithPipes(left)
}

func (r *rewriter) binaryGroupsDifferently(e *ast.BinaryExpr) bool {
	left, right := operatorOf(e.X), operatorOf(e.Y)
	hasConcat := left == ast.OpConcat || right == ast.OpConcat
	switch e.Op {
	case ast.OpAnd, ast.OpOr, ast.OpPtr, ast.OpPtr2:
		return false
	case ast.OpConcat:
		_, followsIn := e.X.(*ast.InExpr)
		joinsConditions := isComparison(operatorOf(unparen(e.X))) && isComparison(operatorOf(unparen(e.Y)))
		return r.readsMySQL && (followsIn || joinsConditions)
	case ast.OpAdd, ast.OpSub, ast.OpMul, ast.OpDiv, ast.OpMod:
		return hasConcat
	case ast.OpBitOr, ast.OpBitAnd, ast.OpLShift, ast.OpRShift:
		precedence, isBitwise := mysqlBitPrecedence[left]
		return hasConcat || (r.readsMySQL && isBitwise && precedence < mysqlBitPrecedence[e.Op])
	}
	test, followsIs := e.X.(*ast.IsExpr)
	return (followsIs && test.Distinct) || (r.readsMySQL && isComparison(right)) || endsWithPipes(e.X)
}

// endsWithPipes reports whether e is a condition such as a = 1 || b, which is how SQLite starts to read MySQL's
// a = 1 || b = 2.
func endsWithPipes(e ast.Expr) bool {
	var last ast.Expr
	switch e := e.(type) {
	case *ast.BinaryExpr:
		last = e.Y
	case *ast.LikeExpr:
		last = e.Y
	case *ast.IsExpr:
		last = e.Y
	case *ast.BetweenExpr:
		last = e.Hi
	}
	return operatorOf(last) == ast.OpConcat
}

// checkJoinAfterComma warns if it matters that a join includes the sources before a comma. In the source databases, it
// includes only those after it.
func (r *rewriter) checkJoinAfterComma(ref *ast.TableRef, beforeComma, afterComma []*source) {
	if len(beforeComma) == 0 {
		return
	}
	isAmbiguous := func(name *ast.Ident) bool {
		return r.find(beforeComma, "", fold(name.Name)) != nil && r.find(afterComma, "", fold(name.Name)) != nil
	}
	if (joins(ref, ast.JoinRight) || slices.ContainsFunc(ref.Using, isAmbiguous)) && r.followsSource() {
		r.differsAt(ref, "the join includes the tables before the comma", "add parentheses, as in a, (b right join c on ...)")
	}
}

var aggregateFunctions = strings.Fields(
	"count sum total avg min max decimal_sum group_concat string_agg json_group_array json_group_object")

// checkHavingNames reports each name in HAVING that is an alias in MySQL, but an ungrouped column in SQLite.
func (r *rewriter) checkHavingNames(n ast.Node, c *core) {
	switch n := n.(type) {
	case nil, *ast.SelectStmt, *ast.QualifiedRef:
		return
	case *ast.FuncCall:
		if !slices.Contains(aggregateFunctions, fold(n.Name.Name)) {
			for _, arg := range n.Args {
				r.checkHavingNames(arg, c)
			}
		}
		return
	case *ast.Ident:
		if r.hidesAlias(n, c) {
			r.differsAt(c.node.Having, "HAVING reads the column "+n.Raw+" instead of the alias",
				"repeat the expression, or choose another alias")
		}
	}
	for _, child := range n.Children() {
		r.checkHavingNames(child, c)
	}
}

// hidesAlias reports whether a name is both an ungrouped column of MySQL and the alias of another expression.
func (r *rewriter) hidesAlias(name *ast.Ident, c *core) bool {
	named := r.find(c.sources, "", fold(name.Name))
	i := r.outputIndex(name, c, false)
	if named == nil || i < 0 || !r.readsMySQL || !named.captured || c.outputs[i].inferred.column == named {
		return false
	}
	return !slices.ContainsFunc(c.node.GroupBy, func(term ast.Expr) bool {
		grouped, _ := r.resolve(uncollate(term), &c.scope)
		return grouped == named
	})
}
