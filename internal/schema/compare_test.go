package schema

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestBreakingChanges(t *testing.T) {
	const was = `{"type": "object", "required": ["customer"], "properties": {"customer": {"type": "string"}, "total": {"type": "integer", "minimum": 1},
		"state": {"enum": ["open", "paid"]}, "items": {"items": {"$ref": "#/$defs/item"}}}, "$defs": {"item": {"type": "string", "maxLength": 3}}}`
	edit := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(was) }
	for now, want := range map[string]string{
		was: "",
		edit(`"total"`, `"note": {"type": "boolean"}, "total"`, `"type": "object",`,
			`"description": "x", "type": "object",`): "",
		edit(`"integer", "minimum": 1`, `"number", "minimum": 0.5`, `"paid"`, `"paid", "sent"`, `"maxLength": 3`,
			`"maxLength": 4`): "",
		edit(`["customer"]`, `["buyer"]`, `"customer":`,
			`"buyer":`): "data.customer | string, required | removed; data.buyer is new and of the same type",
		edit(`"total"`,
			`"sum"`): "data.total | integer | removed; data.sum is new and of the same type",
		edit(`"integer"`, `"string"`): "data.total | integer | string",
		edit(`"minimum": 1`,
			`"minimum": 2`): "data.total | minimum 1 | minimum 2",
		edit(`, "paid"`,
			``): `data.state | "open", "paid" | one of "open"`,
		edit(`["customer"]`, `["customer", "total"]`): "data.total | optional | required",
		edit(`"maxLength": 3`,
			`"maxLength": 2`): "data.items[] | maxLength 3 | maxLength 2",
		edit(`"type": "object"`, `"type": "object", "additionalProperties": false`): "data.* | anything | not allowed",
		edit(`"type": "object"`, `"type": "object", "not": {}`):                     "data | not none | not added or changed",
	} {
		got := ""
		for _, c := range parsed(t, was).BreakingChanges(parsed(t, now)) {
			got = c.Field + " | " + c.Old + " | " + c.New
			break
		}
		if got != want {
			t.Errorf("%s\n got %s\nwant %s", now, got, want)
		}
	}
	if c := parsed(t, was).ForwardBreakingChanges(parsed(t, edit(`"paid"`, `"paid", "sent"`))); len(c) != 1 ||
		c[0].Field != "data.state" {
		t.Errorf("forward compatibility of a new value: %v", c)
	}
	tree := `{"properties": {"children": {"items": {"$ref": "#"}}, "n": {"type": "string"}}}`
	if c := parsed(t, tree).BreakingChanges(parsed(t, strings.Replace(tree, `"string"`, `"null"`, 1))); len(c) != 1 ||
		c[0].Field != "data.n" {
		t.Errorf("in a tree: %v", c)
	}
}

func anySchema(remainingDepth int, names []string) *rapid.Generator[any] {
	return rapid.Custom(func(t *rapid.T) any {
		s := map[string]any{}
		if rapid.Bool().Draw(t, "typed") {
			s["type"] = rapid.SliceOfNDistinct(rapid.SampledFrom([]string{"null", "boolean", "integer", "number",
				"string", "array", "object"}), 1, 5,
				rapid.ID[string]).Draw(t, "types")
		}
		for _, name := range []string{"minimum", "maximum", "minLength", "maxLength", "maxItems", "minProperties"} {
			if rapid.IntRange(0, 5).Draw(t, name) == 0 {
				s[name] = rapid.IntRange(0, 4).Draw(t, "n")
			}
		}
		if rapid.IntRange(0, 7).Draw(t, "values") == 0 {
			s["enum"] = rapid.SliceOfN(rapid.SampledFrom([]any{nil, true, 1, "a", "b"}), 1, 3).Draw(t, "enum")
		}
		if remainingDepth == 0 {
			return s
		}
		if rapid.Bool().Draw(t, "fields") {
			s["properties"] = rapid.MapOfN(rapid.SampledFrom(names), anySchema(remainingDepth-1, names), 1, 3).Draw(t,
				"properties")
		}
		if rapid.IntRange(0, 3).Draw(t, "needs") == 0 {
			s["required"] = rapid.SliceOfNDistinct(rapid.SampledFrom(names), 1, 2, rapid.ID[string]).Draw(t, "required")
		}
		if rapid.IntRange(0, 4).Draw(t, "others") == 0 {
			s["additionalProperties"] = rapid.Bool().Draw(t, "open")
		}
		if rapid.IntRange(0, 3).Draw(t, "list") == 0 {
			s["items"] = anySchema(remainingDepth-1, names).Draw(t, "items")
		}
		return s
	})
}

// A compatible edit accepts all data that was valid before. Fields that only the new schema declares are checked
// against stored events instead.
func TestCompatibleEditAcceptsOldData(t *testing.T) {
	names := []string{"a", "b", "c"}
	rapid.Check(t, func(t *rapid.T) {
		text, _ := json.Marshal(anySchema(2, names).Draw(t, "was"))
		was, problem := ParseJSON(text, nil)
		if len(problem) > 0 {
			t.Skip("no schema")
		}
		var edited any
		_ = json.Unmarshal(text, &edited)
		mutate(t, edited, names)
		next, _ := json.Marshal(edited)
		now, problem := ParseJSON(next, nil)
		if len(problem) > 0 || len(was.BreakingChanges(now)) > 0 {
			return
		}
		doc, _ := json.Marshal(anyValue(2).Draw(t, "data"))
		if m := now.Check(doc); m != nil && was.Check(doc) == nil && !strings.Contains(m.Field, ".") &&
			m.Field != "data" {
			t.Fatalf("%s\n%s\ntook %s, and now: %s", text, next, doc, m.Error())
		} else if m != nil && was.Check(doc) == nil && !newField(was.documents[mainDocument], now.documents[mainDocument], m.Field) {
			t.Fatalf("%s\n%s\ntook %s, and now: %s", text, next, doc, m.Error())
		}
	})
}

func properties(s map[string]any) map[string]any {
	all, _ := s["properties"].(map[string]any)
	return all
}

// newField reports whether a path is inside a field that only the new schema declares.
func newField(was, now any, path string) bool {
	for _, part := range strings.FieldsFunc(strings.TrimPrefix(path, root),
		func(r rune) bool { return r == '.' || r == ']' }) {
		a, _ := was.(map[string]any)
		b, _ := now.(map[string]any)
		if strings.HasPrefix(part, "[") && !strings.Contains(part, `"`) {
			was, now = a["items"], b["items"]
			continue
		}
		if _, known := properties(a)[part]; !known {
			return true
		}
		was, now = properties(a)[part], properties(b)[part]
	}
	return false
}

// mutate makes one random change to a schema.
func mutate(t *rapid.T, v any, names []string) {
	s, is := v.(map[string]any)
	if !is {
		return
	}
	if fields := properties(s); len(fields) > 0 && rapid.Bool().Draw(t, "deeper") {
		for _, name := range names {
			if f, present := fields[name]; present {
				mutate(t, f, names)
				return
			}
		}
	}
	other, _ := anySchema(1, names).Draw(t, "other").(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(other)) {
		if rapid.Bool().Draw(t, "take "+name) {
			s[name] = other[name]
		}
	}
	for _, name := range []string{"type", "enum", "minimum", "required", "additionalProperties", "items"} {
		if rapid.IntRange(0, 5).Draw(t, "drop "+name) == 0 {
			delete(s, name)
		}
	}
}
