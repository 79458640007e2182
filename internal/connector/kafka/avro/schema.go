// Package avro converts between Avro's binary encoding and JSON, without building intermediate values when it decodes.
//
// The JSON is meant for expressions and SQL columns, and differs from Avro's own JSON encoding:
//
//   - A union is its value. Only if a union has several records or maps is the value wrapped as {"name": value}.
//   - Integers and decimals are numbers with all their digits. NaN and the infinities are strings.
//   - Bytes and fixed values are base64.
//   - Dates, times and timestamps are ISO 8601 strings. A value without such a form remains a number.
//
// Schemas and data are untrusted. Time and memory are linear in the size of the input plus the caller's output limit.
// Errors name the field, but never quote its value.
package avro

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/jsonquote"
)

type kind uint8

const (
	kindNull kind = iota
	kindBoolean
	kindInt
	kindLong
	kindFloat
	kindDouble
	kindBytes
	kindString
	kindRecord
	kindEnum
	kindFixed
	kindArray
	kindMap
	kindUnion
)

var primitives = map[string]kind{
	"null": kindNull, "boolean": kindBoolean, "int": kindInt, "long": kindLong, "float": kindFloat, "double": kindDouble,
	"bytes": kindBytes, "string": kindString,
}

// Limits on schemas and values.
const (
	maxDepth     = 500  // nesting of types and of values
	maxNameBytes = 1000 // every named type stores a copy of its namespace
	maxBranches  = 1000 // the encoder tries each branch of a union
)

// Schema is a parsed Avro type. It is immutable and safe for concurrent use. A recursive type refers to itself.
type Schema struct {
	kind     kind
	name     string // the full name of a named type, or else the name of the kind
	fields   []field
	symbols  []string
	indexes  map[string]int // of fields or symbols, by name
	size     int            // of a fixed
	element  *Schema        // of an array or map
	branches []*Schema
	tagged   bool  // the union has several branches that are JSON objects
	attempts []int // the indexes of the branches, in the order in which the encoder tries them

	logical          logical
	clock            *clock // set for logicalClock
	precision, scale int
}

type field struct {
	name       string
	quoted     []byte // the name in JSON, with the colon
	schema     *Schema
	fallback   any
	hasDefault bool
}

// Name returns the full name of a record, enum or fixed type, and "" for other types.
func (s *Schema) Name() string {
	if s.kind == kindRecord || s.kind == kindEnum || s.kind == kindFixed {
		return s.name
	}
	return ""
}

// IsBytes reports whether the type is bytes, with or without a logical type.
func (s *Schema) IsBytes() bool { return s.kind == kindBytes }

