package meta

import (
	"context"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// A topic that is deleted with its events ends in three steps. It is taken out of the topics, so that nobody writes to it any more; then the leader of each of
// its shards removes its events, and says so; then the name is free for who creates the topic again. Its name is remembered: a program that still runs would
// otherwise have it back at once.

// mostDropped bounds the names that are remembered of topics of which nothing is left. Beyond it, the first in their order are forgotten.
const mostDropped = 10_000

// topicOnShard is the part of a topic on one of its shards.
type topicOnShard struct {
	Topic string `json:"topic"`
	Shard uint32 `json:"shard"`
}

// dropTopic takes out a topic that may have events.
func (s *state) dropTopic(name string) error {
	t, ok := s.Topics[name]
	if !ok {
		return errs.New(errs.NotFound, "topic %s not found", name).With("topic", name)
	}
	if source := s.writerOf(name); source != "" {
		return errs.New(errs.Conflict, "source %s writes to topic %s; delete the source first (gesta delete source %[1]s)", source, name).With("topic", name)
	}
	s.Topics, s.Dropped, s.Placed = maps.Clone(s.Topics), maps.Clone(s.Dropped), s.Index
	if s.Dropped == nil {
		s.Dropped = map[string][]uint32{}
	}
	delete(s.Topics, name)
	s.Dropped[name] = slices.Clone(t.shards())
	if r := (ref{resource.KindTopic, name}); s.Resources[r].ID != "" {
		return s.withdraw(&withdrawal{Of: r})
	}
	return nil
}

// closeTopic notes that a shard has removed a topic's events.
func (s *state) closeTopic(c *topicOnShard) {
	left, ok := s.Dropped[c.Topic]
	if !ok {
		return
	}
	s.Dropped = maps.Clone(s.Dropped)
	s.Dropped[c.Topic] = slices.DeleteFunc(slices.Clone(left), func(shard uint32) bool { return shard == c.Shard })
	if len(s.Dropped) <= mostDropped {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(s.Dropped)) {
		if len(s.Dropped[name]) == 0 {
			delete(s.Dropped, name)
			return
		}
	}
}

// takeAgain frees the name of a topic of which nothing is left.
func (s *state) takeAgain(name string) error {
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

// DropTopic takes out a topic whose events are to go as well.
func (m *Meta) DropTopic(ctx context.Context, name string) error {
	return m.propose(ctx, command{DropTopic: &name})
}

// TopicClosed notes that a shard has removed all events of a topic that was dropped.
func (m *Meta) TopicClosed(ctx context.Context, name string, shard uint32) error {
	return m.propose(ctx, command{CloseTopic: &topicOnShard{name, shard}})
}

// Dropped are the topics that were deleted with their events, and the shards that still have some.
func (m *Meta) Dropped() map[string][]uint32 { return m.state.Load().Dropped }

// UsersOf names the resources that name a topic, beside its own: each by its kind and its name.
func (m *Meta) UsersOf(topic string) (users []string) {
	s := m.state.Load()
	for _, at := range slices.SortedFunc(maps.Keys(s.Resources), compareRefs) {
		r, uses := s.Resources[at], false
		switch r.Kind {
		case resource.KindSubscription:
			body, err := r.Subscription()
			uses = err == nil && slices.Contains(body.Patterns(), topic)
		case resource.KindSource:
			body, err := r.Source()
			uses = err == nil && (slices.Contains(body.Topics(), topic) || body.Events != nil && body.Events.Reads(topic))
		}
		if uses {
			users = append(users, r.Kind+" "+r.Name)
		}
	}
	return users
}
