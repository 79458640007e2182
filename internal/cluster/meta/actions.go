package meta

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"maps"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/ordered"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/resource"
)

// actionConcurrency is the number of actions that one shard delivers to one kind at a time.
const actionConcurrency = 1024

// EnableActions creates the built-in subscriptions that deliver actions to the given distinct kinds, unless they exist.
// It returns errs.Unsupported if a kind is Kafka-backed.
func (m *Meta) EnableActions(ctx context.Context, kinds []string) error {
	a := resource.ChangeSet{Actor: "actions", Salt: strings.ToLower(rand.Text()[:8])}
	for _, kind := range kinds {
		name := action.SubscriptionName(kind)
		if _, exists := m.Resource(resource.KindSubscription, name); exists {
			continue
		}
		spec, err := json.Marshal(resource.Subscription{
			Topic: event.Outbox, From: "start", Types: []string{kind}, Concurrency: actionConcurrency, To: &resource.To{Entity: &resource.Entity{Kind: kind}},
		})
		if err != nil {
			return err
		}
		a.Items = append(a.Items, resource.Item{Kind: resource.KindSubscription, Name: name, Spec: spec})
	}
	if len(a.Items) == 0 {
		return nil
	}
	_, _, err := m.ApplyResources(ctx, a)
	return err
}

// checkActionKind rejects an item that would make a kind both Kafka-backed and a sender or target of actions. The
// commits of such a kind can hold neither actions nor receipts. If the item is a topic, it must already be applied.
func (s *state) checkActionKind(d *resource.Item) error {
	kind, uses := action.KindOf(d.Name)
	if d.Kind == resource.KindTopic {
		uses = s.Resources.Has(ref{resource.KindSubscription, action.SubscriptionName(kind)}.key())
	}
	if !uses || s.Topics.At(kind).Kafka == "" {
		return nil
	}
	return ErrKafkaBackedActions(kind)
}

// ErrKafkaBackedActions returns the error for a Kafka-backed kind that would send or receive actions.
func ErrKafkaBackedActions(kind string) error {
	return errs.New(errs.Unsupported, "kind %s cannot both be Kafka-backed and send or receive actions; use a subscription with to.entity instead of actions", kind).With("topic", kind)
}

// SubscribedTopics returns the topics of each shard that subscriptions can read, and a channel that is closed when a
// topic is created or deleted. Every shard has an outbox, whose actions outlive the topic of their sender.
func (c *catalog) SubscribedTopics() (byShard map[uint32]ordered.Set, changed <-chan struct{}) {
	c.watchMu.Lock()
	changed = c.topicsChanged
	c.watchMu.Unlock()
	s := c.state.Load() // Load the state after the channel, so that no change is missed.
	byShard = make(map[uint32]ordered.Set, len(s.Shards))
	maps.Copy(byShard, s.summary.byShard)
	for number := range s.Shards {
		topics := byShard[number]
		topics.Set(event.Outbox, struct{}{})
		byShard[number] = topics
	}
	return byShard, changed
}
