package schema

import (
	"encoding/json"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// shorthand expands the abbreviations in the schemas of the tests below.
var shorthand = strings.NewReplacer(
	"STR", `{"type": "string"}`, "INT", `{"type": "integer"}`, "NULL", `{"type": "null"}`, "OBJ", `"type": "object", "properties":`,
	"CARD", `{"type": "object", "required": ["by"], "properties": {"by": {"const": "card"}, "n": {"type": "integer"}}}`,
	"CASH", `{"type": "object", "required": ["by"], "properties": {"by": {"const": "cash"}}}`,
	"GIFT", `{"type": "object", "required": ["by"], "properties": {"by": {"const": "gift"}}}`,
	"DRAFT7", `"$schema": "http://json-schema.org/draft-07/schema#"`,
)

// Each edit is compatible. If it is marked as widening, its reverse is not.
func TestCompatibleEdits(t *testing.T) {
	for _, c := range []struct {
		was, now string
		widens   bool
	}{
		{`STR`, `{"anyOf": [STR, NULL], "default": null}`, true},
		{`STR`, `{"oneOf": [STR, NULL]}`, true},
		{`STR`, `{"type": ["string", "null"]}`, true},
		{`{"type": ["string", "null"]}`, `{"anyOf": [NULL, STR]}`, false},
		{`{"anyOf": [INT, NULL]}`, `{"anyOf": [{"type": "number"}, STR, NULL]}`, true},
		{`{"anyOf": [{"type": "string", "maxLength": 3}, NULL]}`, `{"anyOf": [{"type": "string", "maxLength": 4}, NULL]}`, true},
		{`{"const": "a"}`, `{"enum": ["a", "b"]}`, true},
		{`{"enum": ["a", "b"]}`, `{"type": "string", "pattern": "^[a-z]$"}`, true},
		{`{"enum": [1, 2]}`, `{"oneOf": [{"const": 1.0, "title": "One"}, {"const": 2}]}`, false},
		{`{"type": "integer", "exclusiveMinimum": 0}`, `{"type": "integer", "minimum": 1}`, false},
		{`{"exclusiveMaximum": 5}`, `{"maximum": 5}`, true},
		{`{"multipleOf": 0.1}`, `{"multipleOf": 0.01}`, true},
		{`INT`, `{"type": "number", "multipleOf": 0.5}`, true},
		{`{"type": "string", "format": "uuid", "pattern": "^a"}`, `{"type": "string", "minLength": 0}`, true},
		{`{"type": "string", "format": "uuid4"}`, `{"type": "string", "format": "id", "unit": "m", "contentMediaType": "a/b", "uniqueItems": false}`, false},
		{`{OBJ {"a": CARD}}`, `{OBJ {"a": {"$ref": "#/$defs/A", "title": "A"}}, "$defs": {"A": CARD}}`, false},
		{`{DRAFT7, "items": [{"$ref": "#/definitions/A"}], "definitions": {"A": CARD}}`, `{"prefixItems": [{"$ref": "#/$defs/B"}], "$defs": {"B": CARD}}`, false},
		{`{"$ref": "#/$defs/A", "title": "A", "$defs": {"A": {"maxLength": 5}}}`, `{"$ref": "#/$defs/A", "title": "A", "$defs": {"A": {"maxLength": 10}}}`, true},
		{`{"$ref": "#/$defs/A", "minLength": 1, "$defs": {"A": {"maxLength": 5}}}`, `{"$ref": "#/$defs/A", "minLength": 1, "$defs": {"A": {"maxLength": 10}}}`, true},
		{`{OBJ {"a": {"anyOf": [{"$ref": "#"}, NULL]}}}`, `{OBJ {"a": {"anyOf": [{"$ref": "#"}, NULL]}, "b": STR}}`, false},
		{`{OBJ {"a": STR}, "additionalProperties": true}`, `{OBJ {"a": STR, "b": INT}, "additionalProperties": true}`, false},
		{`{OBJ {"a": STR}, "additionalProperties": false}`, `{OBJ {"a": STR, "b": INT}, "additionalProperties": false}`, true},
		{`{"allOf": [CARD], "unevaluatedProperties": false}`, `{"allOf": [CARD, {OBJ {"b": STR}}], "unevaluatedProperties": false}`, true},
		{`{OBJ {"a": STR, "b": STR}, "required": ["a"]}`, `{"allOf": [{OBJ {"a": STR}, "required": ["a"]}, {OBJ {"b": STR}}]}`, false},
		{`CARD`, `{"oneOf": [CASH, CARD]}`, true},
		{`{"oneOf": [CARD, CASH]}`, `{"oneOf": [GIFT, CASH, CARD], "discriminator": {"propertyName": "by"}}`, true},
		{`{"oneOf": [CARD, CASH]}`, `{"anyOf": [CARD, CASH]}`, false},
		{`{"anyOf": [{"oneOf": [CARD, CASH]}, NULL]}`, `{"anyOf": [{"oneOf": [CARD, CASH, GIFT]}, NULL]}`, true},
		{`{OBJ {"id": STR}, "oneOf": [CARD, CASH]}`, `{OBJ {"id": STR}, "oneOf": [CARD, {OBJ {"by": {"const": "cash"}, "note": STR}, "required": ["by"]}]}`, false},
		{`{OBJ {"by": {"const": "a"}, "x": INT}, "required": ["x"]}`,
			`{"oneOf": [{OBJ {"by": {"const": "a"}, "x": INT}, "required": ["x"]}, {OBJ {"by": {"const": "b"}, "y": INT}, "required": ["y"]}]}`, true},
		{`{OBJ {"a": STR}, "oneOf": [{"required": ["a"]}, {"required": ["b"]}]}`, `{OBJ {"a": STR, "c": INT}, "oneOf": [{"required": ["a"]}, {"required": ["b"]}]}`, false},
		{`{"if": CARD, "then": {"required": ["n", "m"]}}`, `{"if": CARD, "then": {"required": ["n"]}}`, true},
		{`CARD`, `{OBJ {"by": {"enum": ["card", "gift"]}}, "if": GIFT, "then": {"required": ["code"]}}`, true},
		{`{"not": {"enum": [1, 2]}}`, `{"not": {"const": 1}}`, true},
		{`{"prefixItems": [INT], "maxItems": 1}`, `{"prefixItems": [{"type": "number"}, STR], "maxItems": 2}`, true},
		{`{"prefixItems": [INT, INT], "items": false}`, `{"items": INT}`, true},
		{`{"contains": INT, "uniqueItems": true}`, `{"contains": {"type": "number"}}`, true},
		{`{"patternProperties": {"^a": INT}, "additionalProperties": false}`, `{"patternProperties": {"^a": {"type": "number"}}, "additionalProperties": false}`, true},
		{`{"propertyNames": {"enum": ["a"]}, "additionalProperties": INT}`, `{"propertyNames": {"enum": ["a", "b"]}, "additionalProperties": INT}`, true},
		{`{"dependentRequired": {"a": ["b", "c"]}}`, `{"dependentRequired": {"a": ["b"]}}`, true},
		{`{OBJ {"a": {"$ref": "https://json-schema.org/draft/2020-12/schema"}}}`, `{OBJ {"a": {"$ref": "https://json-schema.org/draft/2020-12/schema"}, "b": STR}}`, false},
	} {
		was, now := parsed(t, shorthand.Replace(c.was)), parsed(t, shorthand.Replace(c.now))
		if changes := was.BreakingChanges(now); changes != nil {
			t.Errorf("%s to %s: %v", c.was, c.now, changes)
		}
		if changes := was.ForwardBreakingChanges(now); c.widens != (changes != nil) {
			t.Errorf("%s back to %s: %v", c.now, c.was, changes)
		}
	}
}

func TestIncompatibleEdits(t *testing.T) {
	long := strings.Repeat("x", 2*maxShown)
	for _, c := range [][3]string{
		{`{"anyOf": [STR, NULL]}`, `STR`, "data | string, null | string"},
		{`{"oneOf": [INT, STR]}`, `{"oneOf": [INT, STR, {"type": "number"}]}`, "data | integer | may match more than one oneOf alternative"},
		{`{"oneOf": [CARD, CASH]}`, `{"oneOf": [CARD, GIFT]}`, `data.by | "cash" | one of "card"`},
		{`{"anyOf": [{OBJ {"a": STR}}, NULL]}`, `{"anyOf": [{OBJ {"a": INT}}, NULL]}`, "data.a | string | integer"},
		{`{"anyOf": [{OBJ {"a": STR}}, NULL]}`, `{"anyOf": [{OBJ {"b": STR}}, NULL]}`, "data.a | string | removed; data.b is new and of the same type"},
		{`{"required": ["a"]}`, `{"required": ["a"], "properties": {"a": STR}}`, "data.a | anything | string"},
		{`{"additionalProperties": INT}`, `{"properties": {"a": STR}, "additionalProperties": INT}`, "data.a | integer | string"},
		{`{"not": {"required": ["a"], "properties": {"a": STR}}}`, `{"not": {"required": ["a"]}}`, "data | not present | not added or changed"},
		{`{"properties": {"a": STR}, "unevaluatedProperties": false}`, `{"unevaluatedProperties": false}`, "data.a | string | removed, and additional fields are not allowed"},
		{`{"pattern": "^a"}`, `{"pattern": "^ab"}`, "data | pattern ^a | pattern ^ab"},
		{`{"const": "` + long + `a"}`, `{"const": "` + long + `b"}`, "data | "},
		{`{}`, `{"properties": {"a": {"$ref": "#/properties/a"}}}`, "data | a schema | cannot be compared"},
	} {
		changes := parsed(t, shorthand.Replace(c[0])).BreakingChanges(parsed(t, shorthand.Replace(c[1])))
		if len(changes) == 0 || !strings.HasPrefix(changes[0].Field+" | "+changes[0].Old+" | "+changes[0].New, c[2]) {
			t.Errorf("%s to %s\n got %v\nwant %s", c[0], c[1], changes, c[2])
		}
	}
	inFile := func(limit string) *JSON {
		return parsed(t, `{"$ref": "a.json", "$defs": {"id": {}}}`, "a.json", `{"$ref": "#/$defs/id", "$defs": {"id": {"maxLength": `+limit+`}}}`)
	}
	if inFile("5").BreakingChanges(inFile("4")) == nil {
		t.Error("a narrowed definition in another document is compatible")
	}
}

func TestLargeUnionIsCompared(t *testing.T) {
	testkit.Slow(t, "processes inputs at the limits")
	union := func(n int, more string) *JSON {
		return parsed(t, shorthand.Replace(`{"oneOf": [`+
			repeatFormat(n, `{OBJ {"by": {"const": {i}}, "id": STR, "f{i}": INT`+more+`}, "required": ["by", "id"]},`)+`NULL]}`))
	}
	if changes := union(100, "").BreakingChanges(union(101, `, "note": STR`)); changes != nil {
		t.Error(changes)
	}
}

func TestCombinationsOfUnionsAreBounded(t *testing.T) {
	if testing.Short() {
		t.Skip("uses the whole step budget")
	}
	unions := func(more string) *JSON {
		return parsed(t, `{"allOf": [`+repeatFormat(40, `{"anyOf": [{"required": ["a{i}"]}, {"required": ["b{i}"]}`+more+`]},`)+`{}]}`)
	}
	if got := unions("").BreakingChanges(unions(`, {"required": ["c"]}`)); got != nil && got[0] != tooComplexToCompare {
		t.Errorf("2^40 combinations of alternatives: %v", got)
	}
}

// edit changes one random subschema of a document in place.
func (g generator) edit(doc any) {
	var all []map[string]any
	var collect func(v any)
	collect = func(v any) {
		list, _ := v.([]any)
		object, _ := v.(map[string]any)
		for _, name := range slices.Sorted(maps.Keys(object)) {
			switch named, _ := object[name].(map[string]any); keywords[name].content {
			case plainValue:
			case namedSchemas, namedSchemasOrNames:
				for _, key := range slices.Sorted(maps.Keys(named)) {
					list = append(list, named[key])
				}
			default:
				list = append(list, object[name])
			}
		}
		if object != nil && object["$schema"] == nil {
			all = append(all, object)
		}
		for _, item := range list {
			collect(item)
		}
	}
	if collect(doc); len(all) == 0 {
		return
	}
	s := pick(g, all...)
	existing := pick(g, append(slices.Sorted(maps.Keys(s)), "title")...)
	switch list, _ := s[existing].([]any); g.IntN(6) {
	case 0:
		delete(s, existing)
	case 1:
		inner := maps.Clone(s)
		clear(s)
		s[pick(g, "anyOf", "oneOf", "allOf")] = []any{inner, g.schema(1)}
	case 2:
		if keywords[existing].content == schemaList {
			s[existing] = pick(g, append(list, g.schema(1)), list[:1])
			break
		}
		fallthrough
	case 3, 4:
		for range 100 {
			if name, value := g.keyword(2); name == existing {
				s[name] = value
				break
			}
		}
	default:
		name, value := g.keyword(2)
		s[name] = value
	}
}

// If an edit is reported as compatible, the library accepts every instance that it accepted before. BreakingChanges
// assumes that new fields are absent, so objects are checked against the verdict without that assumption.
func TestCompatibleEditsAreSound(t *testing.T) {
	rounds := 300
	if testing.Short() {
		rounds = 60
	}
	for draft, address := range map[int]string{7: "http://json-schema.org/draft-07/schema#", 2020: "https://json-schema.org/draft/2020-12/schema"} {
		g, compatible := generator{rand.New(rand.NewPCG(3, uint64(draft))), draft}, 0
		for range rounds {
			doc := map[string]any{"$schema": address, "allOf": []any{g.schema(3)}}
			if text, _ := json.Marshal(doc); strings.Contains(string(text), "#/definitions") || g.IntN(8) == 0 {
				doc["definitions"] = map[string]any{"x": g.schema(2), "y": g.schema(1)}
			}
			before, _ := json.Marshal(doc)
			for range 1 + g.IntN(2) {
				g.edit(doc)
			}
			after, _ := json.Marshal(doc)
			a, _ := ParseJSON(before, nil)
			b, _ := ParseJSON(after, nil)
			if a != nil && b != nil && string(before) != string(after) {
				compatible += checkSoundness(t, g, a, b) + checkSoundness(t, g, b, a)
			}
		}
		if compatible < rounds/4 {
			t.Errorf("draft %d: only %d edits are compatible", draft, compatible)
		}
	}
}

// checkSoundness returns 1 if the edit is compatible, and 0 otherwise.
func checkSoundness(t *testing.T, g generator, was, now *JSON) int {
	exact := compareJSON(was, now, compareExact) == nil
	if !exact && was.BreakingChanges(now) != nil {
		return 0
	}
	for range 100 {
		value := g.value(1 + g.IntN(3))
		if was.graph.root.Validate(value) != nil || now.graph.root.Validate(value) == nil {
			continue
		}
		texts, _ := json.Marshal([]any{was.documents, now.documents})
		if data, _ := json.Marshal(value); exact || !strings.Contains(string(data), `":`) {
			t.Fatalf("the edit %s is compatible, but makes %s invalid", texts, data)
		}
	}
	return 1
}
