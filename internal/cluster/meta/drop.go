package meta

import (
	"context"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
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
	t, ok := s.Topics[name]
	if !ok {
		return errs.New(errs.NotFound, "topic %s not found", name).With("topic", name)
	}
	if source := s.writerOf(name); source != "" {
		return errs.New(errs.Conflict, "source %s writes to topic %s; delete the source first (gesta delete source %[1]s)", source, name).With("topic", name)
	}
	s.Topics, s.Dropped, s.TopicsIndex = maps.Clone(s.Topics), maps.Clone(s.Dropped), s.Index
	if s.Dropped == nil {
		s.Dropped = map[string][]uint32{}
	}
	delete(s.Topics, name)
	s.Dropped[name] = slices.Clone(t.shards())
	if r := (ref{resource.KindTopic, name}); s.Resources[r].ID != "" {
		return s.deleteResource(&resourceDeletion{Ref: r})
	}
	return nil
}

// closeTopic records that a shard has removed a topic's events.
func (s *state) closeTopic(c *topicOnShard) {
	left, ok := s.Dropped[c.Topic]
	if !ok {
		return
	}
	s.Dropped = maps.Clone(s.Dropped)
	s.Dropped[c.Topic] = slices.DeleteFunc(slices.Clone(left), func(shard uint32) bool { return shard == c.Shard })
	if len(s.Dropped) <= maxDropped {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(s.Dropped)) {
		if len(s.Dropped[name]) == 0 {
			delete(s.Dropped, name)
			return
		}
	}
}

// reclaimName frees the name of a deleted topic once all its events are removed.
func (s *state) reclaimName(name string) error {
	left, dropped := s.Dropped[name]
	if !dropped {
		return nil
	}
	if len(left) > 0 {
		return errs.New(errs.Conflict, "topic %s is still being deleted from shard %d; retry shortly", name, left[0]).With("topic", name)
	}
	s.Dropped = maps.Clone(s.Dropped)
	delete(s.Dropped, name)
	return nil
}

// DropTopic deletes a topic and schedules the removal of its events.
func (m *Meta) DropTopic(ctx context.Context, name string) error {
	return m.propose(ctx, command{DropTopic: &name})
}

// TopicClosed records that a shard has removed all events of a dropped topic.
func (m *Meta) TopicClosed(ctx context.Context, name string, shard uint32) error {
	return m.propose(ctx, command{CloseTopic: &topicOnShard{name, shard}})
}
