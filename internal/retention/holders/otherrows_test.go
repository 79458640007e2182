package holders

import (
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

func TestSinkWarningsAreComputedOncePerVersion(t *testing.T) {
	const spec = `{"topics": ["a", "b"], "to": {"sqlite": {"file": "x", "table": "t", "upsert": {"id": "key"}}}}`
	all := []resource.Resource{{Kind: resource.KindSubscription, Name: "s", Versions: []resource.Version{{Spec: []byte(spec)}}}}
	var cache sinkWarningCache
	first := cache.get(all, 1)
	if len(first) != 1 {
		t.Fatalf("got %v, want one warning", first)
	}
	if again := cache.get(all, 1); again[0].spec != first[0].spec {
		t.Error("the same version was parsed again")
	}
	if got := cache.get(nil, 2); len(got) != 0 {
		t.Errorf("got %v after the subscription was deleted", got)
	}
}
