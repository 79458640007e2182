package exprcheck

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"sync"

	"github.com/gesta-db/gesta/internal/resource"
)

// derivation adds the column types of one resource.
type derivation struct {
	*analysis
	// checked returns the findings of the resource.
	checked  func() []Finding
	problems resource.Problems
}

// DeriveColumns returns a view or a SQL sink with a type for each column, and any other resource as it is. stored lists
// the stored definitions of the resource, newest first. One that differs only in the omitted types takes precedence for a
// sink, so that an old replica arrives at what it once applied. For a view, it is the fallback if types are missing.
func (c *Catalog) DeriveColumns(
	d *resource.Declaration, stored []*resource.Declaration,
) (*resource.Declaration, resource.Problems) {
	if d.Kind != resource.KindView && sqlTable(d.Body) == nil {
		return d, nil
	}
	same := matchStored(d, stored)
	if same != nil && d.Kind != resource.KindView {
		return same, nil
	}
	x := &derivation{analysis: c.analyze(d)}
	x.checked = sync.OnceValue(x.check)
	var derived *resource.Declaration
	var err error
	if d.Kind == resource.KindView {
		derived, err = resource.EditSpec(d, x.deriveView)
	} else {
		derived, err = resource.EditSpec(d, func(s *resource.Subscription) { x.deriveSink(s, stored) })
	}
	if err != nil {
		x.problems.Add(d.Problem("", "cannot be stored with its column types: %v", err))
	}
	if same != nil && len(x.problems) > 0 && hasAllTypes(same.Body.(*resource.View)) {
		return same, nil
	}
	return derived, x.problems
}

func hasAllTypes(v *resource.View) bool {
	for _, c := range v.Columns {
		if c.Type == "" {
			return false
		}
	}
	return true
}

func (x *derivation) deriveView(v *resource.View) {
	for _, name := range slices.Sorted(maps.Keys(v.Columns)) {
		c := v.Columns[name]
		s := x.byField["columns."+name]
		if c.Type != "" || s == nil || s.returnsBytes() {
			continue
		}
		var reason string
		c.Type, reason = s.columnType()
		if c.Type == "" {
			x.requireType(s, reason, "text, integer, real, decimal, timestamp, boolean or json")
		} else {
			x.refuseEncodedText(s)
		}
		v.Columns[name] = c
	}
}

// requireType adds the problem of a column whose type cannot be derived. A mistake in an expression takes precedence.
func (x *derivation) requireType(s *site, reason, types string) {
	for _, f := range x.checked() {
		if f.Field == s.field || len(s.evaluations) == 0 && f.Fails {
			if !f.Fails {
				reason = "it " + f.Cause
				break
			}
			problem := x.resource.Problem(f.Field, "of %s %s %s; %s", f.Kind, f.Name, f.Cause, f.Remedy)
			if !slices.Contains(x.problems, problem) {
				x.problems.Add(problem)
			}
			return
		}
	}
	x.problems.Add(x.resource.Problem(s.field, "of %s %s needs a type, because %s; write {value: …, type: …} with %s",
		x.resource.Kind, x.resource.Name, reason, types))
}

// refuseEncodedText adds the problem of a column whose derived type would compare its values incorrectly.
func (x *derivation) refuseEncodedText(s *site) {
	if f, exists := s.encodedText(); exists {
		x.problems.Add(x.resource.Problem(s.field, "of %s %s %s; %s", x.resource.Kind, x.resource.Name, f.Cause, f.Remedy))
	}
}

// sqlTable returns the mapping of a subscription whose SQL sink creates its table, and otherwise nil.
func sqlTable(body any) *resource.Table {
	s, is := body.(*resource.Subscription)
	if !is || s.To == nil || sinkTypes[s.To.Kind()] == nil || s.To.TableMapping().NoCreate {
		return nil
	}
	return s.To.TableMapping()
}

// matchStored returns d with the column types of the first stored definition that differs in nothing else, or nil.
func matchStored(d *resource.Declaration, stored []*resource.Declaration) *resource.Declaration {
	for _, was := range stored {
		typed, err := withTypesOf(d, was)
		if err == nil && reflect.DeepEqual(typed.Body, was.Body) {
			return typed
		}
	}
	return nil
}

// withTypesOf returns d with the types that it omits taken from another definition.
func withTypesOf(d, other *resource.Declaration) (*resource.Declaration, error) {
	if view, isView := other.Body.(*resource.View); isView {
		return resource.EditSpec(d, func(v *resource.View) {
			for name, c := range v.Columns {
				c.Type = cmp.Or(c.Type, view.Columns[name].Type)
				v.Columns[name] = c
			}
		})
	}
	inherit := func(columns, from map[string]resource.Column) {
		for name, c := range columns {
			c.Type = cmp.Or(c.Type, from[name].Type)
			columns[name] = c
		}
	}
	return resource.EditSpec(d, func(s *resource.Subscription) {
		if table := sqlTable(other.Body); table != nil {
			inherit(sqlTable(s).Upsert, table.Upsert)
			inherit(sqlTable(s).Columns.Each, table.Columns.Each)
		}
	})
}

// deriveSink adds the types of new columns. One that a stored version has exists in the database, and keeps its type.
func (x *derivation) deriveSink(s *resource.Subscription, stored []*resource.Declaration) {
	table := sqlTable(s)
	existing := map[string]resource.Column{}
	for _, d := range slices.Backward(stored) {
		was := sqlTable(d.Body)
		if was != nil && was.Table == table.Table && d.Body.(*resource.Subscription).To.Kind() == s.To.Kind() {
			maps.Copy(existing, was.Upsert)
			maps.Copy(existing, was.Columns.Each)
		}
	}
	derive := func(parent string, columns map[string]resource.Column) {
		for _, name := range slices.Sorted(maps.Keys(columns)) {
			c := columns[name]
			was, exists := existing[name]
			switch {
			case c.Type != "":
			case exists:
				c.Type = was.Type
			default:
				c.Type = x.sinkColumnType(s.To.Kind(), parent, name)
			}
			columns[name] = c
		}
	}
	derive("upsert", table.Upsert)
	derive("columns", table.Columns.Each)
}

// sinkColumnType returns the SQL type of a new column, or "" to let the sink choose it.
func (x *derivation) sinkColumnType(sink, parent, name string) string {
	s := x.byField["to."+sink+"."+parent+"."+name]
	if s == nil || s.isDocument() || s.returnsBytes() {
		return ""
	}
	columnType, reason := s.columnType()
	isDeclared := func(e *evaluation) bool { return !e.isUndeclared() }
	needsType := slices.ContainsFunc(s.evaluations, isDeclared) || parent == "columns" && x.resource.ListsColumns()
	if reason != "" && needsType {
		x.requireType(s, reason, "a type of the database")
	}
	if reason == "" && parent == "columns" {
		x.refuseEncodedText(s)
	}
	if parent == "upsert" && columnType == "text" { // the sink chooses a length and a collation that suit a key
		return ""
	}
	return s.sinkType(sink, columnType)
}