// Parse parses a schema. references holds the schemas that define the named types it uses, in dependency order.
func Parse(text string, references ...string) (s *Schema, err error) {
	p := parser{named: map[string]*Schema{}}
	for _, one := range append(slices.Clip(references), text) {
		doc, err := parseJSON(one)
		if err != nil {
			return nil, errors.New("the schema is not valid JSON")
		}
		if s, err = p.parse(doc, "", 0); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// parseJSON decodes one JSON document and preserves the text of its numbers.
func parseJSON(text string) (doc any, err error) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if err = d.Decode(&doc); err == nil && strings.TrimSpace(text[d.InputOffset():]) != "" {
		err = errors.New("unexpected text after the document")
	}
	return doc, err
}

type parser struct{ named map[string]*Schema }

func (p *parser) parse(doc any, namespace string, depth int) (*Schema, error) {
	if depth > maxDepth {
		return nil, fmt.Errorf("types are nested more than %d levels deep", maxDepth)
	}
	switch doc := doc.(type) {
	case string:
		return p.resolve(doc, namespace)
	case []any:
		return p.union(doc, namespace, depth)
	case map[string]any:
		return p.object(doc, namespace, depth)
	}
	return nil, errors.New("a type is missing, or is not a name, a list or an object")
}

// resolve returns a new primitive type, or a named type that has been defined.
func (p *parser) resolve(name, namespace string) (*Schema, error) {
	if k, is := primitives[name]; is {
		return &Schema{kind: k, name: name}, nil
	}
	for _, full := range []string{qualify(name, namespace), name} {
		if s := p.named[full]; s != nil {
			return s, nil
		}
	}
	return nil, fmt.Errorf("type %.80q is not defined", name)
}

func qualify(name, namespace string) string {
	if namespace == "" || strings.Contains(name, ".") {
		return strings.TrimPrefix(name, ".")
	}
	return namespace + "." + name
}

func (p *parser) union(docs []any, namespace string, depth int) (*Schema, error) {
	if len(docs) > maxBranches {
		return nil, fmt.Errorf("a union has more than %d branches", maxBranches)
	}
	s, seen, objects := &Schema{kind: kindUnion, name: "union"}, map[string]bool{}, 0
	for i, doc := range docs {
		branch, err := p.parse(doc, namespace, depth+1)
		if err != nil {
			return nil, err
		}
		if branch.kind == kindUnion || seen[branch.name] {
			return nil, fmt.Errorf("a union contains another union, or type %.80s twice", branch.name)
		}
		if seen[branch.name] = true; branch.isObject() {
			objects++
		}
		s.branches, s.attempts = append(s.branches, branch), append(s.attempts, i)
	}
	s.tagged = objects > 1
	slices.SortStableFunc(s.attempts, func(a, b int) int { return s.branches[a].rank() - s.branches[b].rank() })
	return s, nil
}

// isObject reports whether the type's values are JSON objects.
func (s *Schema) isObject() bool {
	return s.kind == kindRecord || s.kind == kindMap || s.logical == logicalDuration
}

// rank orders the branches of a union for the encoder, so that a value goes to the type that changes it least.
func (s *Schema) rank() int {
	switch {
	case s.kind == kindString:
		return 0
	case s.kind == kindDouble:
		return 2
	case s.kind == kindFloat, s.logical == logicalNone && (s.kind == kindBytes || s.kind == kindFixed):
		return 3
	}
	return 1
}

func (p *parser) object(doc map[string]any, namespace string, depth int) (s *Schema, err error) {
	switch name, _ := doc["type"].(string); name {
	case "record", "error":
		if s, err = p.define(kindRecord, doc, namespace); err == nil {
			err = p.fields(s, doc, depth)
		}
	case "enum":
		if s, err = p.define(kindEnum, doc, namespace); err == nil {
			err = s.setSymbols(doc)
		}
	case "fixed":
		if s, err = p.define(kindFixed, doc, namespace); err != nil {
			return nil, err
		}
		if s.size = intAttribute(doc, "size", -1); s.size < 0 {
			return nil, fmt.Errorf("fixed %.80s has no valid size", s.name)
		}
		s.annotate(doc)
	case "array":
		s = &Schema{kind: kindArray, name: name}
		s.element, err = p.parse(doc["items"], namespace, depth+1)
	case "map":
		s = &Schema{kind: kindMap, name: name}
		s.element, err = p.parse(doc["values"], namespace, depth+1)
	default:
		s, err = p.parse(doc["type"], namespace, depth+1)
		if _, primitive := primitives[name]; primitive && err == nil {
			s.annotate(doc)
		}
	}
	return s, err
}

// define registers a named type before its contents are parsed, which allows recursion. A later definition replaces an
// earlier one, because two referenced schemas may both contain a type.
func (p *parser) define(k kind, doc map[string]any, namespace string) (*Schema, error) {
	name, _ := doc["name"].(string)
	if own, has := doc["namespace"].(string); has {
		namespace = own
	}
	if name == "" || len(name)+len(namespace) > maxNameBytes {
		return nil, fmt.Errorf("a record, enum or fixed type has no name, or a name of more than %d bytes", maxNameBytes)
	}
	s := &Schema{kind: k, name: qualify(name, namespace), indexes: map[string]int{}}
	p.named[s.name] = s
	return s, nil
}

func (p *parser) fields(s *Schema, doc map[string]any, depth int) (err error) {
	all, has := doc["fields"].([]any)
	if !has {
		return fmt.Errorf("record %.80s has no list of fields", s.name)
	}
	namespace := s.name[:max(strings.LastIndexByte(s.name, '.'), 0)]
	for i, one := range all {
		attributes, _ := one.(map[string]any)
		var f field
		f.name, _ = attributes["name"].(string)
		if _, duplicate := s.indexes[f.name]; duplicate || f.name == "" {
			return fmt.Errorf("record %.80s has a field without a name, or two fields with the same name", s.name)
		}
		if f.schema, err = p.parse(attributes["type"], namespace, depth+1); err != nil {
			return err
		}
		f.quoted = append(jsonquote.Append(nil, f.name), ':')
		f.fallback, f.hasDefault = attributes["default"]
		s.fields, s.indexes[f.name] = append(s.fields, f), i
	}
	return nil
}

func (s *Schema) setSymbols(doc map[string]any) error {
	all, _ := doc["symbols"].([]any)
	for i, one := range all {
		symbol, is := one.(string)
		if !is {
			return fmt.Errorf("enum %.80s has a symbol that is not a string", s.name)
		}
		s.symbols, s.indexes[symbol] = append(s.symbols, symbol), i
	}
	return nil
}

// intAttribute returns a 32-bit integer attribute, the fallback if it is absent, or -1 if it is malformed.
func intAttribute(doc map[string]any, name string, fallback int) int {
	value, has := doc[name]
	if !has {
		return fallback
	}
	if n, ok := integer(value); ok && n == int64(int32(n)) {
		return int(n)
	}
	return -1
}

// Error describes a value that cannot be converted.
type Error struct {
	path    []string // innermost first
	problem string
}

func problem(format string, args ...any) *Error { return &Error{problem: fmt.Sprintf(format, args...)} }

// in adds an enclosing field to the error's path.
func (e *Error) in(name string) *Error {
	e.path = append(e.path, name)
	return e
}

// maxShownPath limits the length of the path in a message.
const maxShownPath = 200

func (e *Error) Error() string {
	path := "data"
	for _, name := range slices.Backward(e.path) {
		if path += "." + name; len(path) > maxShownPath {
			path = strings.ToValidUTF8(path[:maxShownPath], "") + "..."
			break
		}
	}
	return path + " " + e.problem
}
