package kafka

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/resource"
)

// TestSASLNotSupported checks the error if SASL is configured for a listener that does not support it.
func TestSASLNotSupported(t *testing.T) {
	open := cluster(t)
	sasl := &resource.KafkaSASL{Mechanism: "PLAIN", User: "gesta", Password: resource.Text{Value: "word"}}
	c, err := New(&resource.KafkaCluster{Brokers: open.config.Brokers, SASL: sasl}, func(of resource.Text) (string, error) { return of.Value, nil }, nil)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := c.Reach(ctx); err == nil || !strings.Contains(err.Error(), "remove sasl") {
		t.Error(err)
	}
}
