package typing

import (
	"fmt"
	"slices"

	"github.com/sqlc-dev/meyer/ast"
)

// A captured table lacks the built-in columns of its view, so its database resolves a name such as key to something else.
// Programs may rely on the built-in column, so the statement still reads it, and warns.

// checkBuiltin warns if the source database would not resolve the reference e to the column c.
func (r *rewriter) checkBuiltin(e ast.Expr, c *column, s *scope) {
	isRowID := c.hidden && slices.Contains(rowIDs, c.folded)
	if !c.builtin && !(isRowID && r.followsSource()) {
		return
	}
	for s != nil && !slices.Contains(s.sources, c.source) {
		s = s.outer
	}
	if s == nil {
		return
	}
	c.selected = c.selected || s.aliases == nil
	_, isUnqualified := e.(*ast.Ident)
	_, isAlias := s.aliases[c.folded]
	hidesAlias := isAlias && !s.filtering && !c.selected
	repeated := r.find([]*source{c.source}, "", c.folded+":1") // as in select *, x as key
	if repeated.existsInSource() || (isUnqualified && (hidesAlias || r.hidesOuterColumn(c, s))) {
		r.warnOfBuiltin(c)
	}
}

// hidesOuterColumn reports whether an enclosing query has a column with the name of c in the source database.
func (r *rewriter) hidesOuterColumn(c *column, s *scope) bool {
	for s = s.outer; s != nil; s = s.outer {
		if r.find(s.sources, "", c.folded).existsInSource() {
			return true
		}
	}
	return false
}

// existsInSource reports whether the source database would also have a column with this name. c may be nil.
func (c *column) existsInSource() bool {
	return c != nil && (c.captured || c.supplied || c.hides != "" || (c.source.listsItems() && !c.hidden))
}

// checkSortedBuiltin warns if a term of ORDER BY names an alias, but finds a built-in column of * first.
func (r *rewriter) checkSortedBuiltin(term ast.Expr, found *output, c *core) {
	_, isName := term.(*ast.Ident)
	_, isAlias := c.aliases[fold(found.name)]
	if isName && isAlias && found.starred != nil && found.starred.builtin && !found.starred.selected {
		r.warnOfBuiltin(found.starred)
	}
}

func (r *rewriter) warnOfBuiltin(c *column) {
	r.differs(fmt.Sprintf("the built-in column %s hides an alias or another column of that name, so the result may differ "+
		"from the source database; choose another alias, or qualify the column with its table", c.name))
}
