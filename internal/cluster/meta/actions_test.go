package meta

import (
	"encoding/json"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/resource"
)

// TestKafkaBackedKindsHaveNoActions checks both orders in which a kind could become both.
func TestKafkaBackedKindsHaveNoActions(t *testing.T) {
	m := open(t, options(crashfs.New(1)))
	defer m.Close()
	member(t, m)
	backed := func(name string) resource.Item {
		return resource.Item{Kind: "topic", Name: name, Spec: json.RawMessage(`{"kafka":{"brokers":["k:9092"],"topic":"` + name + `"}}`)}
	}
	applyResources(t, m, backed("orders"))
	if err := m.EnableActions(t.Context(), []string{"orders", "payments"}); errs.CodeOf(err) != errs.Unsupported || m.FeatureLevel() >= FeatureActions {
		t.Errorf("enabling actions for a Kafka-backed kind: %v, at level %d", err, m.FeatureLevel())
	}
	if err := m.EnableActions(t.Context(), []string{"payments"}); err != nil || m.FeatureLevel() != FeatureActions {
		t.Fatalf("%v, at level %d", err, m.FeatureLevel())
	}
	if _, _, err := m.ApplyResources(t.Context(), resource.ChangeSet{Items: []resource.Item{backed("payments")}}); errs.CodeOf(err) != errs.Unsupported {
		t.Errorf("backing a kind with actions by Kafka: %v", err)
	}
}
