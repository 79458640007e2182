package schema

import (
	"strings"
	"testing"
)

// TestDynamicScope checks which anchors override the item type of a generic list, whose own items are integers.
func TestDynamicScope(t *testing.T) {
	expand := strings.NewReplacer(
		"DRAFT", `"$schema": "https://json-schema.org/draft/2020-12/schema"`,
		"LIST", `"$ref": "list.json"`,
		"STRING", `{"$dynamicAnchor": "item", "type": "string"}`,
	).Replace
	refs := map[string]string{
		"list.json": expand(`{DRAFT, "items": {"$dynamicRef": "#item"},
			"$defs": {"i": {"$dynamicAnchor": "item", "type": "integer"}}}`),
		"strings.json": expand(`{DRAFT, LIST, "$defs": {"s": STRING}}`),
		"api.json":     expand(`{DRAFT, "components": {"a": {LIST, "$defs": {"s": STRING}}}}`),
		"draft7.json": expand(`{"$schema": "http://json-schema.org/draft-07/schema#", "allOf": [{LIST}],
			"definitions": {"s": STRING, "new": {DRAFT, "$id": "new", LIST, "$defs": {"s": STRING}}}}`),
	}
	files := map[string][]byte{}
	for name, text := range refs {
		files[name] = []byte(text)
	}
	for name, c := range map[string]struct {
		members    string
		overridden bool
	}{
		"no anchor":           {`LIST`, false},
		"unreferenced anchor": {`LIST, "$defs": {"s": STRING}`, true},
		"escaped location":    {`LIST, "$defs": {"a/b ~%#é": {"anyOf": [true, {"not": STRING}]}}`, true},
		"static anchor":       {`LIST, "$defs": {"s": {"$anchor": "item", "type": "string"}}`, false},
		"example":             {`LIST, "examples": [STRING]`, false},
		"unused resource":     {`LIST, "$defs": {"r": {"$id": "r", "$ref": "#/missing", "not": STRING}}`, false},
		"embedded resource":   {`"$ref": "r", "$defs": {"r": {"$id": "r", LIST, "$defs": {"s": STRING}}}`, true},
		"inside a resource":   {`"$ref": "r#/not", "$defs": {"r": {"$id": "r", "not": {LIST}, "if": STRING}}`, true},
		"other document":      {`"$ref": "strings.json"`, true},
		"unknown keyword":     {`"$ref": "#/x", "x": {LIST, "$defs": {"s": STRING}}`, false},
		"unknown with an $id": {`"$ref": "#/x~1%20/0", "x/ ": [{"$id": "r", LIST, "$defs": {"s": STRING}}]`, true},
		"container":           {`"$ref": "api.json#/components/a"`, true},
		"older draft":         {`"$ref": "draft7.json"`, false},
		"embedded draft":      {`"$ref": "draft7.json#/definitions/new"`, true},
	} {
		t.Run(name, func(t *testing.T) {
			text := []byte(expand("{DRAFT, " + c.members + "}"))
			own, problems := ParseJSON(text, files)
			external, err := ParseExternalJSON(string(text), refs)
			if problems != nil || err != nil {
				t.Fatal(problems, err)
			}
			for _, s := range []*JSON{own, external} {
				for data, want := range map[string]bool{`["a"]`: c.overridden, `[1]`: !c.overridden} {
					if got := agreesWithLibrary(t, s, text, []byte(data)); got != want {
						t.Errorf("%s: valid = %v, want %v", data, got, want)
					}
				}
			}
		})
	}
}
