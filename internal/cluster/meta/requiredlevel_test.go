package meta

import (
	"testing"

	"github.com/gesta-db/gesta/internal/base/feature"
	"github.com/gesta-db/gesta/internal/resource"
)

func TestRequiredLevelIsIndependentOfOrder(t *testing.T) {
	items := []resource.Item{
		{Kind: resource.KindTopic, Spec: []byte(`{"keep":{"events":1}}`)},
		{Kind: resource.KindView, Spec: []byte(`{}`)},
		{Kind: resource.KindAudit, Spec: []byte(`{}`)},
		{Kind: resource.KindUnique, Spec: []byte(`{}`)},
	}
	required := func(items ...resource.Item) feature.Requirement {
		c := command{ApplyResources: &resource.ChangeSet{Items: items}}
		return feature.Requires(c.requiredLevel())
	}
	for _, a := range items {
		for _, b := range items {
			want := max(a.Requirement().Level, b.Requirement().Level)
			if got, reversed := required(a, b), required(b, a); got != reversed || got.Level != want {
				t.Errorf("%s and %s require %v, and %v in reverse; want one requirement of level %d",
					a.Kind, b.Kind, got, reversed, want)
			}
		}
	}
}
