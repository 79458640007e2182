package typing

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/sqlc-dev/meyer/ast"
)

// uncollate removes the parentheses and the COLLATE clauses around an expression.
func uncollate(e ast.Expr) ast.Expr {
	if c, ok := unparen(e).(*ast.CollateExpr); ok {
		return uncollate(c.X)
	}
	return unparen(e)
}

// orderBy edits a term of ORDER BY. A result column already has its collation.
func (r *rewriter) orderBy(term ast.Expr, cores []*core) edit {
	e := uncollate(term)
	for _, c := range cores {
		i := r.outputIndex(e, c, len(cores) > 1)
		if i >= 0 && e == unparen(term) {
			r.sortBy(c.outputs[i], len(cores) > 1)
			r.checkSortedBuiltin(e, c.outputs[i], c)
		}
		switch {
		case i < 0:
			continue
		case c.outputs[i].computed: // COLLATE has no effect on a number
			return edit{spanOf(term), strconv.Itoa(i + 1)}
		case len(cores) > 1: // the term may no longer equal the column's expression
			return edit{spanOf(e), strconv.Itoa(i + 1)}
		}
		return edit{}
	}
	if len(cores) > 1 {
		return edit{} // SQLite finds the column, unless it has been edited
	}
	return r.orderedFor(opSort, r.expr(term, &cores[0].scope)).edit
}

// sortBy checks a result column that ORDER BY names.
func (r *rewriter) sortBy(o *output, isCompound bool) {
	r.named(o.value)
	if isCompound { // the earlier cores can no longer be edited
		r.use(opSort, o.value)
		return
	}
	o.sql = r.checked(opSort, o.value).sql
}

// groupBy edits a term of GROUP BY.
func (r *rewriter) groupBy(term ast.Expr, c *core) edit {
	if _, isLiteral := unparen(term).(*ast.Literal); isLiteral {
		if i := r.outputIndex(unparen(term), c, false); i >= 0 {
			r.use(opEquality, c.outputs[i].inferred)
			r.groupMembers(i, c)
		}
	}
	return r.orderedFor(opEquality, r.expr(term, &c.scope)).edit
}

// outputIndex returns the result column that a term of ORDER BY names, or -1.
func (r *rewriter) outputIndex(e ast.Expr, c *core, byExpression bool) int {
	if n, err := strconv.Atoi(r.original(spanOf(e)).sql); err == nil && n >= 1 && n <= len(c.outputs) {
		return n - 1
	}
	if c.node == nil || !r.spend(nameWork*len(c.outputs)) {
		return -1
	}
	if name, ok := e.(*ast.Ident); ok {
		for i, o := range c.outputs {
			if (o.node.Alias != nil || o.starred != nil) && fold(o.name) == fold(name.Name) {
				return i
			}
		}
	}
	if !byExpression {
		return -1
	}
	named, _ := r.resolve(e, &c.scope)
	signature := r.signature(e, &c.scope)
	return slices.IndexFunc(c.outputs, func(o *output) bool {
		if o.starred != nil {
			return o.starred == named
		}
		return r.signature(uncollate(o.node.Expr), &c.scope) == signature
	})
}

// signature returns a string that is equal for expressions that differ only in layout, parentheses and qualifiers.
func (r *rewriter) signature(n ast.Node, s *scope) string {
	if !r.spend(columnWork) {
		return ""
	}
	switch n := n.(type) {
	case *ast.ParenExpr:
		return r.signature(n.X, s)
	case *ast.Literal:
		if n.Kind == ast.LitString {
			return fmt.Sprintf("'%x'", n.Value)
		}
	case ast.Expr:
		if c, _ := r.resolve(n, s); c != nil {
			return fmt.Sprintf("%p", c)
		}
	}
	var edits []edit
	for _, child := range n.Children() {
		edits = append(edits, edit{spanOf(child), "(" + r.signature(child, s) + ")"})
	}
	return strings.Join(strings.Fields(fold(r.splice(spanOf(n), edits...).sql)), "")
}
