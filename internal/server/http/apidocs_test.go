package http

import (
	"testing"

	"go.yaml.in/yaml/v3"
)

// test/sdk uses a generated client, in the long tier.
func TestOpenAPISuitsGenerators(t *testing.T) {
	f := open(t)
	for _, path := range []string{"/openapi.json", "/openapi.yaml"} {
		var document struct {
			Components struct {
				Responses map[string]struct{ Content yaml.Node }
				Schemas   map[string]struct{ Properties map[string]map[string]any }
			}
		}
		if err := yaml.Unmarshal([]byte(f.do("GET", path, "").body), &document); err != nil {
			t.Fatal(err)
		}
		if first := document.Components.Responses["Events"].Content.Content[0].Value; first != typeJSON {
			t.Errorf("%s: the first media type of a page is %s", path, first)
		}
		if offset := document.Components.Schemas["Event"].Properties["offset"]; offset["format"] != "int64" {
			t.Errorf("%s: an offset has the schema %v", path, offset)
		}
	}
}
