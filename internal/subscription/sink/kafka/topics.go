package kafka

import (
	"context"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/internal/kafka"
	"github.com/gesta-db/gesta/internal/subscription"
)

// topics makes those that events go to when they are missing, before anything is written.
type topics struct {
	at interface {
		Topic(ctx context.Context, name string) (*kafka.Topic, error)
		Create(ctx context.Context, name string, partitions int, settings map[string]string) error
	}
	partitions int

	mu    sync.Mutex
	known map[string]bool
}

// mostKnown bounds what is remembered: where names are made of events, there may be many.
const mostKnown = 10_000

// need makes the topics of records that are not there.
func (t *topics) need(ctx context.Context, records []*kgo.Record) error {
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

// describe gives a topic, which it makes first if it is missing.
func (t *topics) describe(ctx context.Context, name string) (*kafka.Topic, error) {
	found, err := t.at.Topic(ctx, name)
	if err == nil && found == nil {
		if err = t.at.Create(ctx, name, t.partitions, nil); err == nil {
			found, err = t.at.Topic(ctx, name)
		}
	}
	if err != nil {
		return nil, err
	}
	if found == nil {
		return nil, &subscription.Failure{Fault: subscription.FaultPassing, Words: fmt.Sprintf("topic %s was created but is not in the broker metadata yet", name)}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.known) >= mostKnown || t.known == nil {
		t.known = map[string]bool{}
	}
	t.known[name] = true
	return found, nil
}

// parts are all partitions of topics, as far as there are such.
func (t *topics) parts(ctx context.Context, names []string) (parts []kafka.Partition, err error) {
	for _, name := range names {
		found, err := t.at.Topic(ctx, name)
		if err != nil {
			return nil, err
		}
		for i := 0; found != nil && i < found.Partitions; i++ {
			parts = append(parts, kafka.Partition{Topic: name, Number: int32(i)})
		}
	}
	return parts, nil
}

// forget has the next records look whether their topics are there.
func (t *topics) forget() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.known = nil
}
