package meta

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/resource"
)

// TestKafkaLoopsAreRejected checks that a Kafka-backed topic cannot be delivered to its own Kafka topic, whichever
// resource is applied first.
func TestKafkaLoopsAreRejected(t *testing.T) {
	m := open(t, options(crashfs.New(1)))
	defer m.Close()
	member(t, m)
	kafkaTopic := resource.Item{Kind: "topic", Name: "orders", Spec: json.RawMessage(`{"kafka":{"brokers":["k:9092"],"topic":"shop"}}`)}
	to := func(name, topic string) resource.Item {
		return resource.Item{Kind: "subscription", Name: name, Spec: json.RawMessage(`{"topic":"orders","to":{"kafka":{"brokers":["k:9092"],"topic":"` + topic + `"}}}`)}
	}
	refused := func(item resource.Item) {
		t.Helper()
		_, _, err := m.ApplyResources(t.Context(), resource.ChangeSet{Items: []resource.Item{item}})
		if errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), "would create a loop") {
			t.Error(err)
		}
	}
	applyResources(t, m, to("out", "shop"))
	refused(kafkaTopic)
	applyResources(t, m, to("out", "copy"))
	applyResources(t, m, kafkaTopic)
	refused(to("again", "shop"))
	applyResources(t, m, to("again", "copy"))
}
