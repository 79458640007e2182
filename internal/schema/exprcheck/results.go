package exprcheck

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

// role is what a resource does with the result of an expression. The zero value accepts any result.
type role int

const (
	asCondition role = iota + 1
	asList
	asOwners
	asClaim
	asViewColumn
	asSinkColumn
	asColumns // each member is a sink's column
)

// use describes the results that a field accepts.
type use struct {
	role role
	// column is the type of a view's column, or the equivalent of a sink's. It is empty for a column without a type.
	column string
	// sink is the type of a SQL sink.
	sink string
}

func (u use) isUntypedColumn() bool {
	return (u.role == asViewColumn || u.role == asSinkColumn) && u.column == ""
}

// acceptedClasses has the classes that some roles accept, and a description of them.
var acceptedClasses = map[role]struct {
	name    string
	classes []declared.Class
}{
	asCondition: {"a boolean", []declared.Class{declared.Boolean}},
	asList:      {"a list", []declared.Class{declared.Array}},
	asColumns:   {"an object", []declared.Class{declared.Object}},
	asOwners:    {"a string or a number", []declared.Class{declared.String, declared.Number}},
	asClaim:     {"a scalar or a list", []declared.Class{declared.String, declared.Number, declared.Boolean, declared.Array}},
}

// checkResults reports the results that do not fit their use.
func (a *analysis) checkResults(s *site) {
	evaluations := s.typedEvaluations()
	if len(evaluations) == 0 {
		return
	}
	for _, e := range evaluations {
		results := e.result
		if s.use.role == asOwners || s.use.role == asClaim {
			results = results.flattened().flattened()
		}
		for _, t := range results {
			if f, fits := s.use.check(t); !fits {
				a.reportFor(s, e, f)
			}
		}
	}
	isUntyped := s.use.isUntypedColumn()
	if isUntyped {
		a.checkUntypedColumn(s)
	}
	if s.use.role == asClaim {
		a.checkClaimedText(s)
	}
	if s.use.role == asSinkColumn && s.use.column == "text" {
		a.checkTextColumn(s)
	}
	for _, f := range s.families() {
		if isUntyped || s.use.role == asClaim || s.use.role == asColumns {
			a.checkRetyped(s, f)
		}
		if a.resource.Kind == resource.KindUnique {
			a.checkLoosened(s, f)
		}
	}
}

// flattened replaces the lists in a value with their elements.
func (v value) flattened() (flat value) {
	for _, t := range v {
		one := value{t}
		if one.class() == declared.Array {
			one = one.elements()
		}
		flat = append(flat, one...)
	}
	return flat
}

// check returns the finding for a result that does not fit.
func (u use) check(t term) (f Finding, fits bool) {
	result := value{t}
	if accepted, isRestricted := acceptedClasses[u.role]; isRestricted {
		fits = t.path == "" || result.class() == declared.Opaque || slices.Contains(accepted.classes, result.class())
		cause := fmt.Sprintf("returns %s instead of %s", result, accepted.name)
		return Finding{Type: ResultType, Cause: cause, Remedy: "correct the expression"}, fits
	}
	if t.isJoined && slices.Contains([]string{"integer", "real", "decimal"}, u.column) {
		return Finding{
			Type: OperandType, Cause: "joins two strings as text instead of adding them", Remedy: "write double(…) + double(…)",
		}, false
	}
	if !slices.ContainsFunc(t.variants(), func(v *declared.Variant) bool { return !u.accepts(t, v) }) {
		return Finding{}, true
	}
	f = Finding{Type: ColumnType, Cause: fmt.Sprintf("stores %s in a column of type %s", result, u.column)}
	f.Remedy = "change the column's type, or convert the value with int(), double() or timestamp()"
	return f, false
}

// accepts reports whether a column can store one variant of a term.
func (u use) accepts(t term, v *declared.Variant) bool {
	isNumber := widened(v.Class) == declared.Number
	// A string without a format can hold anything. A field needs that for the types that some languages lack.
	isFreeText := v.Class == declared.String && v.Format == "" && v.Enum == nil
	isComputedText := isFreeText && t.path == ""
	hasNumericBooleans := u.sink != "" && u.sink != "postgres"
	if v.Class == declared.Opaque {
		return true
	}
	switch u.column {
	case "boolean":
		return v.Class == declared.Boolean || hasNumericBooleans && isNumber
	case "integer":
		isWhole := v.Class == declared.Integer || v.Format == declared.Int64 || isNumber && t.mayBeWhole
		return isWhole || isComputedText || hasNumericBooleans && v.Class == declared.Boolean
	case "real":
		return isNumber || isNumericFormat(v.Format) || isComputedText
	case "decimal":
		return isNumber || isNumericFormat(v.Format) || isFreeText
	case "timestamp":
		return v.Class == classTime || strings.Contains(v.Format, "date") || isFreeText
	}
	return true
}

