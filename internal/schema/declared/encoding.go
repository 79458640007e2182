package declared

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"slices"
)

// The JSON form of a Type or a Kind is stored, and is part of the peer protocol. It has a table of distinct variants,
// and a type is a list of indexes in that table. It does not depend on the order of a schema's keywords, properties and
// enum values, on the names of its definitions, or on whether a part without cycles is written inline.

// indexes is an encoded type. It is nil for a nil type.
type indexes []int

type encodedType struct {
	Type     indexes          `json:"type"`
	Variants []encodedVariant `json:"variants"`
}

type encodedKind struct {
	Name         string                        `json:"name"`
	StateVersion uint32                        `json:"state_version"`
	State        indexes                       `json:"state,omitzero"`
	Commands     map[string]indexes            `json:"commands,omitzero"`
	Events       map[string]map[uint32]indexes `json:"events,omitzero"`
	Ignored      []string                      `json:"ignored,omitempty"`
	Variants     []encodedVariant              `json:"variants"`
}

type encodedVariant struct {
	Class      Class             `json:"class,omitempty"`
	Format     string            `json:"format,omitempty"`
	Enum       []string          `json:"enum,omitempty"`
	Refined    bool              `json:"refined,omitempty"`
	Fields     []encodedField    `json:"fields,omitempty"`
	Values     indexes           `json:"values,omitzero"`
	Prefix     []indexes         `json:"prefix,omitempty"`
	Items      indexes           `json:"items,omitzero"`
	Bounds     interval          `json:"bounds,omitzero"`
	Length     interval          `json:"length,omitzero"`
	Aliases    map[string]string `json:"aliases,omitempty"`
	IgnoreCase bool              `json:"ignore_case,omitempty"`
	Wire       string            `json:"wire,omitempty"`
	Numbers    map[int32]int     `json:"numbers,omitempty"`
}

type encodedField struct {
	Name         string  `json:"name"`
	Type         indexes `json:"type"`
	Required     bool    `json:"required,omitempty"`
	Oneof        int32   `json:"oneof,omitempty"`
	OmitsDefault bool    `json:"omits_default,omitempty"`
}

// MarshalJSON implements json.Marshaler.
func (t *Type) MarshalJSON() ([]byte, error) {
	e := newEncoder()
	root := e.encode(t)
	return json.Marshal(encodedType{root, e.table})
}

// UnmarshalJSON implements json.Unmarshaler.
func (t *Type) UnmarshalJSON(data []byte) error {
	var encoded encodedType
	if err := json.Unmarshal(data, &encoded); err != nil {
		return err
	}
	d := newDecoder(encoded.Variants)
	t.Variants = d.decode(encoded.Type).variants()
	return d.err
}

// MarshalJSON implements json.Marshaler.
func (k *Kind) MarshalJSON() ([]byte, error) {
	e := newEncoder()
	encoded := encodedKind{
		Name: k.Name, StateVersion: k.StateVersion, State: e.encode(k.State), Commands: convert(k.Commands, e.encode),
		Events:  convert(k.Events, func(types map[uint32]*Type) map[uint32]indexes { return convert(types, e.encode) }),
		Ignored: k.Ignored,
	}
	encoded.Variants = e.table
	return json.Marshal(encoded)
}

// UnmarshalJSON implements json.Unmarshaler.
func (k *Kind) UnmarshalJSON(data []byte) error {
	var e encodedKind
	if err := json.Unmarshal(data, &e); err != nil {
		return err
	}
	d := newDecoder(e.Variants)
	*k = Kind{
		Name: e.Name, StateVersion: e.StateVersion, State: d.decode(e.State), Commands: convert(e.Commands, d.decode),
		Events:  convert(e.Events, func(types map[uint32]indexes) map[uint32]*Type { return convert(types, d.decode) }),
		Ignored: e.Ignored,
	}
	return d.err
}

// convert applies a function to the values of a map, in the order of its keys. A nil map stays nil.
func convert[K cmp.Ordered, From, To any](from map[K]From, f func(From) To) map[K]To {
	if from == nil {
		return nil
	}
	to := make(map[K]To, len(from))
	for _, key := range slices.Sorted(maps.Keys(from)) {
		to[key] = f(from[key])
	}
	return to
}

