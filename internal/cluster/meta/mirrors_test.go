package meta

import (
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

// Only the resources that an older release would misread raise the feature level.
func TestMirrorsAndPatternsNeedFeatureLevel(t *testing.T) {
	for _, c := range []struct {
		kind, spec string
		want       uint32
	}{
		{resource.KindSource, `{"topic":"a","postgres":{"tables":["a"]}}`, FeatureResources},
		{resource.KindSource, `{"topic":"a","postgres":{"tables":["a","b*"]}}`, FeatureMirrors},
		{resource.KindSource, `{"topic":"a","mysql":{"tables":["*"]}}`, FeatureMirrors},
		{resource.KindSubscription, `{"topic":"a*","to":{"sqlite":{"table":"a"}}}`, FeatureResources},
		{resource.KindSubscription, `{"topic":"a","to":{"sqlite":{"mirror":true}}}`, FeatureMirrors},
		{resource.KindSubscription, `{"topic":"a"}`, FeatureResources},
		{resource.KindSubscription, `{"topic":"a","to":{"http":{"url":"http://a","per_commit":true}}}`, FeatureMirrors},
		{resource.KindSource, `{"topic":"a","postgres":{"url":"postgres://a","tables":["a"],"publication":"p","manage_publication":true}}`, FeatureMirrors},
		{resource.KindSubscription, `{"topic":"a","to":{"kafka":{"cloudevents":"binary"}}}`, FeatureResources},
		{resource.KindSubscription, `{"topic":"a","to":{"kafka":{"cloudevents":"structured"}}}`, FeatureMirrors},
		{resource.KindSubscription, `{"topic":"a","to":{"kafka":{"sasl":{"extensions":{"a":"b"}}}}}`, FeatureMirrors},
		{resource.KindSource, `{"topic":"a","kafka":{"sasl":{"mechanism":"OAUTHBEARER"}}}`, FeatureResources},
		{resource.KindSource, `{"topic":"a","kafka":{"schema_registry":{"url":"http://r"}}}`, FeatureMirrors},
		{resource.KindSource, `{"topic":"a","kafka":{"structured_cloudevents":"unwrap"}}`, FeatureResources},
		{resource.KindSource, `{"topic":"a","kafka":{"structured_cloudevents":"keep"}}`, FeatureViews},
		{resource.KindSubscription, `{"topic":"a","to":{"redis":{"prefix":"a:"}}}`, FeatureViews},
		{resource.KindView, `{"topic":"a","with_state":true}`, FeatureViews},
		{resource.KindView, `{"topic":"a","with_state":true,"state_version":0}`, FeatureDeployments},
		{resource.KindView, `{"topic":"a","rules":[{"create":true}]}`, FeatureDeployments},
		{resource.KindView, `{"topic":"a","captured":true}`, FeatureDeployments},
		{resource.KindView, `{"topic":"a","history":true}`, FeatureDeployments},
		{resource.KindSubscription, `{"topic":"a","with_state":true,"state_version":2}`, FeatureDeployments},
		{resource.KindTopic, `{"kafka":{"structured_cloudevents":"keep"}}`, FeatureViews},
		{resource.KindTopic, `{"kafka":{"sasl":{"mechanism":"PLAIN"}}}`, FeatureKafkaBacked},
		{resource.KindTopic, `{"kafka":{"sasl":{"mechanism":"AWS_MSK_IAM","aws":{}}}}`, FeatureMirrors},
	} {
		apply := command{ApplyResources: &resource.ChangeSet{Items: []resource.Item{{Kind: c.kind, Name: "a", Spec: []byte(c.spec)}}}}
		if got, _ := apply.requiredLevel(); got != c.want {
			t.Errorf("%s requires level %d, want %d", c.spec, got, c.want)
		}
	}
}
