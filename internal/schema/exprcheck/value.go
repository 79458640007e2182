package exprcheck

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

// The classes of the values that expressions have in addition to those of JSON.
const (
	classTime  declared.Class = "timestamp"
	classBytes declared.Class = "bytes"
)

func typeOf(class declared.Class, format string) *declared.Type {
	return &declared.Type{Variants: []*declared.Variant{{Class: class, Format: format}}}
}

var (
	nullType    = typeOf(declared.Null, "")
	booleanType = typeOf(declared.Boolean, "")
	integerType = typeOf(declared.Integer, "")
	numberType  = typeOf(declared.Number, "")
	stringType  = typeOf(declared.String, "")
	timeType    = typeOf(classTime, "")
	listType    = typeOf(declared.Array, "")
	objectType  = &declared.Type{Variants: []*declared.Variant{{Class: declared.Object, Values: typeOf(declared.Opaque, "")}}}

	// staticTypes has the types that the compiler infers.
	staticTypes = map[filter.Kind]*declared.Type{
		filter.Null: nullType, filter.Bool: booleanType, filter.Number: numberType, filter.Text: stringType,
		filter.Time: timeType, filter.Bytes: typeOf(classBytes, ""), filter.JSON: declared.Union(listType, objectType),
	}
	// rowTypes has the type that a rule reads from each type of column.
	rowTypes = map[string]*declared.Type{
		"text": stringType, "boolean": booleanType, "timestamp": timeType,
		"integer": integerType, "real": numberType, "decimal": numberType,
	}
)

// rowType returns the type of the variable row.
func rowType(v *resource.View) *declared.Type {
	types := map[string]*declared.Type{"key": stringType, "revision": integerType, "recorded": timeType}
	for name, c := range v.Columns {
		types[name] = rowTypes[c.Type]
	}
	return objectOf(types)
}

// objectOf returns the type of a closed object.
func objectOf(fields map[string]*declared.Type) *declared.Type {
	t := typeOf(declared.Object, "")
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		t.Variants[0].Fields = append(t.Variants[0].Fields, declared.Field{Name: name, Type: fields[name]})
	}
	return t
}

// value lists the possible results of a subexpression. It is empty if the subexpression reads a missing field.
type value []term

// term is one possible result.
type term struct {
	typ *declared.Type // nil if it is unknown
	// variable and path name the field that the term copies, as in data and data.items[].sku.
	variable, path string
	// literal is the term's value, if that is constant.
	literal filter.Result
	// items has the elements of a list that the expression has built, if isBuilt is set.
	items   value
	isBuilt bool
	// isComputed is set for a number that may or may not need to be exact. mayBeWhole is set if it could always be an
	// integer, whatever its type.
	isComputed, mayBeWhole bool
	// isJoined is set for the concatenation of two fields.
	isJoined bool
}

var unknown = value{{}}

// maxTerms limits a value, whose terms could otherwise double with each loop.
const maxTerms = 64

// either returns the value that has the terms of all given ones.
func either(values ...value) value {
	all := slices.Concat(values...)
	if len(all) > maxTerms {
		return unknown
	}
	return all
}

func constant(b bool) value {
	return value{{typ: booleanType, literal: filter.Result{Kind: filter.Bool, Text: strconv.FormatBool(b)}}}
}

func listOf(items value) value { return value{{typ: listType, items: items, isBuilt: true}} }

// staticValue returns what the compiler knows about the result of a node.
func staticValue(n *filter.Syntax) value {
	if n.IsInteger {
		return value{{typ: integerType, literal: n.Constant}}
	}
	isComputed := n.Kind == filter.Number && n.Form != filter.FormLiteral
	typ := staticTypes[cmp.Or(n.Kind, n.Constant.Kind)]
	return value{{typ: typ, literal: n.Constant, isComputed: isComputed, mayBeWhole: true}}
}

// literal returns the value if it is constant.
func (v value) literal() filter.Result {
	if len(v) != 1 {
		return filter.Result{}
	}
	return v[0].literal
}

// is reports whether the value is a boolean constant.
func (v value) is(b bool) bool {
	return v.literal().Kind == filter.Bool && v.literal().Text == strconv.FormatBool(b)
}

func (v value) typ() *declared.Type {
	types := make([]*declared.Type, len(v))
	for i, t := range v {
		types[i] = t.typ
	}
	return declared.Union(types...)
}

// class returns the class of all results other than null, with integers as numbers.
func (v value) class() declared.Class {
	class, _ := v.typ().Class()
	return widened(class)
}

func widened(class declared.Class) declared.Class {
	if class == declared.Integer {
		return declared.Number
	}
	return class
}

// path returns the first field that the value may copy, or "".
func (v value) path() string {
	for _, t := range v {
		if t.path != "" {
			return t.path
		}
	}
	return ""
}

// String describes the value in a message, as in "data.total (decimal string)".
func (v value) String() string {
	name := cmp.Or(v.path(), "a value")
	if v.literal().Kind != filter.None {
		name = string(v.literal().AppendJSON(nil))
	}
	return name + " (" + v.typ().String() + ")"
}

// child returns the term for a part of t.
func (t term) child(step string, typ *declared.Type) term {
	if t.path == "" {
		return term{typ: typ}
	}
	return term{typ: typ, variable: t.variable, path: t.path + step}
}

// variants returns the variants of the term's type other than null.
func (t term) variants() []*declared.Variant {
	if t.typ == nil {
		return []*declared.Variant{{}}
	}
	return t.typ.NonNull().Variants
}

// mayBe reports whether the term can have a class.
func (t term) mayBe(class declared.Class) bool {
	return slices.ContainsFunc(t.variants(), func(v *declared.Variant) bool {
		return v.Class == class || v.Class == declared.Opaque
	})
}

// elements returns the elements of the lists in the value.
func (v value) elements() (all value) {
	for _, t := range v {
		switch {
		case t.isBuilt:
			all = either(all, t.items)
		case t.mayBe(declared.Array):
			all = either(all, value{t.child("[]", t.typ.Items())})
		}
	}
	return all
}
