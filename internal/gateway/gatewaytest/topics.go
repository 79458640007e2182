package gatewaytest

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
)

// Topics is an in-memory gateway.Topics.
type Topics struct {
	mu      sync.Mutex
	all     map[string]gateway.Topic
	created int
	blocked chan struct{} // when set, EnsureTopic waits until it is closed
}

// NewTopics returns a catalog with the named topics.
func NewTopics(names ...string) *Topics {
	t := &Topics{all: map[string]gateway.Topic{}}
	for _, n := range names {
		t.all[n] = gateway.Topic{Name: n, Shard: gateway.FirstShard, Created: time.Unix(1, 0)}
	}
	return t
}

// Hold makes EnsureTopic block until the returned function is called.
func (t *Topics) Hold() (release func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.blocked = make(chan struct{})
	return sync.OnceFunc(func() { close(t.blocked) })
}

// CreatedCount returns the number of topics that EnsureTopic has created.
func (t *Topics) CreatedCount() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.created
}

// Topic implements gateway.Topics.
func (t *Topics) Topic(name []byte) (gateway.Topic, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	found, ok := t.all[string(name)]
	return found, ok
}

// Refresh returns immediately.
func (t *Topics) Refresh(context.Context) error { return nil }

// EnsureTopic implements gateway.Topics.
func (t *Topics) EnsureTopic(ctx context.Context, name string, l gateway.Layout) (bool, error) {
	t.mu.Lock()
	blocked := t.blocked
	t.mu.Unlock()
	if blocked != nil {
		select {
		case <-blocked:
		case <-ctx.Done():
			return false, ctx.Err()
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if _, ok := t.all[name]; ok {
		return false, nil
	}
	created, err := t.applyLayout(gateway.Topic{Name: name, Created: time.Unix(1, 0)}, l)
	if err != nil {
		return false, err
	}
	t.all[name] = created
	t.created++
	return true, nil
}

// applyLayout assigns a topic's shards. If the layout gives only a partition count, it uses the lowest-numbered shards.
func (t *Topics) applyLayout(topic gateway.Topic, l gateway.Layout) (gateway.Topic, error) {
	shards := l.Shards
	switch other, ok := t.all[l.Colocate]; {
	case ok:
		shards = other.Shards()
	case l.Colocate != "":
		return topic, errs.New(errs.NotFound, "topic %s to colocate with not found", l.Colocate).With("topic", l.Colocate).With("field", "colocate")
	case len(shards) == 0:
		for n := range max(1, l.Partitions) {
			shards = append(shards, uint32(n+gateway.FirstShard))
		}
	}
	if topic.Shard = shards[0]; len(shards) > 1 {
		topic.Partitions = shards
	}
	return topic, nil
}

// ResumeRetention implements gateway.Topics. No topic has a retention policy.
func (t *Topics) ResumeRetention(context.Context, string) ([]string, error) { return nil, nil }

// DeleteTopic implements gateway.Topics.
func (t *Topics) DeleteTopic(_ context.Context, name string) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if _, ok := t.all[name]; !ok {
		return errs.New(errs.NotFound, "topic %s not found", name)
	}
	delete(t.all, name)
	return nil
}

// Topics implements gateway.Topics.
func (t *Topics) Topics(prefix, after string, limit int) (list []gateway.Topic, more bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(t.all)) {
		if strings.HasPrefix(name, prefix) && name > after {
			list = append(list, t.all[name])
		}
	}
	return list[:min(len(list), limit)], len(list) > limit
}

// TopicCount implements gateway.Topics.
func (t *Topics) TopicCount() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.all)
}
