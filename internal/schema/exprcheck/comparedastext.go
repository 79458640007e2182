package exprcheck

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

// These findings never fail, because stored claims and existing columns must keep their meaning.

// checkClaimedText reports the parts of a unique value that have several strings for one decimal or instant.
func (a *analysis) checkClaimedText(s *site) {
	for _, e := range s.typedEvaluations() {
		if e.state.typ.IsMessage() { // the server formats its fields, always in the same way
			continue
		}
		for _, t := range e.result.flattened().flattened() {
			v := value{t}
			if v.class() != declared.String || !t.isDecimal() && !v.isTimeText() {
				continue
			}
			example := "one instant with two UTC offsets"
			if t.isDecimal() {
				example = "both 2.5 and 2.50"
			}
			a.report(s.field, e.topic.name, Finding{
				Type:   ComparedAsText,
				Cause:  fmt.Sprintf("compares %s as text, so it accepts %s", v, example),
				Remedy: "write " + t.conversion(conversionFor(v)) + ", or use string() instead to compare the text",
			})
		}
	}
}

// checkTextColumn reports a sink's text column that receives numbers, times or booleans, as after a field has changed
// its type. The stored definition does not show whether the column's type was derived or chosen.
func (a *analysis) checkTextColumn(s *site) {
	if strings.HasPrefix(s.field, "to."+s.use.sink+".upsert.") { // a key's type is text only by choice
		return
	}
	for _, e := range s.typedEvaluations() {
		for _, t := range e.result {
			isText := slices.Contains([]string{"", "text", "json"}, t.columnType())
			isSQLiteTime := s.isSQLiteValue() && value{t}.class() == classTime // its text sorts correctly
			if isText || isSQLiteTime || t.literal.Kind != filter.None {
				continue
			}
			a.report(s.field, e.topic.name, Finding{
				Type:   ComparedAsText,
				Cause:  fmt.Sprintf("stores %s in a text column, so it is compared and sorted as text", value{t}),
				Remedy: s.textColumnRemedy(t) + "; to keep the text, write " + t.conversion("string"),
			})
		}
	}
}

func (s *site) textColumnRemedy(t term) string {
	if t.columnType() == "timestamp" && s.isSQLiteValue() {
		return "write " + t.conversion("timestamp") + " and rebuild the subscription"
	}
	name := cmp.Or(s.sinkType(s.use.sink, t.columnType()), "any") // only SQLite lacks some types
	return "change the column to " + name + " in the database and set type: " + name + ", once no running build needs text"
}

// conversion returns an expression that applies a function to the term, and preserves null.
func (t term) conversion(function string) string {
	if t.path == "" || strings.Contains(t.path, "[]") {
		return function + "(…)"
	}
	call := function + "(" + t.path + ")"
	if t.typ.IsNullable() {
		return t.path + " == null ? null : dyn(" + call + ")" // both branches need the same type
	}
	return call
}
