package schema

import (
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

func TestReferencesAcrossDocuments(t *testing.T) {
	const text, number = `{"type": "string"}`, `{"type": "integer"}`
	// In each case, field a must be a string.
	for name, documents := range map[string][]string{
		"fragment in another document": {`{"properties": {"a": {"$ref": "b.json"}}, "$defs": {"id": ` + number + `}}`,
			"b.json", `{"$ref": "#/$defs/id", "$defs": {"id": ` + text + `}}`},
		"sibling in a directory": {`{"properties": {"a": {"$ref": "d/b.json"}}}`, "d/b.json", `{"$ref": "c.json"}`, "d/c.json", text, "c.json", number},
		"parent directory":       {`{"properties": {"a": {"$ref": "../c.json"}, "b": {"$ref": "c.json"}}}`, "../c.json", text, "c.json", number},
		"escaped names":          {`{"properties": {"a": {"$ref": "b%20c.json#/$defs/x%20y"}}}`, "b c.json", `{"$defs": {"x y": ` + text + `, "x%20y": ` + number + `}}`},
		"file next to an $id":    {`{"$id": "https://a.example/s/order", "properties": {"a": {"$ref": "b.json#/$defs/x"}}}`, "b.json", `{"$defs": {"x": {"$ref": "c.json"}}}`, "c.json", text},
		"file next to a URN":     {`{"$id": "urn:example:order", "properties": {"a": {"$ref": "b.json"}}}`, "b.json", text},
		"$id of another file":    {`{"properties": {"a": {"$ref": "https://a.example/x"}}}`, "b.json", `{"$id": "https://a.example/x", "type": "string"}`},
		"embedded $id":           {`{"$id": "https://a.example/a", "properties": {"a": {"$ref": "b.json"}}, "$defs": {"b": {"$id": "b.json", "type": "string"}}}`, "b.json", number},
	} {
		s := parsed(t, documents[0], documents[1:]...)
		checkVerdicts(t, name, s, []string{`{"a": "x"}`, `{"a": "x", "z": 1e0}`}, []string{`{"a": 7}`, `{"a": 7, "z": 1e0}`})
	}
}

func TestReferencedFiles(t *testing.T) {
	for doc, want := range map[string]string{
		"\ufeff" + `{"$ref": "a.json#/x"}` + "\r\n":                                             "a.json",
		`{"properties": {"default": {"$ref": "../a%20b.json"}}, "default": {"$ref": "c.json"}}`: "../a b.json",
		`{"components": {"schemas": {"A": {"$ref": "a.json"}}}, "maximum": 1e400}`:              "a.json",
		`{"$ref": "a.json", "$defs": {"a": {"$id": "a.json"}}}`:                                 "",
		`{"$id": "https://a.example/s/a.json", "anyOf": [{"$ref": "a.json#/x"}, {"$ref": "https://a.example/s/b.json"},
			{"$ref": "https://b.example/s/c.json"}, {"$ref": "/d.json"}]}`: "b.json",
		`{"$ref": "/etc/a.json"}`: "",
	} {
		if got := strings.Join(References([]byte(doc)), ","); got != want {
			t.Errorf("%s: got %q, want %q", doc, got, want)
		}
	}
}

// fastSchema returns a schema that mostly uses the keywords of the fast path.
func (g generator) fastSchema(depth int) any {
	sub := func() any { return g.fastSchema(depth - 1) }
	s := map[string]any{}
	switch k := g.IntN(12); {
	case k == 0:
		return g.schema(1)
	case k == 1 && depth > 0:
		return map[string]any{"anyOf": []any{sub(), map[string]any{"type": "null"}}}
	case k < 5:
		s["$ref"] = pick(g, "#/definitions/x", "#/definitions/y", "x.json", "d/x.json", "../x.json#/definitions/y")
		if s["description"] = "d"; g.IntN(4) > 0 {
			return s
		}
	}
	for range 1 + g.IntN(2) {
		switch k := g.IntN(9); {
		case k < 2:
			s["type"] = pick[any](g, "object", "array", "integer", "number", "string", []any{"string", "null"})
		case k == 2:
			s[pick(g, "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum")] = g.number()
		case k == 3:
			s[pick(g, "minLength", "maxLength")] = g.IntN(3)
		case k == 4:
			c := pick(g, [2]any{"enum", []any{"a", ""}}, [2]any{"const", "a"}, [2]any{"format", "date"}, [2]any{"required", []any{g.name()}})
			s[c[0].(string)] = c[1]
		case depth > 0 && k < 7:
			s["properties"] = map[string]any{g.name(): sub(), g.name(): sub()}
		case depth > 0:
			s[pick(g, "items", "additionalProperties")] = pick(g, false, sub(), sub())
		}
	}
	return s
}

// The library compiles the documents independently, so that the test also covers how references are resolved.
func TestFastPathAgreesWithLibraryAcrossDocuments(t *testing.T) {
	g, fast, invalid := generator{rand.New(rand.NewPCG(2, 0)), 2020}, 0, 0
	rounds := 300
	if testing.Short() {
		rounds = 60
	}
	for range rounds {
		library, texts := jsonschema.NewCompiler(), map[string][]byte{}
		library.AssertFormat()
		library.UseLoader(noLoader{})
		for _, name := range []string{"main", "x.json", "d/x.json"} {
			text, _ := json.Marshal(map[string]any{"allOf": []any{g.fastSchema(2)}, "definitions": map[string]any{"x": g.fastSchema(1), "y": g.fastSchema(0)}})
			if name == "d/x.json" {
				text = []byte(strings.ReplaceAll(string(text), `"d/x.json"`, `"../main"`))
			}
			doc, _ := document(name, text)
			if texts[name] = text; library.AddResource("https://a.example/"+name, doc) != nil {
				t.Fatal(name)
			}
		}
		s, problem := ParseJSON(texts["main"], map[string][]byte{"x.json": texts["x.json"], "d/x.json": texts["d/x.json"]})
		reference, err := library.Compile("https://a.example/main")
		if problem != nil || err != nil || s.graph.hasCycle() {
			continue
		}
		for range 60 {
			value := g.value(3)
			data, _ := json.Marshal(value)
			want, certain := reference.Validate(value) == nil, s.table.certainlyValid(data)
			if got := s.Check(data) == nil; got != want {
				t.Fatalf("schema %s\ndata %s\nvalid = %v (fast path: %v), but the library says %v", texts, data, got, certain, want)
			}
			if certain {
				fast++
			} else if !want {
				invalid++
			}
		}
	}
	if fast < 2*rounds || invalid < 2*rounds {
		t.Errorf("too few cases: %d decided by the fast path, %d invalid", fast, invalid)
	}
}
