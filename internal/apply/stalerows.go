package apply

import (
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
)

// staleRowNotes warns about the rows and values that a view which treats events as patches may keep although they are
// outdated. Its expressions are valid.
func (c *compiler) staleRowNotes(v *resource.View) (notes []string) {
	if len(v.Rules) > 0 || v.Captured || v.WithState || v.PerEvent {
		return nil
	}
	if filters := c.filtersHidingDelete(v); filters != "" {
		notes = append(notes, "warning: delete sees only the events that match "+filters+", so a row stays if its deleting "+
			"event does not; make that event match, or use rules")
	}
	if v.Split != "" {
		return notes
	}
	var stale []string
	for _, name := range slices.Sorted(maps.Keys(v.Columns)) {
		x, err := c.language(eventValues).Value(string(v.Columns[name].Value), name)
		if err == nil && canGoStale(x) {
			stale = append(stale, name)
		}
	}
	if len(stale) > 0 {
		notes = append(notes, "warning: a column that combines fields or reads a nested one keeps its old value if an event "+
			"has only some of them ("+strings.Join(stale, ", ")+"); unless events always have all, use rules")
	}
	return notes
}

// filtersHidingDelete names the fields that may exclude an event for which delete is true. It returns "" if there are none.
func (c *compiler) filtersHidingDelete(v *resource.View) string {
	language := c.language(eventValues)
	deletes, err := language.Condition(string(v.Delete), "delete")
	if err != nil { // there is none, or it applies to items
		return ""
	}
	deleting := typesNamedBy(deletes)
	var hiding []string
	isUnlisted := func(name string) bool { return !slices.Contains(v.Types, name) }
	mayDelete := func(name string) bool {
		matches, known := evalForType(deletes, name)
		return matches || !known
	}
	if len(v.Types) > 0 && (slices.ContainsFunc(deleting, isUnlisted) || !slices.ContainsFunc(v.Types, mayDelete)) {
		hiding = append(hiding, "types")
	}
	where, err := language.Condition(string(v.Where), "where")
	if err == nil && !admitsAll(where, deleting) {
		hiding = append(hiding, "where")
	}
	return strings.Join(hiding, " and ")
}

// admitsAll reports whether a filter is certain to pass the deleting events of the streams that have rows. types lists the
// types of those events, if they are known.
func admitsAll(where *filter.Value, types []string) bool {
	if same, _ := where.IsConstantPerStream(); same {
		return true
	}
	isExcluded := func(name string) bool {
		matches, known := evalForType(where, name)
		return !matches || !known
	}
	return len(types) > 0 && !slices.ContainsFunc(types, isExcluded)
}

// typesNamedBy returns the strings in a condition that, as an event's type, do not make it false.
func typesNamedBy(condition *filter.Value) (types []string) {
	if !condition.Reads("type") {
		return nil
	}
	_, isKnownForOthers := evalForType(condition, "")
	for _, name := range condition.Strings() {
		matches, known := evalForType(condition, name)
		if matches || !known && isKnownForOthers {
			types = append(types, name)
		}
	}
	return types
}

// evalForType evaluates a condition for an event of a type. known is false if the result depends on more than the type.
func evalForType(condition *filter.Value, name string) (matches, known bool) {
	if slices.ContainsFunc(condition.Variables(), func(v string) bool { return v != "type" && v != "data" }) {
		return false, false
	}
	if slices.ContainsFunc(condition.References("data"), isDecidedByAbsence) {
		return false, false
	}
	var scope filter.Scope
	event := eventwire.AppendEvent(nil, &eventwire.Event{Type: name, Data: []byte("{}")})
	scope.Set(&eventwire.View{Type: []byte(name), Event: event}, nil)
	result, err := condition.Eval(&scope)
	return result.Text == "true", err == nil && result.Kind == filter.Bool
}

// isDecidedByAbsence reports whether a reference to the payload has a value even if an event has none.
func isDecidedByAbsence(r filter.Reference) bool { return r.IsTest || len(r.Members) == 0 }

// canGoStale reports whether an event can change what a column's expression reads and yet give it no value.
func canGoStale(x *filter.Value) bool {
	references := x.References("data")
	isTested := func(r filter.Reference) bool {
		return slices.ContainsFunc(references, func(test filter.Reference) bool {
			return test.IsTest && slices.Equal(test.Members, r.Members)
		})
	}
	fields := map[string]bool{}
	isUnguarded := false
	for _, r := range references {
		if len(r.Members) == 0 || isOfCapturedRow(r) {
			continue
		}
		fields[r.Members[0]] = true
		if isTested(r) {
			continue
		}
		if len(r.Members) > 1 {
			return true
		}
		isUnguarded = true
	}
	if syntax, err := filter.ParseSyntax(x.String()); err == nil {
		for n := range syntax.All {
			delete(fields, alternativeName(n))
		}
	}
	return len(fields) > 1 && isUnguarded
}

// alternativeName returns "by" for has(data.by) ? data.by : data.author, which reads one field under either of two names.
// It returns "" for a node of any other form.
func alternativeName(n *filter.Syntax) string {
	isField := func(n *filter.Syntax) bool {
		selects := n.Form == filter.FormMember || n.Form == filter.FormHas
		return selects && n.Args[0].Form == filter.FormVariable && n.Args[0].Name == "data"
	}
	if n.Form != filter.FormCall || n.Name != "?:" {
		return ""
	}
	test, guarded, fallback := n.Args[0], n.Args[1], n.Args[2]
	if test.Form == filter.FormCall && test.Name == "!" {
		test, guarded, fallback = test.Args[0], fallback, guarded
	}
	if test.Form != filter.FormHas || !isField(test) {
		return ""
	}
	isOtherField := func(n *filter.Syntax) bool { return isField(n) && n.Name != test.Name }
	if guarded.Contains(isOtherField) || !fallback.Contains(isOtherField) {
		return ""
	}
	return test.Name
}

// isOfCapturedRow reports whether a reference is to a part of a row event, which describes the whole row.
func isOfCapturedRow(r filter.Reference) bool {
	return len(r.Members) > 1 && (r.Members[0] == "after" || r.Members[0] == "key")
}
