package exprcheck

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

var (
	formatColumns = map[string]string{
		declared.Decimal: "decimal", declared.Uint64: "decimal", declared.Int64: "integer", declared.DateTime: "timestamp",
	}
	classColumns = map[declared.Class]string{
		declared.String: "text", declared.Integer: "integer", declared.Number: "real", declared.Boolean: "boolean",
		declared.Array: "json", declared.Object: "json", classTime: "timestamp",
	}
	// sinkTypes has each SQL sink's equivalents of a view's column types. Without one, the sink's default is the best.
	sinkTypes = map[string]map[string]string{
		"postgres": {
			"text": "text", "integer": "bigint", "real": "double precision", "decimal": "numeric",
			"timestamp": "timestamptz", "boolean": "boolean", "json": "jsonb",
		},
		"mysql": {
			"text": "longtext", "integer": "bigint", "real": "double", "decimal": "decimal(65,30)",
			"timestamp": "datetime(6)", "boolean": "boolean",
		},
		"sqlite": {"text": "text", "integer": "integer", "real": "real", "json": "text"},
	}
)

// sinkColumnUse returns the use of a sink's column with a SQL type.
func sinkColumnUse(to *resource.To, sqlType string) use {
	u := use{role: asSinkColumn, sink: to.Kind()}
	name, _, _ := strings.Cut(strings.ReplaceAll(strings.ToLower(sqlType), "(", " "), " ")
	isArray := strings.Contains(sqlType, "[") || strings.Contains(strings.ToLower(sqlType), "array")
	isOwnColumn := sqlType == "" && to.TableMapping().NoCreate
	if isArray || isOwnColumn || len(to.TableMapping().CommittedColumns) > 0 {
		return use{}
	}
	switch name {
	case "":
	case "smallint", "int", "integer", "bigint", "int2", "int4", "int8":
		u.column = "integer"
	case "real", "double", "float", "float4", "float8":
		u.column = "real"
	case "numeric", "decimal":
		u.column = "decimal"
	case "timestamp", "timestamptz", "datetime", "date":
		u.column = "timestamp"
	case "boolean", "bool":
		u.column = "boolean"
	default:
		return use{}
	}
	return u
}

// columnType returns the type of the column that holds a term's values, or "" if there is none.
func (t term) columnType() string {
	class, format := t.typ.Class()
	isScalar := func(v *declared.Variant) bool { return classColumns[v.Class] != "json" }
	if !slices.ContainsFunc(t.variants(), isScalar) {
		return "json"
	}
	return cmp.Or(formatColumns[format], classColumns[class])
}

// isUndeclared reports whether nothing declares a field that the evaluation has read.
func (e *evaluation) isUndeclared() bool {
	isUndeclared := func(t term) bool {
		in := e.input(t.variable)
		return in != nil && in.typ == nil
	}
	return slices.ContainsFunc(e.result, isUndeclared) ||
		slices.ContainsFunc(e.reads, func(r read) bool { return isUndeclared(r.term) || r.presence == declared.Unlisted })
}

// reasonUndeclared is the result of site.columnType if no input has a type for the column.
const reasonUndeclared = "no attached or started build, schema or descriptor set declares its value"

// isDocument reports whether the expression is the whole payload or state.
func (s *site) isDocument() bool {
	return isVariable("data")(s.syntax) || isVariable("state")(s.syntax)
}

// columnType returns the type of a view's column that holds all results, or the reason why there is none.
func (s *site) columnType() (columnType, reason string) {
	if s.isDocument() {
		return "json", ""
	}
	var fields, literals value
	isUndeclared := false
	for _, e := range s.evaluations {
		for _, t := range e.result {
			switch {
			case e.isSuperseded(), len(t.variants()) == 0:
			case t.typ == nil && e.isUndeclared():
				isUndeclared = true
			case t.literal.Kind != filter.None:
				literals = append(literals, t)
			default:
				fields = append(fields, t)
			}
		}
	}
	if len(fields) == 0 && !isUndeclared {
		fields = literals
	}
	if len(fields) == 0 && s.syntax.Kind != filter.None {
		fields = staticValue(s.syntax)
	}
	if len(fields) == 0 {
		return "", reasonUndeclared
	}
	return commonColumnType(fields, literals)
}

