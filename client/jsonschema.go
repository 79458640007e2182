package client

import (
	"encoding/json"
	"math"
	"reflect"
	"slices"
	"strconv"
)

const (
	// maxSchemaBytes is the server's limit for one declared type.
	maxSchemaBytes = 64 << 10
	// Upper bounds on the size of a schema without definitions, and on that of an opaque definition with its name.
	schemaOverhead     = 64
	definitionOverhead = 12
	// opaqueSchema accepts every value.
	opaqueSchema = "{}"
	// maxFloat32 is math.MaxFloat32 as encoding/json writes it, which is slightly greater.
	maxFloat32 = 3.4028235e38
)

// jsonSchema is a JSON Schema in the subset that docs/reference/declared-types.md describes. An empty one is opaque.
type jsonSchema map[string]any

// knownSchemas describes the types whose JSON does not follow from their structure. They are listed by name, so that the
// client does not depend on their modules.
var knownSchemas = map[string]jsonSchema{
	"time.Time":                   {"type": "string", "format": "date-time"},
	"encoding/json.Number":        {"type": "number", "format": "decimal"},
	"math/big.Int":                {"type": "integer", "format": "decimal"},
	"github.com/google/uuid.UUID": {"type": "string", "format": "uuid"},

	// A global variable selects which form is written, and both are read.
	"github.com/shopspring/decimal.Decimal":     {"type": []string{"string", "number"}, "format": "decimal"},
	"github.com/shopspring/decimal.NullDecimal": {"type": []string{"string", "number", "null"}, "format": "decimal"},

	// The zero value is written as an empty string.
	qualifiedName(reflect.TypeFor[Decimal]()): {
		"anyOf": []jsonSchema{{"type": "string", "format": "decimal"}, {"const": "", "format": "decimal"}},
	},
}

func qualifiedName(t reflect.Type) string { return t.PkgPath() + "." + t.Name() }

// schema returns the declared type of the codec's values. A Protobuf message has none, because its descriptor is sent.
func (c *valueCodec) schema() string {
	switch c.encoding {
	case asProtobuf:
		return ""
	case asBytes:
		return opaqueSchema
	}
	return schemaOf(c.elem)
}

// schemaOf describes the JSON that encoding/json writes for a type. It visits the types breadth first, so those that
// become opaque at the size limit are the deepest.
func schemaOf(t reflect.Type) string {
	b := schemaBuilder{indexes: map[reflect.Type]int{}}
	root := b.reference(t)
	definitions := map[int]json.RawMessage{}
	size := schemaOverhead
	for i := 0; i < len(b.types); i++ {
		referenced := len(b.types)
		text := b.define(b.types[i]).encode()
		if size+len(text)+definitionOverhead*len(b.types) > maxSchemaBytes {
			b.truncate(referenced)
			definitions[i] = []byte(opaqueSchema)
			continue
		}
		definitions[i] = text
		size += len(text)
	}
	root["$defs"] = definitions
	root["x-ignore-case"] = true
	return string(root.encode())
}

func (s jsonSchema) encode() []byte {
	text, _ := json.Marshal(s) // it contains only JSON values
	return text
}

// schemaBuilder numbers the types that need a definition in $defs.
type schemaBuilder struct {
	types   []reflect.Type
	indexes map[reflect.Type]int
}

// reference returns a reference to the definition of t.
func (b *schemaBuilder) reference(t reflect.Type) jsonSchema {
	if _, exists := b.indexes[t]; !exists {
		b.indexes[t] = len(b.types)
		b.types = append(b.types, t)
	}
	return jsonSchema{"$ref": "#/$defs/" + strconv.Itoa(b.indexes[t])}
}

// truncate removes all but the first n types.
func (b *schemaBuilder) truncate(n int) {
	for _, t := range b.types[n:] {
		delete(b.indexes, t)
	}
	b.types = b.types[:n]
}

