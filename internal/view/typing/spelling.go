package typing

import (
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// An index of text can be searched only for spellings, not for a value. A number that may have decimal places therefore
// equals both its own spelling and its shortest one, so that 7.0 finds the key 7. Likewise, padded text equals
// the key with its padding and the one without.

// hasSpellings reports whether v is such a value if it is compared with a text column. A number with an affinity is
// compared by its value, and so is a decimal if the column has no index. Several spellings rule out an automatic index.
func (v value) hasSpellings(text value) bool {
	if text.typ != Text || text.column == nil {
		return false
	}
	switch v.typ {
	case Text:
		return v.isPadded() && text.sourceType == nil && (text.indexed || text.key != NoKey)
	case Decimal:
		return text.indexed
	case number:
		return text.indexed && !v.affinity
	}
	return v.typ == Real && !v.affinity
}

// spellings returns the strings that v equals in a comparison with a text column.
func (v value) spellings(text value) []string {
	switch {
	case v.typ == Text && v.hasSpellings(text):
		return []string{v.sql, "rtrim(" + v.sql + ")"}
	case v.typ == Text:
		return []string{v.sql}
	case v.hasSpellings(text):
		return []string{v.plain().text().sql, call("shortest", v.sql)}
	}
	return []string{v.plain().text().sql}
}

// compareSpellings returns the condition for a comparison of single values, or "" if no operand has several spellings.
func (r *rewriter) compareSpellings(operator string, operands []value) string {
	operator, not := strings.CutPrefix(operator, "not ")
	if operator != "=" && operator != "in" {
		return ""
	}
	operands = slices.Clone(operands)
	if operator == "=" && (operands[0].typ != Text || operands[0].hasSpellings(operands[1])) {
		slices.Reverse(operands)
	}
	text := operands[0]
	others := operands[1:]
	hasSpellings := func(v value) bool { return v.hasSpellings(text) }
	isRepeatable := func(v value) bool { return !isRandom(v.sql) }
	if !slices.ContainsFunc(others, hasSpellings) || !every(others, isRepeatable) {
		return ""
	}
	var list []string
	for _, v := range others {
		list = append(list, r.withNumberedParameters(v).spellings(text)...)
	}
	sql := text.sql + " " + negated("in", not) + " (" + strings.Join(list, ", ") + ")"
	if v := others[0]; operator == "=" && !not && v.column != nil {
		sql += " and " + v.sql + " = " + text.asValueOf(v) // for an index on the value
	}
	r.spend(len(sql))
	return "(" + sql + ")"
}

// asValueOf returns the value that a text spells, in the type of n.
func (v value) asValueOf(n value) string {
	if n.typ == Text {
		return v.withCollation(PaddedCollation).sql
	}
	if n.typ == Decimal {
		return v.withCollation(sqlite.DecimalOrText).sql
	}
	return "+cast(" + v.sql + " as numeric)"
}
