package kafkatest

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/gesta-db/gesta/internal/base/retry"
)

// CreateTopic creates a topic on a real broker and waits until the broker has it. Settings have the form
// cleanup.policy=compact.
func CreateTopic(t testing.TB, admin *kadm.Client, name string, partitions int32, settings ...string) {
	t.Helper()
	configs := map[string]*string{}
	for _, s := range settings {
		key, value, _ := strings.Cut(s, "=")
		configs[key] = &value
	}
	if _, err := admin.CreateTopic(t.Context(), partitions, 1, configs, name); err != nil {
		t.Fatal(err)
	}
	AwaitPartitions(t, admin, name, partitions)
}

// DeleteTopic deletes a topic on a real broker and waits until the broker no longer has it.
func DeleteTopic(t testing.TB, admin *kadm.Client, name string) {
	t.Helper()
	if _, err := admin.DeleteTopic(t.Context(), name); err != nil {
		t.Fatal(err)
	}
	AwaitPartitions(t, admin, name, 0)
}

// AwaitPartitions waits until a real broker's metadata shows the given number of partitions, or no topic if it is 0.
// The controller acknowledges a change before the broker applies it.
func AwaitPartitions(t testing.TB, admin *kadm.Client, name string, partitions int32) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for {
		all, err := admin.ListTopics(kadm.WithAuthorizedOps(ctx), name) // bypasses the metadata cache
		if err != nil {
			t.Fatal(err)
		}
		topic := all[name]
		if len(topic.Partitions) == int(partitions) && (partitions > 0 || errors.Is(topic.Err, kerr.UnknownTopicOrPartition)) {
			return
		}
		if retry.Sleep(ctx, 5*time.Millisecond) != nil {
			t.Fatalf("topic %s has %d partitions, want %d: %v", name, len(topic.Partitions), partitions, topic.Err)
		}
	}
}