// commonColumnType returns the column type of all terms, which must also accept some literals.
func commonColumnType(terms, literals value) (columnType, reason string) {
	columnType = terms[0].columnType()
	for _, t := range terms {
		switch {
		case t.isComputed:
			return "", "it is a computed number"
		case t.columnType() == "":
			return "", fmt.Sprintf("none follows from %s", value{t})
		case t.columnType() != columnType:
			return "", fmt.Sprintf("it can be %s or %s", terms[:1], value{t})
		}
	}
	for _, t := range literals {
		isNumber := numericText().MatchString(t.literal.Text)
		fits := map[string]bool{
			"json": true, "real": isNumber, "decimal": isNumber, "timestamp": isTime(t.literal.Text),
			"integer": isNumber && !strings.Contains(t.literal.Text, "."),
		}
		if t.columnType() != columnType && !fits[columnType] {
			return "", fmt.Sprintf("it can be %s or %s", terms[:1], value{t})
		}
	}
	return columnType, ""
}

// derivation adds the column types of one resource.
type derivation struct {
	*analysis
	// checked returns the findings of the resource.
	checked  func() []Finding
	problems resource.Problems
}

// DeriveColumns returns a view or a SQL sink with a type for each column, and any other resource as it is. stored lists
// the stored versions of the resource, newest first.
func (c *Catalog) DeriveColumns(
	d *resource.Declaration, stored []*resource.Declaration,
) (*resource.Declaration, resource.Problems) {
	if d.Kind != resource.KindView && sqlTable(d.Body) == nil {
		return d, nil
	}
	if at := slices.IndexFunc(stored, func(was *resource.Declaration) bool { return isSameSink(d, was) }); at >= 0 {
		stored = stored[at : at+1] // an old replica must arrive at the definition that it applied
	}
	x := &derivation{analysis: c.analyze(d)}
	x.checked = sync.OnceValue(x.check)
	var derived *resource.Declaration
	var err error
	if d.Kind == resource.KindView {
		derived, err = edited(d, func(v *resource.View) { x.deriveView(v, stored) })
	} else {
		derived, err = edited(d, func(s *resource.Subscription) { x.deriveSink(s, stored) })
	}
	if err != nil {
		x.problems.Add(d.Problem("", "cannot be stored with its column types: %v", err))
	}
	return derived, x.problems
}

// edited returns a copy of a declaration with a change to its spec, which has no default values.
func edited[B any](d *resource.Declaration, change func(*B)) (*resource.Declaration, error) {
	body := new(B)
	if err := json.Unmarshal(d.Spec, body); err != nil {
		return nil, err
	}
	change(body)
	return d.WithBody(body)
}

func (x *derivation) deriveView(v *resource.View, stored []*resource.Declaration) {
	for _, name := range slices.Sorted(maps.Keys(v.Columns)) {
		c := v.Columns[name]
		s := x.byField["columns."+name]
		if c.Type != "" || s == nil || s.syntax.Kind == filter.Bytes {
			continue
		}
		var reason string
		c.Type, reason = s.columnType()
		if reason == reasonUndeclared && len(stored) > 0 { // an apply can be repeated while no handler is attached
			was := stored[0].Body.(*resource.View)
			if was.Topic == v.Topic && was.Split == v.Split && was.Columns[name].Value == c.Value {
				c.Type = was.Columns[name].Type
			}
		}
		if c.Type == "" {
			x.requireType(s, reason, "text, integer, real, decimal, timestamp, boolean or json")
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

// sqlTable returns the mapping of a subscription whose SQL sink creates its table, and otherwise nil.
func sqlTable(body any) *resource.Table {
	s, is := body.(*resource.Subscription)
	if !is || s.To == nil || sinkTypes[s.To.Kind()] == nil || s.To.TableMapping().NoCreate {
		return nil
	}
	return s.To.TableMapping()
}

// isSameSink reports whether a stored sink equals a declared one, apart from the column types which that omits.
func isSameSink(d, stored *resource.Declaration) bool {
	was := sqlTable(stored.Body)
	if was == nil {
		return false
	}
	inherit := func(columns, from map[string]resource.Column) {
		for name, c := range columns {
			c.Type = cmp.Or(c.Type, from[name].Type)
			columns[name] = c
		}
	}
	typed, err := edited(d, func(s *resource.Subscription) {
		inherit(sqlTable(s).Upsert, was.Upsert)
		inherit(sqlTable(s).Columns.Each, was.Columns.Each)
	})
	return err == nil && reflect.DeepEqual(typed.Body, stored.Body)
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
	if s == nil || s.isDocument() || s.syntax.Kind == filter.Bytes {
		return ""
	}
	columnType, reason := s.columnType()
	isDeclared := func(e *evaluation) bool { return !e.isUndeclared() }
	needsType := slices.ContainsFunc(s.evaluations, isDeclared) || parent == "columns" && x.resource.ListsColumns()
	if reason != "" && needsType {
		x.requireType(s, reason, "a type of the database")
	}
	if parent == "upsert" && columnType == "text" { // the sink chooses a length and a collation that suit a key
		return ""
	}
	return sinkTypes[sink][columnType]
}
