package declared

import (
	"bytes"
	"encoding/json"
	"errors"
	"maps"
	"math"
	"net/url"
	"slices"
	"strings"
)

// maxNesting limits the nesting of unions and references in one type, and of the values that are checked.
const maxNesting = 64

// Keywords of JSON Schema, by their effect on the model.
var (
	combinators = []string{"$ref", "anyOf", "oneOf", "allOf"}
	structural  = []string{"properties", "required", "additionalProperties", "items", "prefixItems", "enum", "const"}
	unsupported = []string{
		"patternProperties", "if", "dependentSchemas", "dependencies", "$dynamicRef", "$recursiveRef",
	}
	refinements = []string{
		"pattern", "multipleOf", "not", "uniqueItems", "contains", "propertyNames", "minProperties", "maxProperties",
		"dependentRequired", "unevaluatedProperties", "unevaluatedItems",
	}
	constraints = []string{
		"format", "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum",
		"minLength", "maxLength", "minItems", "maxItems",
	}
)

// keywords is a schema in the form of an object.
type keywords map[string]any

// count returns how many of the named keywords the schema has.
func (k keywords) count(names ...string) (n int) {
	for _, name := range names {
		if _, present := k[name]; present {
			n++
		}
	}
	return n
}

// number returns the value of a numeric keyword, unless it is too large to bound anything.
func (k keywords) number(name string) (float64, bool) {
	text, _ := k[name].(json.Number)
	n, err := text.Float64()
	return n, err == nil && math.Abs(n) < math.MaxFloat64
}

func (k keywords) isRefined() bool { return k["x-refined"] == true || k.count(refinements...) > 0 }

// Parse returns the type that a JSON Schema describes. Parts that are invalid, unsupported or too complex are opaque.
// It fails only if the text is not a schema at all.
func Parse(schema []byte) (*Type, error) {
	var root any
	decoder := json.NewDecoder(bytes.NewReader(schema))
	decoder.UseNumber()
	if !json.Valid(schema) || decoder.Decode(&root) != nil {
		return nil, errors.New("is not valid JSON")
	}
	object, isObject := root.(map[string]any)
	if _, isBoolean := root.(bool); !isObject && !isBoolean {
		return nil, errors.New("is not a JSON object")
	}
	p := parser{
		root: root, ignoreCase: object["x-ignore-case"] == true, resolved: map[string]*Type{},
		budget: budget(4*len(schema) + 64), // references could otherwise make a type much larger than its text
	}
	t := p.resolve("#", 0)
	for i := 0; i < len(p.deferred); i++ {
		next := p.deferred[i]
		next.target.Variants = p.parse(next.schema, 0).Variants
	}
	return t, nil
}

// parser converts a schema breadth first. A recursive reference is therefore resolved before it is needed, and the
// deepest parts are those that become opaque if the budget is exhausted.
type parser struct {
	budget
	root       any
	ignoreCase bool
	resolved   map[string]*Type // by reference
	deferred   []deferredType
}

type deferredType struct {
	target *Type
	schema any
}

// child returns a type that is filled in later.
func (p *parser) child(schema any) *Type {
	p.spend(1)
	t := &Type{}
	p.deferred = append(p.deferred, deferredType{t, schema})
	return t
}

func (p *parser) parse(schema any, depth int) *Type {
	object, _ := schema.(map[string]any)
	k := keywords(object)
	switch {
	case schema == false:
		return &Type{}
	case p.exhausted(), depth > maxNesting, k.count(unsupported...) > 0:
		return opaque
	}
	t := p.unconstrained(k, depth)
	p.spend(len(t.Variants))
	if k.count(constraints...) == 0 && !k.isRefined() {
		return t
	}
	constrained := &Type{}
	for _, v := range t.Variants {
		p.spend(len(v.Fields) + len(v.Enum) + len(v.Prefix))
		constrained.Variants = append(constrained.Variants, k.constrain(*v))
	}
	return constrained
}

// unconstrained returns the type of a schema without its format, bounds and refinements.
func (p *parser) unconstrained(k keywords, depth int) *Type {
	switch combined := k.count(combinators...); {
	case combined == 1 && k.count(structural...) == 0:
		return p.combine(k, depth+1)
	case combined > 0:
		return opaque
	case k.count("const") > 0:
		return enumerate([]any{k["const"]})
	case k.count("enum") > 0:
		values, _ := k["enum"].([]any)
		p.spend(len(values))
		return enumerate(values)
	}
	t := &Type{}
	for _, class := range k.classes() {
		switch class {
		case Null, Boolean, Integer, Number, String:
			t.Variants = append(t.Variants, &Variant{Class: class})
		case Object:
			t.Variants = append(t.Variants, p.object(k))
		case Array:
			t.Variants = append(t.Variants, p.array(k))
		default:
			return opaque
		}
	}
	return t
}

// classes returns the distinct values of the keyword type.
func (k keywords) classes() (classes []Class) {
	if k["type"] == nil && k["properties"] != nil {
		return []Class{Object}
	}
	names, _ := k["type"].([]any)
	if len(names) == 0 {
		names = []any{k["type"]}
	}
	for _, name := range names {
		text, _ := name.(string)
		classes = append(classes, Class(text))
	}
	slices.Sort(classes)
	return slices.Compact(classes)
}

