package typing

import (
	"slices"

	"github.com/sqlc-dev/meyer/ast"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// replaceTable replaces a table in FROM with the subquery that Options.Replace returns.
func (r *rewriter) replaceTable(src *source, ref *ast.TableRef) {
	if r.Replace == nil || !src.isTable {
		return
	}
	subquery, err := r.Replace(src.name)
	if err != nil {
		r.refuse(ref.Name.Span, "%v", err)
	}
	if subquery == "" {
		return
	}
	subquery = "(" + subquery + ")"
	if ref.Alias == nil {
		subquery += " as " + sqlite.Quote(src.name)
	}
	src.edits = append(src.edits, edit{ref.Name.Span, subquery})
	src.isTable = false
	src.replaced = true
}

// replacedColumn returns the reference to a column of a table that has been replaced. A subquery has neither a schema nor
// row IDs.
func (r *rewriter) replacedColumn(e ast.Expr, c *column) edit {
	span := spanOf(e)
	if c.hidden && slices.Contains(rowIDs, c.folded) {
		r.refuse(span, "rows of the past have no %s; use key and revision", c.folded)
	}
	if ref, ok := e.(*ast.QualifiedRef); ok && len(ref.Parts) == 3 {
		return edit{span, r.sql[ref.Parts[1].Pos():span.Stop]}
	}
	return r.original(span)
}
