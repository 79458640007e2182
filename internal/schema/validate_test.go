package schema

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/test/testkit"
)

// generator produces random schemas and documents over a small vocabulary, so that keywords often apply.
type generator struct {
	*rand.Rand
	draft int
}

func pick[T any](g generator, from ...T) T { return from[g.IntN(len(from))] }

func (g generator) name() string { return pick(g, "a", "b", "ab") }

func (g generator) number() any {
	return json.Number(pick(g, "0", "-0", "1", "1.0", "-1", "2", "20e-1", "1.5", "3"))
}

func (g generator) value(depth int) any {
	switch k := g.IntN(7); {
	case k < 2 && depth > 0:
		object := map[string]any{}
		for range g.IntN(4) {
			object[g.name()] = g.value(depth - 1)
		}
		return object
	case k < 4 && depth > 0:
		list := []any{}
		for range g.IntN(4) {
			list = append(list, g.value(depth-1))
		}
		return list
	}
	return pick[any](g, nil, true, false, "", "a", "äb", "2026-01-01", "(", g.number(), g.number(), g.number())
}

func (g generator) schema(depth int) any {
	if g.IntN(8) == 0 {
		return g.IntN(4) > 0
	}
	s := map[string]any{}
	for range 1 + g.IntN(3) {
		name, value := g.keyword(depth)
		if !keywords[name].definedIn(g.draft) {
			continue
		}
		if s[name] = value; name == "if" {
			s[pick(g, "then", "else")] = g.schema(depth - 1)
		}
		if name == "$ref" && g.draft < 2019 {
			return map[string]any{name: value}
		}
	}
	return s
}

func (g generator) keyword(depth int) (string, any) {
	sub := func() any { return g.schema(depth - 1) }
	k := g.IntN(20)
	if depth <= 0 {
		k %= 10
	}
	switch k {
	case 0:
		return "type", pick[any](g, "object", "array", "integer", "number", []any{"string", "null"}, "boolean")
	case 1:
		return "const", g.value(1)
	case 2:
		return "enum", []any{g.value(1), "other"}
	case 3:
		return pick(g, "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum"), g.number()
	case 4:
		return pick(g, "minLength", "maxLength", "minItems", "maxItems", "minProperties", "maxProperties",
			"minContains", "maxContains", "multipleOf"), 1 + g.IntN(2)
	case 5:
		return "required", []any{g.name()}
	case 6:
		return "uniqueItems", true
	case 7:
		if g.IntN(2) == 0 {
			return "format", pick(g, "date", "regex")
		}
		return "pattern", pick(g, "^a", "b$")
	case 8:
		return "$ref", pick(g, "#", "#/definitions/x", "#/definitions/y")
	case 9:
		return pick(g, "dependencies", "dependentRequired"), map[string]any{g.name(): []any{g.name()}}
	case 10, 11:
		return pick(g, "allOf", "anyOf", "oneOf"), []any{sub(), sub()}
	case 12:
		if g.draft < 2020 {
			return "items", []any{sub()}
		}
		return "prefixItems", []any{sub()}
	case 13, 14:
		return pick(g, "properties", "patternProperties", "dependentSchemas", "dependencies"), map[string]any{g.name(): sub()}
	case 15, 16:
		return pick(g, "unevaluatedItems", "unevaluatedProperties"), pick(g, false, sub())
	}
	return pick(g, "not", "if", "items", "additionalItems", "contains", "additionalProperties", "propertyNames"), sub()
}

func agreesWithLibrary(t *testing.T, s *JSON, text, data []byte) (valid bool) {
	t.Helper()
	doc, err := jsonschema.UnmarshalJSON(strings.NewReader(string(data)))
	if err != nil {
		t.Fatal(err)
	}
	want := s.graph.root.Validate(doc)
	for _, exhaustive := range []bool{false, true} {
		if o, ok := s.graph.validate(doc, len(data), exhaustive); !ok || o.valid() != (want == nil) {
			t.Fatalf("schema %s\ndata %s\nvalid = %v, within limits = %v; the library reports %v", text, data, o.valid(), ok, want)
		}
	}
	if m := s.Check(data); m != nil && m.Code() != errs.Invalid {
		t.Fatalf("schema %s\ndata %s\n%v", text, data, m)
	}
	return want == nil
}

