package typing

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sqlc-dev/meyer/ast"
	"github.com/sqlc-dev/meyer/lexer"
	"github.com/sqlc-dev/meyer/token"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// filter describes the ON or WHERE clause of which an equality is a conjunct.
type filter struct {
	// unindexed is the join's inner side, if the clause offers no index to search it by.
	unindexed []*source
}

func conjuncts(list []ast.Expr, e ast.Expr) []ast.Expr {
	if and, ok := unparen(e).(*ast.BinaryExpr); ok && and.Op == ast.OpAnd {
		return conjuncts(conjuncts(list, and.X), and.Y)
	}
	return append(list, unparen(e))
}

// filter edits an ON or WHERE clause. For a join, right is the result of innerSide.
func (r *rewriter) filter(clause ast.Expr, s *scope, right []*source) (edits []edit) {
	s.filtering = true
	defer func() { s.filtering = false }()
	terms := conjuncts(nil, clause)
	isIndexed := func(e, operand ast.Expr) bool {
		c, _ := r.resolve(unparen(e), s)
		other, _ := r.resolve(unparen(operand), s)
		return c != nil && len(right) == 1 && c.source == right[0] && c.isSearchedBy(other)
	}
	usesIndex := func(term ast.Expr) bool {
		eq, ok := term.(*ast.BinaryExpr)
		return ok && eq.Op == ast.OpEq && (isIndexed(eq.X, eq.Y) || isIndexed(eq.Y, eq.X))
	}
	f := &filter{}
	if right != nil && !slices.ContainsFunc(terms, usesIndex) {
		f.unindexed = right
	}
	for _, term := range terms {
		if eq, ok := term.(*ast.BinaryExpr); ok && eq.Op == ast.OpEq {
			edits = append(edits, r.traceVersions(eq, r.equality(eq, s, f)).edit)
			continue
		}
		edited := s.withSharedJoins(term, r.predicate(term, s))
		if len(s.sources) > 1 && r.isRareNullTest(term, s) {
			edited.sql = "unlikely(" + edited.sql + ")"
		}
		edits = append(edits, edited)
	}
	return edits
}

// isRareNullTest reports whether a condition is IS NULL or IS NOT NULL, and few rows meet it. The planner assumes that most
// do, unless the column has an index, and so would not start a join with them.
func (r *rewriter) isRareNullTest(e ast.Expr, s *scope) bool {
	is, ok := e.(*ast.IsExpr)
	if !ok || fold(r.original(spanOf(is.Y)).sql) != "null" {
		return false
	}
	c, _ := r.resolve(unparen(is.X), s)
	if c == nil || c.indexed || joins(c.source.ref, ast.JoinLeft) { // an outer join adds NULLs
		return false
	}
	if is.Not != is.Distinct {
		return c.mostlyNulls
	}
	return c.fewNulls
}

// isSearchedBy reports whether an index of c serves an equality with another column, which is nil for an expression.
func (c *column) isSearchedBy(other *column) bool {
	return c.indexed && (other == nil || !c.takesCollationOf(other))
}

// takesCollationOf reports whether c is compared with a decimal or timestamp column in the order of that type.
func (c *column) takesCollationOf(other *column) bool {
	return c.typ == Unknown && other.typ.hasCollation() && !other.labeled
}

// canConvert reports whether a column is on the inner side of a join, and needs an automatic index.
func (f *filter) canConvert(c *column) bool {
	return f != nil && slices.Contains(f.unindexed, c.source) && !c.source.isVirtual()
}

// equality edits x = y. The filter is nil unless it is a conjunct.
func (r *rewriter) equality(e *ast.BinaryExpr, s *scope, f *filter) value {
	x, y := r.row(e.X, s), r.row(e.Y, s)
	if len(x.fields) != 1 || len(y.fields) != 1 {
		return r.comparison(e, s, "=", x, y)
	}
	left, right := x.fields[0], y.fields[0]
	v := value{edit: edit{e.Span, r.joinColumns(left, right, f)}, traits: condition, spreads: left.isPadded() || right.isPadded()}
	if v.sql == "" {
		v = r.comparison(e, s, "=", x, y)
	}
	s.recordEquality(e, left.column, right.column, v.sql)
	return v
}

