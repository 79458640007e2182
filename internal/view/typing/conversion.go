package typing

import "github.com/gesta-db/gesta/internal/view/sqlite"

// SQLite converts some values to or from text differently than the source databases. Programs may rely on its results, so
// the statement keeps them, and warns if it reads such a value.

// isParsedBySource reports whether v may be text that the source database would parse. A cast to text opts out.
func (r *rewriter) isParsedBySource(v value) bool {
	mayBeText := v.typ == Text || v.typ == JSON || v.typ == Unknown
	return mayBeText && !v.isCast() && !v.accepted && (v.captured || v.isMember() || (v.supplied && r.followsSource()))
}

// checkParsedNumber returns the operand of a cast to a number or a boolean with the check that it needs.
func (r *rewriter) checkParsedNumber(x value, target Type) value {
	if !r.isParsedBySource(x) || r.mayBeFromMySQL(x) { // like SQLite, MySQL reads a prefix
		return x
	}
	form, expected := sqlite.SpacedNumeralForm, "a number"
	switch target {
	case Integer:
		form, expected = sqlite.IntegerForm, "an integer"
	case Boolean:
		form, expected = sqlite.BooleanForm, "a boolean"
	}
	const advice = "exclude such values with CASE, or write cast(x as text) first to accept the leading digits or 0"
	return r.conform(x, form, r.warningAbout(x, "has a value that is not "+expected, advice))
}

// checkIgnoredOffset returns the operand of a conversion to a local date or time with a check for the given form.
func (r *rewriter) checkIgnoredOffset(x value, form sqlite.Form) value {
	if !r.isParsedBySource(x) {
		return x
	}
	const advice = "write substr(x, 1, 19) to ignore the offset, or cast(x as timestamptz) to apply it"
	return r.conform(x, form, r.warningAbout(x, "has a time with an offset, which is converted to UTC", advice))
}