// checkUntypedColumn names the type for a column that would store numbers or times as text, or decimals inexactly. The
// finding never fails, because a program may rely on the column as it is.
func (a *analysis) checkUntypedColumn(s *site) {
	if f, exists := s.encodedText(); exists {
		a.report(s.field, f.Topic, f)
		return
	}
	columnType, _ := s.columnType()
	name := columnType
	if s.use.sink != "" {
		name = s.sinkType(s.use.sink, columnType)
	}
	remedy := "set type: " + name
	if columnType == "timestamp" && s.isSQLiteValue() {
		remedy = "convert it with timestamp(), which stores it in UTC"
	} else if name == "" {
		return
	}
	for _, e := range s.typedEvaluations() {
		isCopy := strings.HasPrefix(e.result.path(), "data.after.") || strings.HasPrefix(e.result.path(), "data.key.")
		if isCopy && s.use.role == asSinkColumn { // it has the type of the captured column
			return
		}
		isText := conversionFor(e.result) != ""
		isInexact := columnType == "decimal" && s.use.role == asViewColumn && e.result.class() == declared.Number
		if !isText && !isInexact {
			continue
		}
		effect := "is compared and sorted as text"
		if !isText {
			effect = "may lose digits"
		}
		a.report(s.field, e.topic.name, Finding{
			Type: UntypedColumn, misusesText: isText, Remedy: remedy,
			Cause: fmt.Sprintf("has no type, so %s %s", e.result, effect),
		})
		return
	}
}

// classes describes the classes of the results, in order. It returns "" if any is unknown.
func (v value) classes() string {
	var all []string
	for _, t := range v {
		var classes []string
		for _, variant := range t.variants() {
			classes = append(classes, string(widened(variant.Class)))
		}
		if t.literal.Kind == filter.None {
			all = append(all, slices.Sorted(slices.Values(classes))...)
		}
	}
	if slices.Contains(all, string(declared.Opaque)) {
		return ""
	}
	return strings.Join(slices.Compact(all), " ")
}

func differ(a, b value) bool {
	return a.classes() != b.classes() && a.classes() != "" && b.classes() != ""
}

// retyped returns the parts of two results that have different classes, if there are any.
func (u use) retyped(a, b value) (x, y value, exists bool) {
	if differ(a, b) {
		return a, b, true
	}
	if u.role == asClaim {
		return a.flattened(), b.flattened(), differ(a.flattened(), b.flattened())
	}
	if u.role != asColumns {
		return nil, nil, false
	}
	for _, name := range a.typ().FieldNames() {
		first, _ := a.typ().Field(name)
		second, _ := b.typ().Field(name)
		x, y = value{{typ: first, path: name}}, value{{typ: second, path: name}}
		if differ(x, y) {
			return x, y, true
		}
	}
	return nil, nil, false
}

// isCurrent reports whether the results of a member are stored now. Without a running build, those of the highest
// recorded state version are.
func (f family) isCurrent(m *member) bool {
	if !m.isSuperseded() {
		return true
	}
	highest := slices.IndexFunc(f, func(other *member) bool { return other.in.origin == fromRecord })
	return m.variable == "state" && len(m.topic.Running) == 0 && highest >= 0 && f[highest] == m
}

// checkRetyped reports a result whose class depends on the version, so that equal values would not be equal.
func (a *analysis) checkRetyped(s *site, f family) {
	for m, other := range f.pairs {
		if !f.isCurrent(other) {
			continue
		}
		if x, y, exists := s.use.retyped(m.result, other.result); exists {
			a.reportFor(s, m.evaluation, Finding{
				Type:   FieldRetyped,
				Cause:  fmt.Sprintf("returns %s in %s, but %s in %s", x, m.in.describe(other.in), y, other.in.describe(m.in)),
				Remedy: "keep the field's type, or convert it to one type with int(), double() or string()",
			})
			return
		}
	}
}

// checkLoosened reports a constrained field that becomes optional or nullable without a test, which would fail commands.
func (a *analysis) checkLoosened(s *site, f family) {
	for m, earlier := range f.pairs {
		if m.in.version <= earlier.in.version || !f.isCurrent(earlier) {
			continue
		}
		for _, r := range m.reads {
			at := slices.IndexFunc(earlier.reads, func(was read) bool { return was.path == r.path })
			if at < 0 || r.presence != declared.Listed || earlier.reads[at].presence != declared.Listed {
				continue
			}
			if change, test := m.loosening(earlier.reads[at], r); change != "" {
				a.reportFor(s, m.evaluation, Finding{
					Type:   FieldRetyped,
					Cause:  fmt.Sprintf("reads %s, which becomes %s in state version %d", r.path, change, m.in.version),
					Remedy: "keep the field's type, or add " + test + " to where",
				})
			}
		}
	}
}

// loosening describes how a field has come to lack values, and the test that the constraint is missing for that.
func (m *member) loosening(was, now read) (change, test string) {
	var all observations
	for _, s := range m.sites {
		for _, e := range s.evaluations {
			if e.delivery == m.delivery {
				all.add(e.observations)
			}
		}
	}
	testsPresence := slices.ContainsFunc(all.reads, func(r read) bool {
		return r.path == now.path && r.node.Form != filter.FormMember
	})
	acceptsNull := slices.ContainsFunc(m.result.flattened(), func(t term) bool { return t.path == now.path }) ||
		slices.ContainsFunc(all.comparisons, func(c comparison) bool {
			isOnlyCompared := slices.Contains(c.node.Args, now.node)
			return c.field.path == now.path && (c.literal.Kind == filter.Null || isOnlyCompared)
		})
	becomesOptional := isRequired(was.parent.typ.NonNull(), was.name) && !isRequired(now.parent.typ.NonNull(), now.name)
	becomesNullable := now.typ.IsNullable() && !was.typ.IsNullable() && !was.typ.IsOpaque()
	switch {
	case now.node.Form != filter.FormMember:
	case becomesOptional && !testsPresence:
		return "optional", "has(" + now.path + ")"
	case becomesNullable && !acceptsNull:
		return "nullable", now.path + " != null"
	}
	return "", ""
}
