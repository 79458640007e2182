package typedshop

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
)

// Facts maps each fact to its value as text, which is never empty.
type Facts map[string]string

// Form is the JSON form of a value.
type Form string

// The forms. Except for TextOrInteger, each has the name of its column type.
const (
	Text          Form = "text"
	Integer       Form = "integer"
	Decimal       Form = "decimal"
	Timestamp     Form = "timestamp"
	TextOrInteger Form = "union"
)

// Field carries one fact.
type Field struct {
	Fact string
	Name string
	// Alias is a name that is read, but not written.
	Alias string
	Form  Form
	// Enum lists the values of an enumeration, and Max bounds an integer unless it is 0.
	Enum []string
	Max  int
	// Without a value, an optional field is omitted, and a nullable one is null. Any other field needs a value.
	Optional, Nullable bool
}

// Accepts reports whether the field's type includes a value.
func (f *Field) Accepts(value string) bool {
	if f.Form == Integer {
		n, err := strconv.Atoi(value)
		return err == nil && (f.Max == 0 || n <= f.Max)
	}
	return value != "" && (f.Enum == nil || slices.Contains(f.Enum, value))
}

func (f *Field) encode(value string) any {
	_, err := strconv.Atoi(value)
	if err == nil && (f.Form == Integer || f.Form == TextOrInteger) {
		return json.Number(value)
	}
	return value
}

type object = map[string]any

func (f *Field) schema() object {
	schema := object{"type": "string"}
	switch f.Form {
	case Integer:
		schema["type"] = "integer"
	case Decimal:
		schema["format"] = "decimal"
	case Timestamp:
		schema["format"] = "date-time"
	case TextOrInteger:
		schema = object{"anyOf": []object{{"type": "string"}, {"type": "integer"}}}
	}
	if f.Enum != nil {
		schema["enum"] = f.Enum
	}
	if f.Form == Integer && f.Max > 0 {
		schema["maximum"] = f.Max
	}
	if f.Nullable {
		return object{"anyOf": []object{schema, {"type": "null"}}}
	}
	return schema
}

// Record is the type of a command, an event version or a state.
type Record struct{ Fields []*Field }

// Field returns the field that carries a fact, or nil.
func (r *Record) Field(fact string) *Field {
	for _, f := range r.Fields {
		if f.Fact == fact {
			return f
		}
	}
	return nil
}

func (r *Record) remove(fact string) {
	r.Fields = slices.DeleteFunc(r.Fields, func(f *Field) bool { return f.Fact == fact })
}

func (r *Record) add(f Field) {
	if r.Field(f.Fact) == nil {
		f.Name = cmp.Or(f.Name, f.Fact)
		r.Fields = append(r.Fields, &f)
	}
}

// Encode returns the JSON of those facts that the record has.
func (r *Record) Encode(facts Facts) ([]byte, error) {
	data := object{}
	for _, f := range r.Fields {
		switch value := facts[f.Fact]; {
		case f.Accepts(value):
			data[f.Name] = f.encode(value)
		case value == "" && f.Optional:
		case value == "" && f.Nullable:
			data[f.Name] = nil
		default:
			return nil, fmt.Errorf("field %s cannot have the value %q", f.Name, value)
		}
	}
	return json.Marshal(data)
}

// Decode returns the facts in JSON. Like the SDKs, it ignores unknown fields, and fails for a missing field or a value
// outside its type.
func (r *Record) Decode(text []byte) (Facts, error) {
	var data object
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&data); err != nil {
		return nil, err
	}
	facts := Facts{}
	for _, f := range r.Fields {
		member, present := data[f.Name]
		if !present {
			member, present = data[f.Alias]
		}
		switch value := fmt.Sprint(member); {
		case !present && f.Optional:
		case !present:
			return nil, fmt.Errorf("field %s is missing", f.Name)
		case member == nil && f.Nullable:
		case f.Accepts(value) && f.encode(value) == member:
			facts[f.Fact] = value
		default:
			return nil, fmt.Errorf("field %s has a value outside its type", f.Name)
		}
	}
	return facts, nil
}

// schema returns the record's JSON Schema.
func (r *Record) schema() string {
	properties := object{}
	required := []string{}
	for _, f := range r.Fields {
		properties[f.Name] = f.schema()
		if !f.Optional {
			required = append(required, f.Name)
		}
		if f.Alias != "" {
			alias := f.schema()
			alias["deprecated"] = true
			alias["x-alias-of"] = f.Name
			properties[f.Alias] = alias
		}
	}
	return toJSON(object{"type": "object", "properties": properties, "required": required, "additionalProperties": false})
}

// paths returns the names that the record reads.
func (r *Record) paths() (paths []string) {
	for _, f := range r.Fields {
		paths = append(paths, f.Name)
		if f.Alias != "" {
			paths = append(paths, f.Alias)
		}
	}
	return paths
}

func toJSON(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return string(text)
}

func clone[T any](original T) (copied T) {
	if err := json.Unmarshal([]byte(toJSON(original)), &copied); err != nil {
		panic(err)
	}
	return copied
}