func TestValidatorAgreesWithLibrary(t *testing.T) {
	testkit.Slow(t, "checks many random cases")
	drafts := map[int]string{7: "http://json-schema.org/draft-07/schema#",
		2019: "https://json-schema.org/draft/2019-09/schema", 2020: "https://json-schema.org/draft/2020-12/schema"}
	for draft, address := range drafts {
		g, verdicts := generator{rand.New(rand.NewPCG(1, uint64(draft))), draft}, map[bool]int{}
		// Metaschemas use $recursiveRef and $dynamicRef across several documents.
		metaText := fmt.Sprintf(`{"$ref": %q}`, address)
		meta := parsed(t, metaText)
		for i := range 400 {
			root := map[string]any{"$schema": address, "allOf": []any{g.schema(3)},
				"definitions": map[string]any{"x": g.schema(2), "y": g.schema(1)}}
			text, _ := json.Marshal(root)
			if i%10 == 0 {
				agreesWithLibrary(t, meta, []byte(metaText), text)
				agreesWithLibrary(t, meta, []byte(metaText), []byte(`{"items": {"not": {"minLength": "x"}}}`))
			}
			s, problem := ParseJSON(text, nil)
			if problem != nil {
				continue
			}
			for range 25 {
				data, _ := json.Marshal(g.value(3))
				verdicts[agreesWithLibrary(t, s, text, data)]++
			}
		}
		if verdicts[true] < 500 || verdicts[false] < 500 {
			t.Errorf("draft %d: too few cases: %v", draft, verdicts)
		}
	}
}

