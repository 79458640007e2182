package apply

import (
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

func TestOverlappingRedisPrefixes(t *testing.T) {
	made := func(name, prefix string) resource.Resource {
		spec := `{"topic":"orders","to":{"redis":{"url":"redis://x","columns":"data","prefix":"` + prefix + `"}}}`
		return resource.Resource{Kind: resource.KindSubscription, Name: name, Versions: []resource.Version{{Spec: []byte(spec)}}}
	}
	store := singleResourceStore{resource: made("a", "order:")}
	var checker subscriptionChecker
	for prefix, want := range map[string]int{"order:item:": 1, "item:": 0} {
		p := planOf(t, store, resource.Effect{Action: resource.Created, New: made("b", prefix)})
		checker.noteRedisPrefixes(t.Context(), p)
		resp := p.results()
		if len(resp[0].Notes) != want {
			t.Errorf("%s: got %q, want %d notes", prefix, resp[0].Notes, want)
		}
	}
}
