package typing

import (
	"slices"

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
		return r.withCheck(v, sqlite.MemberForm, r.newCheck(v.warning(op.String())))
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
		o.sql = r.withCheck(o.value, form, check).sql
	}
}

// checkQuotient warns of the division of a member, which SQLite may truncate, unlike MySQL.
func (r *rewriter) checkQuotient(operands ...value) {
	for _, v := range operands {
		if r.readsMySQL && v.isMember() && !anyIs(operands, Real) && !anyIs(operands, Decimal) {
			r.differs(v.warningWith(opIntegerDivision.String(), mysqlInteger.advice))
		}
	}
}