// combine returns the type of a schema that has one of the combinators.
func (p *parser) combine(k keywords, depth int) *Type {
	if reference, ok := k["$ref"].(string); ok {
		return p.resolve(reference, depth)
	}
	var branches []*Type
	for _, name := range combinators {
		schemas, _ := k[name].([]any)
		for _, schema := range schemas {
			branches = append(branches, p.parse(schema, depth))
		}
	}
	isIntersection := k["allOf"] != nil && len(branches) > 1
	if len(branches) == 0 || isIntersection {
		return opaque
	}
	return Union(branches...)
}

var pointerEscapes = strings.NewReplacer("~1", "/", "~0", "~")

// resolve returns the type of a reference within the document.
func (p *parser) resolve(reference string, depth int) *Type {
	if t := p.resolved[reference]; t != nil {
		return t
	}
	pointer, err := url.PathUnescape(reference)
	steps := strings.Split(pointer, "/")
	if err != nil || steps[0] != "#" {
		return opaque
	}
	schema := p.root
	for _, step := range steps[1:] {
		object, _ := schema.(map[string]any)
		schema = object[pointerEscapes.Replace(step)]
	}
	p.resolved[reference] = opaque // for a cycle that does not descend into the data
	p.resolved[reference] = p.parse(schema, depth)
	return p.resolved[reference]
}

func (p *parser) object(k keywords) *Variant {
	v := &Variant{Class: Object, ignoreCase: p.ignoreCase, aliases: map[string]string{}}
	if other := k["additionalProperties"]; other != false {
		v.Values = p.child(other)
	}
	schemas := map[string]any{}
	required := map[string]bool{}
	names, _ := k["required"].([]any)
	for _, name := range names {
		if text, ok := name.(string); ok {
			required[text] = true
			schemas[text] = true
		}
	}
	properties, _ := k["properties"].(map[string]any)
	maps.Copy(schemas, properties)
	p.spend(len(names) + len(properties))
	for _, name := range slices.Sorted(maps.Keys(schemas)) {
		property, _ := schemas[name].(map[string]any)
		if target, isAlias := property["x-alias-of"].(string); isAlias {
			v.aliases[name] = target
		} else {
			v.Fields = append(v.Fields, Field{Name: name, Type: p.child(schemas[name]), Required: required[name]})
		}
	}
	return v
}

func (p *parser) array(k keywords) *Variant {
	v := &Variant{Class: Array, Items: &Type{}}
	prefix, _ := k["prefixItems"].([]any)
	for _, schema := range prefix {
		v.Prefix = append(v.Prefix, p.child(schema))
	}
	limit, isLimited := k.number("maxItems")
	if k["items"] == false || (isLimited && limit <= float64(len(prefix))) {
		v.length.Max = new(float64(len(prefix)))
	} else {
		v.Items = p.child(k["items"])
	}
	return v
}

// enumerate returns the type that has the given scalars.
func enumerate(values []any) *Type {
	byClass := map[Class][]string{}
	for _, value := range values {
		text, _ := json.Marshal(value) // it was decoded from JSON
		class := classOf(text)
		byClass[class] = append(byClass[class], canonical(text))
	}
	if len(values) == 0 || byClass[Object] != nil || byClass[Array] != nil {
		return opaque
	}
	t := &Type{}
	for _, class := range slices.Sorted(maps.Keys(byClass)) {
		v := &Variant{Class: class}
		if class != Null {
			v.Enum = slices.Compact(slices.Sorted(slices.Values(byClass[class])))
		}
		t.Variants = append(t.Variants, v)
	}
	return t
}

// constrain returns v with the schema's format, bounds and refinements.
func (k keywords) constrain(v Variant) *Variant {
	if v.Class == Opaque || v.Class == Null {
		return &v
	}
	v.Refined = v.Refined || k.isRefined()
	format, _ := k["format"].(string)
	if (v.Class == String && format != "") || (v.Class.isNumeric() && isNumericFormat(format)) {
		v.Format = format
	}
	switch v.Class {
	case String:
		k.narrowLength(&v.length, "minLength", "maxLength")
	case Array:
		k.narrowLength(&v.length, "minItems", "maxItems")
	}
	if v.Class.isNumeric() || isNumericFormat(v.Format) {
		k.narrowBounds(&v.bounds, v.Class == Integer)
	}
	return &v
}

func (k keywords) narrowLength(length *interval, minimum, maximum string) {
	if n, ok := k.number(minimum); ok && n > 0 {
		length.Min = new(max(length.low(), n))
	}
	if n, ok := k.number(maximum); ok {
		length.Max = new(min(length.high(), n))
	}
}

func (k keywords) narrowBounds(bounds *interval, isInteger bool) {
	if n, ok := k.number("minimum"); ok {
		bounds.Min = new(max(bounds.low(), n))
	}
	if n, ok := k.number("exclusiveMinimum"); ok {
		bounds.Min = new(max(bounds.low(), math.Nextafter(n, math.Inf(1))))
	}
	if n, ok := k.number("maximum"); ok {
		bounds.Max = new(min(bounds.high(), n))
	}
	if n, ok := k.number("exclusiveMaximum"); ok {
		bounds.Max = new(min(bounds.high(), math.Nextafter(n, math.Inf(-1))))
	}
	if isInteger && bounds.Min != nil {
		bounds.Min = new(math.Ceil(*bounds.Min))
	}
	if isInteger && bounds.Max != nil {
		bounds.Max = new(math.Floor(*bounds.Max))
	}
}
