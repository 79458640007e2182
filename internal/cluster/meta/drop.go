package meta

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Deleting a topic with its events has three steps. First, the topic is removed from the metadata, which stops writes
// to it. Then the leader of each of its shards removes the events and reports completion. Finally, the name can be
// reused by creating the topic explicitly. The name is remembered, because a running application would otherwise
// recreate the topic with its next append.

// maxDropped limits the remembered names of completely deleted topics. Beyond it, names are forgotten in sorted order.
const maxDropped = 10_000

// topicOnShard identifies the part of a topic on one shard.
type topicOnShard struct {
	Topic string `json:"topic"`
	Shard uint32 `json:"shard"`
}

// dropTopic removes a topic that may have events.
func (s *state) dropTopic(name string) error {
	if err := s.checkNotAuditLog(name); err != nil {
		return err
	}
	t, ok := s.Topics.Get(name)
	if !ok {
		return errs.New(errs.NotFound, "topic %s not found", name).With("topic", name)
	}
	if source := s.writerOf(name); source != "" {
		return errs.New(errs.Conflict, "source %s writes to topic %s; delete the source first (gesta delete source %[1]s)", source, name).With("topic", name)
	}
	s.Dropped.Set(name, t.shards())
	return s.removeTopic(name)
}

// closeTopic records that a shard has removed a topic's events.
func (s *state) closeTopic(c *topicOnShard) {
	left, ok := s.Dropped.Get(c.Topic)
	if !ok {
		return
	}
	s.Dropped.Set(c.Topic, slices.DeleteFunc(slices.Clone(left), func(shard uint32) bool { return shard == c.Shard }))
	if s.Dropped.Len() <= maxDropped {
		return
	}
	for name, left := range s.Dropped.All() {
		if len(left) == 0 {
			s.Dropped.Delete(name)
			return
		}
	}
}

// reclaimName frees the name of a deleted topic once all its events are removed.
func (s *state) reclaimName(name string) error {
	if left := s.Dropped.At(name); len(left) > 0 {
		return errs.New(errs.Conflict, "topic %s is still being deleted from shard %d; retry shortly", name, left[0]).With("topic", name)
	}
	s.Dropped.Delete(name)
	return nil
}

// DropTopic deletes a topic and schedules the removal of its events.
func (m *Meta) DropTopic(ctx context.Context, name string) error {
	return m.propose(ctx, command{DropTopic: &name})
}

// WasDropped reports whether a topic was deleted with its events, and has not been recreated.
func (m *Meta) WasDropped(name string) bool { return m.state.Load().Dropped.Has(name) }

// TopicClosed records that a shard has removed all events of a dropped topic.
func (m *Meta) TopicClosed(ctx context.Context, name string, shard uint32) error {
	return m.propose(ctx, command{CloseTopic: &topicOnShard{name, shard}})
}