// joinColumns returns a condition that equates columns of different types without a scan for each row, or "".
func (r *rewriter) joinColumns(x, y value, f *filter) string {
	if x.column == nil || y.column == nil {
		return ""
	}
	operands := []value{x, y}
	r.compareSources("=", operands)
	if operands[0].sql != x.sql || operands[1].sql != y.sql {
		return ""
	}
	if x.isPadded() || y.isPadded() {
		return cmp.Or(r.compareSpellings("=", operands), joinPadded(x, y, f))
	}
	if x.typ == Unknown {
		x, y = y, x
	}
	if !y.column.takesCollationOf(x.column) || !f.canConvert(y.column) {
		return r.joinKey(x, y, f)
	}
	converted := y.column.unqualified().decimal()
	if x.typ == Timestamp {
		converted = y.column.unqualified()
	}
	return x.sql + " = " + y.column.source.addColumn(converted.text().withCollation(x.typ.Name()))
}

// joinKey returns a condition that equates a text column and a column of numbers, and can use the index of either. It
// returns "" for other operands.
func (r *rewriter) joinKey(key, n value, f *filter) string {
	if key.typ != Text {
		key, n = n, key
	}
	if key.typ != Text || (n.hasSpellings(key) && n.typ != number) {
		return ""
	}
	switch {
	case n.isUntyped() && f.canConvert(n.column):
		return key.sql + " = " + n.column.source.addColumn(n.column.unqualified().text())
	case n.isUntyped():
		// The plus removes the affinity of the cast, which would rule out an automatic index on a subquery's expression.
		return fmt.Sprintf("(%[1]s = +cast(%[2]s as text) and %[2]s in (%[1]s, cast(%[1]s as numeric)))", key.sql, n.sql)
	case n.typ != Integer || f == nil:
	case key.key == NumericKey:
		return fmt.Sprintf("(%[1]s = %[2]s and %[1]s = cast(%[1]s as numeric) and cast(%[1]s as numeric) = %[2]s)", key.sql, n.sql)
	case key.key == TextKey && key.indexed:
		r.result.ScansKeys = true
	}
	return ""
}

// isVirtual reports whether src is a table-valued function or a full-text table, which a subquery cannot replace.
func (src *source) isVirtual() bool {
	return slices.ContainsFunc(src.columns, func(c *column) bool { return c.hidden && !slices.Contains(rowIDs, c.name) })
}

// addColumn adds a hidden column with a converted value, and returns its name. SQLite builds an automatic index only for
// equality with a column, and without one, a left join would scan its right side for every row.
func (src *source) addColumn(v value) string {
	name := sqlite.Quote(fmt.Sprintf("@text %d %d", src.ref.Pos(), len(src.added)))
	src.added = append(src.added, v.sql+" as "+name)
	return name
}

