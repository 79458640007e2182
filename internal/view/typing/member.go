package typing

import "github.com/gesta-db/gesta/internal/view/sqlite"

// The source databases return a member of a JSON document as text, whereas SQLite returns numbers and booleans as numbers.
// Only the values show whether that matters, so they are checked while the statement runs.

func (v value) isMember() bool { return v.sourceType == documentValue && v.typ == Unknown }

// checked is like use, but returns v with the check that a member needs.
func (r *rewriter) checked(op operation, v value) value {
	if v.isMember() && op&(opSort|opString) != 0 {
		return r.conform(v, sqlite.TextForm, v.warning(op.String()))
	}
	r.use(op, v)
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
