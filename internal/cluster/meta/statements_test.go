package meta

import (
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

func TestNewSQLMappingsNeedFeatureLevel(t *testing.T) {
	for _, c := range []struct {
		name, to string
		want     uint32
	}{
		{"a", `{"postgres":{"statements":{"Paid":{"sql":"select 1"}}}}`, FeatureResources},
		{"a", `{"mysql":{"statements":{"*":{"sql":"select 1"}}}}`, FeatureMirrors},
		{"a@rebuild", `{"sqlite":{"statements":{"Paid":{"sql":"select 1"}}}}`, FeatureMirrors},
		{"a@rebuild", `{"sqlite":{"table":"a"}}`, FeatureResources},
		{"a", `{"sqlite":{"table":"a","split":"data"}}`, FeatureMirrors},
		{"a", `null`, FeatureResources},
	} {
		item := resource.Item{Kind: resource.KindSubscription, Name: c.name, Spec: []byte(`{"topic":"a","to":` + c.to + `}`)}
		apply := command{ApplyResources: &resource.ChangeSet{Items: []resource.Item{item}}}
		if got, _ := apply.requiredLevel(); got != c.want {
			t.Errorf("%s %s: got level %d, want %d", c.name, c.to, got, c.want)
		}
	}
}