func steps(t *testing.T, s *JSON, data string) int {
	t.Helper()
	doc, err := jsonschema.UnmarshalJSON(strings.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	v := validator{graph: s.graph, meter: meter{stepLimit(len(data))}, exhaustive: true}
	v.apply(s.graph.root, &instance{value: doc})
	return stepLimit(len(data)) - v.remaining
}

func chain(n int, last string) string {
	return strings.Repeat(`{"z":1,"next":`, n) + last + strings.Repeat("}", n)
}

func TestRecursiveAlternativesTakeLinearSteps(t *testing.T) {
	const next = `"type": "object", "properties": {"next": {"$ref": "#"}`
	for name, text := range map[string]string{
		"anyOf":       `{"anyOf": [{` + next + `}, "required": ["y"]}, {` + next + `}, "required": ["z"]}]}`,
		"oneOf":       `{"oneOf": [{` + next + `, "z": {"const": 2}}}, {` + next + `, "z": {"const": 1}}}]}`,
		"allOf":       `{"allOf": [{` + next + `}}, {` + next + `}}]}`,
		"if":          `{"if": {` + next + `}}, "then": {` + next + `}}, "else": {` + next + `}}}`,
		"unevaluated": `{"anyOf": [{` + next + `}}, {` + next + `, "z": true}}], "unevaluatedProperties": false}`,
	} {
		s := parsed(t, text)
		if m := s.Check([]byte(chain(500, `{"z":1}`))); m != nil {
			t.Errorf("%s: a valid chain is refused: %v", name, m)
		}
		if m := s.Check([]byte(chain(500, `7`))); m == nil || m.Code() != errs.Invalid {
			t.Errorf("%s: an invalid chain gives %v", name, m)
		}
		if short, long := steps(t, s, chain(50, `7`)), steps(t, s, chain(500, `7`)); long > 15*short {
			t.Errorf("%s: %d steps for 50 links, %d for 500", name, short, long)
		}
	}
}

func TestValidationLimits(t *testing.T) {
	testkit.Slow(t, "processes inputs at the limits")
	list := func(n int, element string) string { return "[" + strings.Repeat(element+",", n) + element + "]" }
	const dynamic = `{"properties": {"next": {"$dynamicRef": "#n"}}}`
	for name, c := range map[string]struct{ schema, data string }{
		"dynamic references": {`{"$dynamicAnchor": "n", "allOf": [` + dynamic + `,` + dynamic + `]}`, chain(40, "{}")},
		"negated":            {`{"$dynamicAnchor": "n", "not": {"allOf": [` + dynamic + `,` + dynamic + `]}}`, chain(1000, "{}")},
		"stack":              {`{"allOf": [{"allOf": [{"properties": {"next": {"$ref": "#"}}}]}]}`, chain(9000, "{}")},
		"wide":               {`{"items": {"allOf": ` + list(500, `{"minItems": 1}`) + `}}`, list(1000, "0")},
		"pattern":            {`{"pattern": "[ab]{1000}[ab]{1000}c"}`, `"` + strings.Repeat("a", 100_000) + `"`},
		"lookahead":          {`{"pattern": "(?=[ab]{1000}[ab]{1000}c)"}`, `"` + strings.Repeat("a", 100_000) + `"`},
		"empty strings":      {`{"items": {"pattern": "(?!a)|` + strings.Repeat("b{1000}", 50) + `"}}`, list(20_000, `""`)},
		"format regex":       {`{"format": "regex"}`, `"(?i)` + strings.Repeat(`[B-\\x{1e942}]`, 1000) + `"`},
		"elements":           {`{"uniqueItems": true}`, list(1_000_000, "{}")},
	} {
		if m := parsed(t, c.schema).Check([]byte(c.data)); m == nil || m.Code() != errs.TooLarge {
			t.Errorf("%s: got %v, want too_large", name, m)
		}
	}
}

func TestLargeOrdinaryDocumentsAreValid(t *testing.T) {
	testkit.Slow(t, "processes inputs at the limits")
	var variants, values, items []string
	for i := range 100 {
		variants = append(variants, fmt.Sprintf(`{"required": ["kind"], "properties": {"kind": {"const": %d},
			"id": {"pattern": "^[a-z0-9-]{1,255}$"}, "n": {"multipleOf": 0.01}}}`, i))
	}
	for i := range 3000 {
		values = append(values, fmt.Sprint(i))
		items = append(items, fmt.Sprintf(`{"kind": %d, "id": "item-%d", "n": 1.25}`, i%100, i))
	}
	for text, data := range map[string][]string{
		`{"uniqueItems": true, "items": {"oneOf": [` + strings.Join(variants, ",") + `]}}`: items,
		`{"uniqueItems": true, "items": {"enum": [` + strings.Join(values, ",") + `]}}`:    values,
	} {
		if m := parsed(t, text).Check([]byte("[" + strings.Join(data, ",") + "]")); m != nil {
			t.Error(m)
		}
	}
}

func TestValidatorPanicIsReported(t *testing.T) {
	s := parsed(t, `{"not": {"format": "uri"}}`)
	s.graph.root.Not.Format = &jsonschema.Format{Validate: func(any) error { panic("boom") }}
	if m := s.Check([]byte(`"x"`)); m == nil || m.Code() != errs.Internal || errs.AsPanic(m) == nil {
		t.Errorf("got %v, want an internal error with the panic", m)
	}
}

func FuzzValidator(f *testing.F) {
	f.Add([]byte(typicalSchema), []byte(order))
	f.Add([]byte(`{"anyOf": [{"items": {"$ref": "#"}}], "unevaluatedItems": false}`), []byte(`[[1e3]]`))
	f.Fuzz(func(t *testing.T, text, data []byte) {
		if new(Complexity).Add(text) != nil {
			return
		}
		s, problem := ParseJSON(text, nil)
		if problem != nil {
			return
		}
		if m := s.Check(data); m != nil && m.Panic != nil {
			t.Fatal(errs.AsPanic(m).Stack)
		}
		s.BreakingChanges(s)
	})
}