// define returns the definition of t, which refers to those of its parts.
func (b *schemaBuilder) define(t reflect.Type) jsonSchema {
	if known, ok := knownSchemas[qualifiedName(t)]; ok {
		return known
	}
	if hasCustomJSON(t) {
		return jsonSchema{}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return nullable(b.reference(t.Elem()))
	case reflect.Struct:
		return b.object(t)
	case reflect.Map:
		s := jsonSchema{"type": "object", "additionalProperties": b.reference(t.Elem())}
		if t.Key().Kind() != reflect.String || hasCustomJSON(t.Key()) {
			s["x-refined"] = true
		}
		return nullable(s)
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 && !jsonTypeOf(t.Elem()).marshals {
			return nullable(jsonSchema{"type": "string", "format": "byte"})
		}
		return nullable(jsonSchema{"type": "array", "items": b.reference(t.Elem())})
	case reflect.Array:
		return jsonSchema{"type": "array", "items": b.reference(t.Elem()), "minItems": t.Len(), "maxItems": t.Len()}
	}
	return scalarSchema(t)
}

// object describes a struct. No field is required, because a missing one is decoded as its zero value. The options
// omitempty and omitzero therefore make no difference.
func (b *schemaBuilder) object(t reflect.Type) jsonSchema {
	properties := map[string]jsonSchema{}
	for _, f := range jsonTypeOf(t).members {
		properties[f.key] = b.field(f)
	}
	return jsonSchema{"type": "object", "properties": properties, "additionalProperties": false}
}

func (b *schemaBuilder) field(f jsonField) jsonSchema {
	if slices.Contains(f.options, "string") {
		if quoted := quotedSchema(f.Type); quoted != nil {
			return quoted
		}
	}
	return b.reference(f.Type)
}

// quotedSchema describes a field with the option "string". It returns nil if the option does not apply to the type.
func quotedSchema(field reflect.Type) jsonSchema {
	t := field
	if t.Kind() == reflect.Pointer && t.Name() == "" {
		t = t.Elem()
	}
	s := scalarSchema(t)
	switch class := s["type"]; {
	case class == nil, hasCustomJSON(t):
		return nil
	case class == "boolean":
		s["enum"] = []string{"false", "true"}
	case class == "integer":
		s["format"] = "int64"
	case class == "number", t == numberType:
		s["format"] = "decimal"
	default:
		s["format"] = "json-string"
	}
	s["type"] = "string"
	if t != field {
		return nullable(s)
	}
	return s
}

// scalarSchema describes a boolean, a number or a string. Any other type, such as an interface, is opaque. An int always
// has 64 bits, so that a program declares the same types on every platform.
func scalarSchema(t reflect.Type) jsonSchema {
	switch t.Kind() {
	case reflect.Bool:
		return jsonSchema{"type": "boolean"}
	case reflect.String:
		return jsonSchema{"type": "string"}
	case reflect.Float32:
		return jsonSchema{"type": "number", "minimum": -maxFloat32, "maximum": maxFloat32}
	case reflect.Float64:
		return jsonSchema{"type": "number"}
	case reflect.Int8, reflect.Int16, reflect.Int32:
		return integerSchema(-1<<(t.Bits()-1), 1<<(t.Bits()-1)-1)
	case reflect.Int, reflect.Int64:
		return integerSchema(math.MinInt64, math.MaxInt64)
	case reflect.Uint8, reflect.Uint16, reflect.Uint32:
		return integerSchema(0, 1<<t.Bits()-1)
	case reflect.Uint, reflect.Uint64, reflect.Uintptr:
		return integerSchema(0, math.MaxUint64)
	}
	return jsonSchema{}
}

func integerSchema(minimum int64, maximum uint64) jsonSchema {
	return jsonSchema{"type": "integer", "minimum": minimum, "maximum": maximum}
}

func nullable(s jsonSchema) jsonSchema { return jsonSchema{"anyOf": []jsonSchema{s, {"type": "null"}}} }

func hasCustomJSON(t reflect.Type) bool {
	j := jsonTypeOf(t)
	return j.marshals || j.unmarshals
}
