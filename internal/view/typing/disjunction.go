package typing

import (
	"slices"
	"strings"

	"github.com/sqlc-dev/meyer/ast"
)

// SQLite searches indexes for the branches of an OR only if there is no COLLATE anywhere in it. The edits add one for
// padded text, and for many comparisons of decimals and times. If brand is a char(10), the condition
//
//	(p.id = l.part and p.brand = 'A') or (p.id = l.part and p.brand = 'B')
//
// would therefore be evaluated for every pair of rows. An equality of two columns that all branches require is repeated
// after such an OR, where the planner sees it. The OR implies it, so the same rows match. Other shared terms are not
// repeated, because they may be random, or fail for the rows that an earlier term of their branch excludes.

// columnEquality is a comparison of two columns with =.
type columnEquality struct {
	columns [2]*column
	// sql is the edited comparison.
	sql string
}

// recordEquality remembers the edited text of e, if its operands x and y are columns that can be compared for any rows, in
// either order. A repeated equality is evaluated before the terms that guard it, as in these branches:
//
//	json_valid(s.doc) and s.id = v.i    -- the subquery computes s.id with json_extract, which fails for other rows
//	w.kind = 'time' and v.at = w.text   -- the text of other rows is not a time, which would cause a warning
func (s *scope) recordEquality(e *ast.BinaryExpr, x, y *column, sql string) {
	if x == nil || y == nil || !x.source.isTable || !y.source.isTable {
		return
	}
	if x.typ != y.typ && (x.typ.hasCollation() || y.typ.hasCollation()) {
		return
	}
	if s.equalities == nil {
		s.equalities = map[*ast.BinaryExpr]columnEquality{}
	}
	s.equalities[e] = columnEquality{[2]*column{x, y}, sql}
}

// withSharedJoins returns the edit of a conjunct, followed by the equalities that a COLLATE in it hides from the planner.
func (s *scope) withSharedJoins(term ast.Expr, edited value) edit {
	if !edited.spreads && edited.collation == "" {
		return edited.edit
	}
	var joins []string
	for _, e := range s.impliedEqualities(term) {
		joins = append(joins, e.sql)
	}
	if len(joins) == 0 {
		return edited.edit
	}
	return edit{edited.span, "(" + edited.sql + ") and (" + strings.Join(joins, " and ") + ")"}
}

// impliedEqualities returns the recorded equalities that are true whenever a condition is.
func (s *scope) impliedEqualities(condition ast.Expr) []columnEquality {
	e, ok := unparen(condition).(*ast.BinaryExpr)
	if !ok {
		return nil
	}
	switch e.Op {
	case ast.OpAnd:
		return append(s.impliedEqualities(e.X), s.impliedEqualities(e.Y)...)
	case ast.OpOr:
		inRight := map[[2]*column]bool{}
		for _, right := range s.impliedEqualities(e.Y) {
			inRight[right.columns] = true
			inRight[[2]*column{right.columns[1], right.columns[0]}] = true
		}
		return slices.DeleteFunc(s.impliedEqualities(e.X), func(left columnEquality) bool { return !inRight[left.columns] })
	}
	if equality, ok := s.equalities[e]; ok {
		return []columnEquality{equality}
	}
	return nil
}