// inProgress is the index of a variant whose children are being encoded.
const inProgress = -1

type encoder struct {
	table     []encodedVariant
	byVariant map[*Variant]int
	byContent map[string]int
}

func newEncoder() *encoder {
	return &encoder{byVariant: map[*Variant]int{}, byContent: map[string]int{}}
}

func (e *encoder) encode(t *Type) indexes {
	if t == nil {
		return nil
	}
	encoded := indexes{}
	for _, v := range t.Variants {
		encoded = append(encoded, e.index(v))
	}
	return encoded
}

// index adds a variant to the table, unless that has an equal one.
func (e *encoder) index(v *Variant) int {
	switch at, seen := e.byVariant[v]; {
	case at == inProgress: // a cycle needs the index before the content is known
		return e.reserve(v)
	case seen:
		return at
	}
	e.byVariant[v] = inProgress
	encoded := e.encodeVariant(v)
	content, _ := json.Marshal(encoded) // its numbers are finite
	at, exists := e.byContent[string(content)]
	if e.byVariant[v] != inProgress {
		at = e.byVariant[v]
	} else if !exists {
		at = e.reserve(v)
	}
	e.table[at] = encoded
	e.byVariant[v] = at
	e.byContent[string(content)] = at
	return at
}

func (e *encoder) reserve(v *Variant) int {
	e.byVariant[v] = len(e.table)
	e.table = append(e.table, encodedVariant{})
	return e.byVariant[v]
}

func (e *encoder) encodeVariant(v *Variant) encodedVariant {
	encoded := encodedVariant{
		Class: v.Class, Format: v.Format, Enum: v.Enum, Refined: v.Refined,
		Values: e.encode(v.Values), Items: e.encode(v.Items), Bounds: v.bounds, Length: v.length,
		Aliases: v.aliases, IgnoreCase: v.ignoreCase, Wire: v.wire, Numbers: v.numbers,
	}
	for _, f := range v.Fields {
		encoded.Fields = append(encoded.Fields, encodedField{f.Name, e.encode(f.Type), f.Required, f.oneof, f.omitsDefault})
	}
	for _, t := range v.Prefix {
		encoded.Prefix = append(encoded.Prefix, e.encode(t))
	}
	return encoded
}

var errMalformed = errors.New("the encoding of a declared type is malformed")

type decoder struct {
	table []Variant
	err   error
}

func newDecoder(table []encodedVariant) *decoder {
	d := &decoder{table: make([]Variant, len(table))}
	for i, e := range table {
		v := Variant{
			Class: e.Class, Format: e.Format, Enum: e.Enum, Refined: e.Refined,
			Values: d.decode(e.Values), Items: d.decode(e.Items), bounds: e.Bounds, length: e.Length,
			aliases: e.Aliases, ignoreCase: e.IgnoreCase, wire: e.Wire, numbers: e.Numbers,
		}
		for _, f := range e.Fields {
			v.Fields = append(v.Fields, Field{f.Name, d.decode(f.Type), f.Required, f.Oneof, f.OmitsDefault})
		}
		for _, t := range e.Prefix {
			v.Prefix = append(v.Prefix, d.decode(t))
		}
		if !v.isWellFormed() {
			d.err = errMalformed
		}
		d.table[i] = v
	}
	return d
}

func (d *decoder) decode(encoded indexes) *Type {
	if encoded == nil {
		return nil
	}
	t := &Type{}
	for _, at := range encoded {
		if at < 0 || at >= len(d.table) {
			d.err = errMalformed
			return nil
		}
		t.Variants = append(t.Variants, &d.table[at])
	}
	return t
}

// isWellFormed reports whether a decoded variant has a known class, values of that class, and valid indexes.
func (v *Variant) isWellFormed() bool {
	numbered := len(v.Fields)
	if v.wire == wireEnum {
		numbered = len(v.Enum)
	}
	for _, at := range v.numbers {
		if at < 0 || at >= numbered {
			return false
		}
	}
	for _, value := range v.Enum {
		if !json.Valid([]byte(value)) || classOf([]byte(value)) != v.Class {
			return false
		}
	}
	return slices.Contains([]Class{Opaque, Null, Boolean, Integer, Number, String, Array, Object}, v.Class)
}
