package typing

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// The source databases return a member of a JSON document as text, whereas SQLite returns numbers and booleans as numbers.
// Only the values show whether that matters, so they are checked while the statement runs.

func (v value) isMember() bool { return v.sourceType == documentValue && v.typ == Unknown }

// checked is like use, but returns v with the check that a member needs.
func (r *rewriter) checked(op operation, v value) value {
	if v.isMember() && op&(opSort|opString) != 0 {
		return r.conform(v, sqlite.TextForm, v.warning(op.String()))
	}
	r.use(op, v)
	if v.isMember() && op == opEquality {
		check := r.newCheck(v.warning(op.String()))
		r.checkExtractions(v, check)
		return r.withCheck(v, sqlite.MemberForm, check)
	}
	return v
}

// comparedMember returns v with the check that a member needs for a comparison with another value.
func (r *rewriter) comparedMember(op operation, v, other value) value {
	switch {
	case !v.isMember(), other.typ == Boolean, other.affinity && other.typ != Unknown:
	case other.typ.isNumber() && other.column == nil:
		const advice = "write cast(x ->> 'name' as decimal)"
		return r.conform(v, sqlite.NumberForm, v.warningWith("comparing its strings with a number", advice))
	case op == opRange && (other.typ == Text || other.isMember()):
		return r.checked(opSort, v)
	}
	return v
}

// equateMembers adds one check to all members in an equality, if the first value and another are members.
func (r *rewriter) equateMembers(values []value) {
	if !values[0].isMember() || !slices.ContainsFunc(values[1:], value.isMember) {
		return
	}
	warning := values[0].warning(opEquality.String())
	check := r.newCheck(warning)
	for i, v := range values {
		switch {
		case !v.isMember():
		case v.mustStayBare("=") && !v.column.source.isTable: // a check would prevent the subquery's automatic index
			r.differs(warning)
		default:
			r.checkExtractions(v, check)
			values[i] = r.withCheck(v, sqlite.MemberForm, check)
		}
	}
}

// groupMembers adds one check to the members in a result column by which the rows of some cores are grouped.
func (r *rewriter) groupMembers(column int, cores ...*core) {
	form := sqlite.MemberForm
	var members []*output
	for _, c := range cores {
		o := c.outputs[column]
		if o.inferred.isMember() {
			members = append(members, o)
		} else if o.inferred.typ == Text {
			form = sqlite.TextForm
		}
	}
	if len(members) == 0 {
		return
	}
	check := r.newCheck(members[0].inferred.warning(opEquality.String()))
	for _, o := range members {
		r.checkExtractions(o.inferred, check)
		o.sql = r.withCheck(o.value, form, check).sql
	}
}

// checkExtractions extends a check to the expressions that extract v, because only they can tell true from 1. They have
// already been edited, so the statement needs a second pass.
func (r *rewriter) checkExtractions(v value, check int) {
	r.needed[check] |= v.extractions
}

// extracted returns v, whose operands are a document and a path, with the checks that the first pass has found for it.
// format is the SQL that converts the member's JSON text to v.
func (r *rewriter) extracted(v value, operands []value, format string) value {
	if !v.isMember() {
		return v
	}
	if r.extractions[v.span] == 0 {
		bit := len(r.extractions) % 64 // a shared bit can only add warnings
		r.extractions[v.span] = 1 << bit
	}
	v.extractions = r.extractions[v.span]
	text := v.replace(JSON, "("+operands[0].sql+") -> ("+operands[1].sql+")")
	for check, extractions := range r.applied {
		if extractions&v.extractions != 0 {
			text = r.withCheck(text, sqlite.MemberJSONForm, check)
			v.sql = fmt.Sprintf(format, text.sql)
		}
	}
	return v
}

func (v value) isJSONPath() bool {
	text, _ := v.stringLiteral()
	return strings.HasPrefix(text, "$")
}

// checkQuotient warns of the division of a member, which SQLite may truncate, unlike MySQL.
func (r *rewriter) checkQuotient(operands ...value) {
	for _, v := range operands {
		if r.readsMySQL && v.isMember() && !anyIs(operands, Real) && !anyIs(operands, Decimal) {
			r.differs(v.warningWith(opIntegerDivision.String(), mysqlInteger.advice))
		}
	}
}
