package typing

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/sqlc-dev/meyer/ast"
	"github.com/sqlc-dev/meyer/lexer"
	"github.com/sqlc-dev/meyer/token"
)

// A column without a type may hold both numbers and text, so it is converted for a comparison with a key or a decimal.
// This file keeps its index usable nonetheless.

// mirrored has the operators that apply if the operands are exchanged.
var mirrored = map[string]string{"=": "=", "is": "is", "<": ">", "<=": ">=", ">": "<", ">=": "<="}

func (v value) isUntypedColumn() bool { return v.typ == Unknown && v.column != nil && v.affinity }

// comparison edits a comparison of the first row with the others. If that converts an indexed column in a filter, it adds
// a weaker condition on the bare column.
func (r *rewriter) comparison(e ast.Expr, s *scope, operator string, rows ...row) value {
	var operands []value
	for _, o := range rows {
		operands = append(operands, o.fields...)
	}
	v := r.compose(e, condition, r.compareFields(operator, rows...)...)
	if r.err != nil || len(operands) != len(rows) || v.collation != "" {
		return v
	}
	if sql := r.compareSpellings(operator, operands); sql != "" {
		v.sql = sql
		v.spreads = true
		return v
	}
	if !s.filtering || slices.ContainsFunc(operands, value.isPadded) {
		return v
	}
	at := 0
	if other, ok := mirrored[operator]; ok && operands[1].isUntypedColumn() {
		at = 1
		operator = other
	}
	c := operands[at]
	if !c.isUntypedColumn() || !c.indexed || rows[at].fields[0].sql == c.sql {
		return v
	}
	others := slices.Delete(operands, at, at+1)
	if !r.makeRepeatable(others) {
		return v
	}
	var search string
	if every(others, func(o value) bool { return o.typ == Text }) {
		search = searchKeys(c.sql, operator, others)
	} else if anyIs(others, Decimal) {
		search = searchDecimals(c.sql, operator, others)
	}
	if search != "" && r.spend(len(search)) {
		v.sql = "(" + v.sql + " and (" + search + "))"
	}
	return v
}

// searchKeys returns a condition that is true if the text of a column equals one of the keys, or "".
func searchKeys(column, operator string, keys []value) string {
	var list []string
	for _, key := range keys {
		list = append(list, key.sql, "cast("+key.sql+" as numeric)")
	}
	in := column + " in (" + strings.Join(list, ", ") + ")"
	switch operator {
	case "=", "in":
		return in
	case "is":
		return in + " or " + column + " is (" + keys[0].sql + ")"
	}
	return ""
}

// searchDecimals returns a condition that is true for a column's numbers that satisfy a comparison, and for all its text,
// which sorts after them. It returns "" if there is none, or if a join can search the other operand instead.
func searchDecimals(column, operator string, operands []value) string {
	var bounds []string
	for _, o := range operands {
		if (o.column != nil && o.stored) || !o.fits(Decimal) {
			return ""
		}
		bounds = append(bounds, call("number", o.operand()))
	}
	orText := " or likelihood(" + column + " >= '', 0.001)"
	switch operator {
	case "=", "in":
		return column + " in (" + strings.Join(bounds, ", ") + ")" + orText
	case ">", ">=":
		return column + " >= " + bounds[0]
	case "<", "<=":
		return "unlikely(" + column + " <= " + bounds[0] + ")" + orText
	case "between":
		return column + " between " + bounds[0] + " and " + bounds[1] + orText
	}
	return ""
}

// makeRepeatable numbers the parameters of expressions, so that they can occur again. It reports false if one of them
// could have another value the second time.
func (r *rewriter) makeRepeatable(values []value) bool {
	if !r.spend(nameWork*len(r.sql)) || isRandom(r.sql) {
		return false
	}
	for i, v := range values {
		values[i] = r.withNumberedParameters(v)
		if strings.Contains(v.exact, "?") {
			return false
		}
	}
	return true
}

// isRandom reports whether sql calls random or randomblob.
func isRandom(sql string) bool {
	if !strings.Contains(fold(sql), "random") {
		return false
	}
	previous := ""
	for _, t := range lexer.Lex(sql) {
		if t.Kind == token.LP && (previous == "random" || previous == "randomblob") {
			return true
		}
		previous = fold(strings.Trim(t.Text(sql), "\"`[]"))
	}
	return false
}

// withNumberedParameters adds its number to each ? in v.
func (r *rewriter) withNumberedParameters(v value) value {
	if !r.spend(nameWork * len(v.sql)) {
		return v
	}
	byOffset := func(p *ast.BindParam, offset int) int { return p.Pos() - offset }
	next, _ := slices.BinarySearchFunc(r.anonymous, v.span.Start, byOffset)
	var b strings.Builder
	end := 0
	for _, t := range lexer.Lex(v.sql) {
		if t.Kind == token.VARIABLE && t.Text(v.sql) == "?" {
			b.WriteString(v.sql[end:t.End] + strconv.Itoa(r.anonymous[next].Number))
			end = t.End
			next++
		}
	}
	v.sql = b.String() + v.sql[end:]
	return v
}

// anonymousParameters returns the parameters that are written as ?, in order.
func anonymousParameters(query ast.Node) (list []*ast.BindParam) {
	ast.Walk(query, func(n ast.Node) bool {
		if p, ok := n.(*ast.BindParam); ok && p.Raw == "?" {
			list = append(list, p)
		}
		return true
	})
	slices.SortFunc(list, func(a, b *ast.BindParam) int { return a.Pos() - b.Pos() })
	return list
}

// withOtherForms returns the subquery of IN. If a value can equal the left operand in a second form, it also returns each
// row with that form, so that the operand needs no conversion.
func withOtherForms(left row, rows relation) relation {
	if len(left.fields) != len(rows.columns) {
		return rows
	}
	var names, list []string
	from := `"@keys"`
	columns := slices.Clone(rows.columns)
	for i, c := range rows.columns {
		name := fmt.Sprintf(`"@%d"`, i)
		names = append(names, name)
		forms := otherForms(left.fields[i], c.value(edit{sql: name}))
		if c.collation != "" || forms == nil {
			list = append(list, name)
			continue
		}
		from += " cross join (select 0 as second union all select 1) as " + name
		list = append(list, fmt.Sprintf("iif(%s.second, %s, %s)", name, forms[1], forms[0]))
		columns[i] = &column{traits: traits{onlyText: left.fields[i].typ == Text, origin: c.origin}}
		if c.sourceType.IsPadded() && left.fields[i].typ == Text { // the forms replace the collation
			columns[i].origin = origin{}
		}
	}
	if slices.Equal(list, names) {
		return rows
	}
	rows.columns = columns
	rows.sql = fmt.Sprintf(`with "@keys"(%s) as materialized (%s) select %s from %s`,
		strings.Join(names, ", "), rows.sql, strings.Join(list, ", "), from)
	return rows
}

// otherForms returns the two forms of v by which an index of the column searched finds it, or nil if there is only one.
func otherForms(searched, v value) []string {
	switch {
	case v.hasSpellings(searched):
		return v.spellings(searched)
	case searched.isUntypedColumn() && searched.indexed && !searched.onlyText && v.typ == Text,
		searched.hasInt64 && v.typ == Unknown && !v.hasInt64:
		number := "cast(" + v.sql + " as numeric)"
		return []string{v.sql, fmt.Sprintf("iif(cast(%[1]s as text) = %[2]s, %[1]s, %[2]s)", number, v.sql)}
	}
	return nil
}
