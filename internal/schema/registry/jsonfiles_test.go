package registry

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

func TestReferencedFilesKeepDistinctNames(t *testing.T) {
	files := map[string][]byte{
		"id.json":        []byte(`{"type": "string"}`),
		"buyer.json":     []byte(`{"$ref": "id.json"}`),
		"orders/id.json": []byte(`{"type": "integer"}`),
	}
	for properties, want := range map[string]string{
		`"a": {"$ref": "../buyer.json"}`:                           "buyer.json id.json",
		`"a": {"$ref": "../buyer.json"}, "b": {"$ref": "id.json"}`: "../buyer.json ../id.json id.json",
	} {
		files["orders/order.json"] = []byte(`{"properties": {` + properties + `}}`)
		all, err := resource.Read(resource.File{Text: []byte(`{kind: schema, name: s, topic: t, type: E, versions: {0: {json: "@orders/order.json"}}}`)})
		if err != nil {
			t.Fatal(err)
		}
		whole, problems := Complete(t.Context(), all[0], files)
		if err := problems.Err(); err != nil {
			t.Fatal(err)
		}
		spec := whole.Body.(*resource.EventSchema)
		if got := strings.Join(slices.Sorted(maps.Keys(spec.Versions["0"].Refs)), " "); got != want {
			t.Errorf("%s: stored %s, want %s", properties, got, want)
		}
		c, _ := Compile("s", spec)
		if form := c.versions[0]; form.Check([]byte(`{"a": "x", "b": 1}`)) != nil || form.Check([]byte(`{"a": 1}`)) == nil {
			t.Errorf("%s: a reference leads to the wrong file", properties)
		}
	}
}
