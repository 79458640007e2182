package apply

import (
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/resource"
)

func TestOverlappingRedisPrefixes(t *testing.T) {
	made := func(name, prefix string) resource.Resource {
		spec := `{"topic":"orders","to":{"redis":{"url":"redis://x","columns":"data","prefix":"` + prefix + `"}}}`
		return resource.Resource{Kind: resource.KindSubscription, Name: name, Versions: []resource.Version{{Spec: []byte(spec)}}}
	}
	s := New(Options{Store: singleResourceStore{resource: made("a", "order:")}})
	for prefix, want := range map[string]int{"order:item:": 1, "item:": 0} {
		resp := []*gestav1.ResourceEffect{{}}
		if s.noteRedisPrefixes([]resource.Effect{{Action: resource.Created, New: made("b", prefix)}}, resp); len(resp[0].Notes) != want {
			t.Errorf("%s: got %q, want %d notes", prefix, resp[0].Notes, want)
		}
	}
}
