package authn

import (
	"testing"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/resource"
)

func TestLimitedOperateCoversKafkaBackedTopics(t *testing.T) {
	declarations, err := resource.Read(resource.File{Text: []byte(`
{kind: source, name: shop-taken, topic: payroll, events: {topic: in}}
---
{kind: topic, name: shop-taken, kafka: {brokers: ['k:9092'], topic: a}}
---
{kind: topic, name: shop-clicks, kafka: {brokers: ['k:9092'], topic: b}}
---
{kind: topic, name: audit, kafka: {brokers: ['k:9092'], topic: c}}
---
{kind: topic, name: shop-orders}
`)})
	if err != nil {
		t.Fatal(err)
	}
	m := &memoryStore{}
	m.allow(t, "shop", "subjects: [cert:shop]\nactions: [operate]\ntopics: [shop-*]")
	for _, d := range declarations {
		m.rules = append(m.rules, resource.Resource{Kind: d.Kind, Name: d.Name, Versions: []resource.Version{{Spec: d.Spec}}})
	}
	s, _ := node(t, m)
	for name, want := range map[string]bool{"shop-clicks": true, "shop-taken": false, "audit": false, "shop-orders": false} {
		if got := s.Enforcer.RulesAllow(authz.NewIdentity("cert:shop"), authz.Operate, []byte(authz.SourceTarget+name)); got != want {
			t.Errorf("source %s: allowed is %t, want %t", name, got, want)
		}
	}
}
