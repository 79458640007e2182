package kafka

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/subscription"
)

// topics creates missing destination topics before records are written to them.
type topics struct {
	admin      Cluster
	partitions int
	computed   bool // the names come from events

	mu    sync.Mutex
	known map[string]bool
}

// maxKnownTopics limits the cache, because names that are computed from events can be numerous.
const maxKnownTopics = 10_000

// ensure creates the records' topics if they do not exist.
func (t *topics) ensure(ctx context.Context, records []*kgo.Record) error {
	last := ""
	for _, r := range records {
		if r.Topic == last {
			continue
		}
		if last = r.Topic; t.has(last) {
			continue
		}
		if _, err := t.describe(ctx, last); err != nil {
			return err
		}
	}
	return nil
}

func (t *topics) has(name string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.known[name]
}

// describe returns a topic's metadata, creating the topic if it is missing.
func (t *topics) describe(ctx context.Context, name string) (*kafka.Topic, error) {
	found, err := t.admin.Topic(ctx, name)
	if err == nil && found == nil {
		if err = t.admin.Create(ctx, name, t.partitions, nil); err == nil {
			found, err = t.admin.Topic(ctx, name)
		}
	}
	if err != nil {
		return nil, err
	}
	if found == nil {
		return nil, &subscription.Failure{Fault: subscription.FaultTransient, Message: fmt.Sprintf("topic %s was created but is not in the broker metadata yet", name)}
	}
	if t.forbidden(found, nil) {
		return nil, fmt.Errorf("topic %s: %w", name, kerr.TopicAuthorizationFailed)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.known) >= maxKnownTopics || t.known == nil {
		t.known = map[string]bool{}
	}
	t.known[name] = true
	return found, nil
}

// forbidden reports whether the result of describing a topic with a computed name shows that the user may not write to
// it. Such a topic must stay out of transactions, which would fail for all other topics too.
func (t *topics) forbidden(found *kafka.Topic, err error) bool {
	return t.computed && (errors.Is(err, kerr.TopicAuthorizationFailed) || found != nil && len(found.MissingOperations("WRITE")) > 0)
}

// allPartitions returns all partitions of those named topics that exist and are not forbidden.
func (t *topics) allPartitions(ctx context.Context, names []string) (parts []kafka.Partition, err error) {
	for _, name := range names {
		found, err := t.admin.Topic(ctx, name)
		if t.forbidden(found, err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		for i := 0; found != nil && i < found.Partitions; i++ {
			parts = append(parts, kafka.Partition{Topic: name, Number: int32(i)})
		}
	}
	return parts, nil
}

// forget clears the cache, so that the next batch checks its topics again.
func (t *topics) forget() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.known = nil
}
