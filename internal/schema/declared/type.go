// Package declared models the types that a build declares for its state, commands and events.
//
// A JSON Schema and a Protobuf message become the same model, a Type. Whatever the model cannot express is opaque: it
// accepts every value, and comparisons skip it. Describing more of a type therefore never creates a difference. The
// schema registry needs the opposite, since it must report whatever it cannot prove, and uses package schema instead.
//
// Types are immutable graphs, which may have cycles. Every operation has a budget, so that no declaration can make it
// expensive. A nil *Type is undeclared, and behaves as an opaque one.
//
// A path names a part of a value, as in account.email, items[].sku or prices.*. The empty path is the whole value.
package declared

import (
	"math"
	"slices"
	"strings"
)

// Class is the JSON type of a value.
type Class string

// The classes. Number includes the integers.
const (
	Opaque  Class = ""
	Null    Class = "null"
	Boolean Class = "boolean"
	Integer Class = "integer"
	Number  Class = "number"
	String  Class = "string"
	Array   Class = "array"
	Object  Class = "object"
)

// The formats that determine the type of a column.
const (
	DateTime = "date-time"
	Decimal  = "decimal"
	Int64    = "int64"
	Uint64   = "uint64"
)

// Type is a union of variants. Without any, it has no values.
type Type struct {
	Variants []*Variant
}

// Variant is a set of values of one class.
type Variant struct {
	Class  Class
	Format string
	// Enum has the sorted JSON encodings of the values. It is nil if they are not enumerated.
	Enum []string
	// Refined is set if the build validates more than the variant expresses.
	Refined bool
	// Fields has the listed members of an object, sorted by name. Values is the type of all other members, or nil if
	// the object is closed.
	Fields []Field
	Values *Type
	// Prefix has the types of the first elements of an array, and Items that of the others.
	Prefix []*Type
	Items  *Type

	bounds     interval // of a number, or of a string with a numeric format
	length     interval // of a string or an array
	aliases    map[string]string
	ignoreCase bool
	// wire names the binary encoding of a Protobuf value, and is empty for JSON. numbers maps the numbers of a message
	// or an enum to indexes in Fields or Enum.
	wire    string
	numbers map[int32]int
}

// Field is a listed member of an object.
type Field struct {
	Name     string
	Type     *Type
	Required bool

	oneof        int32 // the lowest number in the Protobuf oneof to which it belongs, or 0
	omitsDefault bool  // it is a Protobuf field without presence
}

// opaque is the type about which nothing is known.
var opaque = typeOf(&Variant{})

func typeOf(v *Variant) *Type { return &Type{Variants: []*Variant{v}} }

func (t *Type) variants() []*Variant {
	if t == nil {
		return opaque.Variants
	}
	return t.Variants
}

// Union returns the type that has the values of all given types.
func Union(types ...*Type) *Type {
	if len(types) == 1 {
		return types[0]
	}
	union := &Type{}
	seen := map[*Variant]bool{}
	for _, t := range types {
		for _, v := range t.variants() {
			if !seen[v] {
				seen[v] = true
				union.Variants = append(union.Variants, v)
			}
		}
	}
	return union
}

func (t *Type) has(class Class) bool {
	return slices.ContainsFunc(t.variants(), func(v *Variant) bool { return v.Class == class })
}

// IsOpaque reports whether any variant is opaque.
func (t *Type) IsOpaque() bool { return t.has(Opaque) }

// IsNullable reports whether null is a declared value.
func (t *Type) IsNullable() bool { return t.has(Null) }

// NonNull returns the type without null.
func (t *Type) NonNull() *Type {
	if !t.IsNullable() {
		return t
	}
	return &Type{slices.DeleteFunc(slices.Clone(t.Variants), func(v *Variant) bool { return v.Class == Null })}
}

// Class returns the class and the format that all values other than null have in common, or Opaque if the classes
// differ. A numeric format that is written as a string or as a number has the class String.
func (t *Type) Class() (class Class, format string) {
	for i, v := range t.NonNull().variants() {
		switch {
		case i == 0:
			class, format = v.Class, v.Format
		case v.Class == class:
		case v.Class.isNumeric() && class.isNumeric():
			class = Number
		case v.Format == format && isNumericFormat(format):
			class = String
		default:
			return Opaque, ""
		}
		if v.Format != format {
			format = ""
		}
	}
	return class, format
}

// Enum returns the sorted JSON encodings of the values other than null, or nil unless all are enumerated.
func (t *Type) Enum() (values []string) {
	for _, v := range t.NonNull().variants() {
		if v.Enum == nil {
			return nil
		}
		values = append(values, v.Enum...)
	}
	slices.Sort(values)
	return slices.Compact(values)
}

// String describes the type for a message, as in "date-time string or null".
func (t *Type) String() string {
	var names []string
	for _, v := range t.NonNull().variants() {
		names = append(names, v.String())
	}
	slices.Sort(names)
	if t.IsNullable() {
		names = append(names, string(Null))
	}
	return strings.Join(slices.Compact(names), " or ")
}

// String returns the variant's format and class.
func (v *Variant) String() string {
	if v.Class == Opaque {
		return "opaque"
	}
	return strings.TrimSpace(v.Format + " " + string(v.Class))
}

// field returns the index of the field with a name.
func (v *Variant) field(name string) (index int, found bool) {
	for low, high := 0, len(v.Fields); low < high; { // slices.BinarySearchFunc would move name to the heap
		switch middle := (low + high) / 2; {
		case v.Fields[middle].Name == name:
			return middle, true
		case v.Fields[middle].Name < name:
			low = middle + 1
		default:
			high = middle
		}
	}
	return 0, false
}

// isMap reports whether the unlisted members of an object are its data, rather than unknown fields that it keeps.
func (v *Variant) isMap() bool {
	return v.Values != nil && (len(v.Fields) == 0 || !v.Values.IsOpaque())
}

// element returns the type of an array's element at an index.
func (v *Variant) element(index int) *Type {
	if index < len(v.Prefix) {
		return v.Prefix[index]
	}
	return v.Items
}

func (c Class) isNumeric() bool { return c == Integer || c == Number }

func isNumericFormat(format string) bool {
	return format == Decimal || format == Int64 || format == Uint64
}

// interval is a closed range of numbers. A nil end is unbounded.
type interval struct {
	Min *float64 `json:"min,omitempty"`
	Max *float64 `json:"max,omitempty"`
}

func (i interval) low() float64 {
	if i.Min == nil {
		return math.Inf(-1)
	}
	return *i.Min
}

func (i interval) high() float64 {
	if i.Max == nil {
		return math.Inf(1)
	}
	return *i.Max
}

func (i interval) contains(n float64) bool { return i.low() <= n && n <= i.high() }

func (i interval) isBounded() bool { return i.Min != nil || i.Max != nil }

// budget is the amount of work that an operation may still do.
type budget int

func (b *budget) spend(cost int) { *b -= budget(cost) }

func (b *budget) exhausted() bool { return *b < 0 }