// joinByName merges the columns that USING or NATURAL equates. If they need a conversion, it returns the edits that
// turn the join into one with ON.
func (r *rewriter) joinByName(ref *ast.TableRef, left, right []*source) []edit {
	var pairs [][2]*column
	for _, src := range right {
		for _, c := range src.columns {
			named := slices.ContainsFunc(ref.Using, func(name *ast.Ident) bool { return fold(name.Name) == c.folded })
			natural := joins(ref, ast.JoinNatural) && !c.hidden
			if c.merged || !(named || natural) {
				continue
			}
			if other := r.find(left, "", c.folded); other != nil && (named || !other.hidden) {
				pairs = append(pairs, [2]*column{other, c})
			}
		}
	}
	f := &filter{}
	if !slices.ContainsFunc(pairs, func(p [2]*column) bool { return p[1].isSearchedBy(p[0]) }) {
		f.unindexed = innerSide(ref, right)
	}
	explicit := slices.ContainsFunc(pairs, func(p [2]*column) bool {
		return p[0].convertsOperand(p[1]) || p[1].convertsOperand(p[0]) || p[0].typ != p[1].typ ||
			p[0].shared != nil || (p[0].typ.hasCollation() && joins(ref, ast.JoinRight))
	})
	var terms []string
	for _, p := range pairs {
		p[1].merged = true
		r.checkJoinByName(ref, p[0].unqualified(), p[1].unqualified())
		if explicit {
			terms = append(terms, r.equate(ref, p[0], p[1], f))
		} else {
			r.checkNotations([]value{p[0].unqualified(), p[1].unqualified()}, true)
		}
	}
	if !explicit {
		return nil
	}
	on := insertion(ref.End(), "on "+strings.Join(terms, " and "))
	on.span.Start = r.endOfTable(ref)
	words := slices.DeleteFunc(slices.Clone(ref.Join.Words), func(w string) bool {
		return fold(w) == "natural" || fold(w) == "join"
	})
	return []edit{{ref.Join.Span, strings.Join(append(words, "join"), " ")}, on}
}

// convertsOperand reports whether the source type of c requires more than SQLite's own comparison with another column.
func (c *column) convertsOperand(other *column) bool {
	return c.sourceType.IsPadded() || (c.sourceType != nil && c.sourceType.form != sqlite.AnyForm && other.supplied)
}

// checkJoinByName checks two columns that USING or NATURAL equates.
func (r *rewriter) checkJoinByName(ref *ast.TableRef, left, right value) {
	if joins(ref, ast.JoinNatural) && (left.builtin || right.builtin) {
		r.differs("NATURAL JOIN also compares the built-in columns of a captured view, such as key and revision; " +
			"list the table's columns in USING, with key_ for its own key")
	}
	r.selectBy(left, right)
	r.compareSources("=", []value{r.named(left), r.named(right)})
}

// equate returns the condition for a column of USING, and records what its unqualified name means.
func (r *rewriter) equate(ref *ast.TableRef, left, right *column, f *filter) string {
	operands := []value{left.qualified(), right.qualified()}
	if left.shared != nil {
		operands[0] = *left.shared
	}
	shared := operands[0]
	switch {
	case joins(ref, ast.JoinLeft) && joins(ref, ast.JoinRight):
		both := slices.Clone(operands)
		shared = value{traits: r.choose(both)}
		shared.sql = "coalesce(" + both[0].sql + ", " + both[1].sql + ")"
	case joins(ref, ast.JoinRight):
		shared = operands[1]
	}
	if anyIs(operands, Decimal) && shared.typ.isNumber() {
		shared = shared.decimal()
	}
	left.shared = &shared
	if sql := r.joinColumns(operands[0], operands[1], f); sql != "" {
		return sql
	}
	r.checkDateCast(operands)
	r.compareSources("=", operands)
	compare(operands, true)
	r.checkNotations(operands, true)
	return operands[0].sql + " = " + operands[1].sql
}

func joins(ref *ast.TableRef, t ast.JoinType) bool { return ref.Join != nil && ref.Join.Type&t != 0 }

// innerSide returns the sources of a FROM item if the planner cannot make it the outer loop of its join, or else nil.
func innerSide(ref *ast.TableRef, sources []*source) []*source {
	if !joins(ref, ast.JoinLeft|ast.JoinCross) {
		return nil
	}
	return sources
}

// endOfTable returns the offset of a FROM item's ON or USING, or else of its end.
func (r *rewriter) endOfTable(ref *ast.TableRef) int {
	var end int
	switch {
	case ref.On != nil:
		end = ref.On.Pos()
	case len(ref.Using) > 0:
		end = ref.Using[0].Pos()
	default:
		return ref.End()
	}
	r.spend(nameWork * (end - ref.Pos()))
	for _, t := range slices.Backward(lexer.Lex(r.sql[ref.Pos():end])) {
		if t.Kind == token.ON || t.Kind == token.USING {
			return ref.Pos() + t.Pos
		}
	}
	return end
}
