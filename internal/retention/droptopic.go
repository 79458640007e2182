package retention

import (
	"context"
	"slices"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
)

// newDropTopicsJob returns the job that removes the events of deleted topics.
func newDropTopicsJob(w *Worker) func(context.Context) error {
	return func(ctx context.Context) error {
		if w.DroppedTopics == nil || len(w.droppedTopics()) == 0 {
			return nil
		}
		if err := w.refresh(ctx); err != nil { // After downtime, this node may not know that a topic was recreated.
			return err
		}
		for _, topic := range w.droppedTopics() {
			if err := w.recordUnread(ctx, topic); err != nil {
				return err
			}
			if err := w.Shard.CloseTopic(ctx, []byte(topic), maxSelected); err != nil {
				return err
			}
			if err := w.dropActions(ctx, topic); err != nil {
				return err
			}
			if err := w.dropClaims(ctx, topic); err != nil {
				return err
			}
			if err := w.TopicClosed(ctx, topic, w.Number); err != nil {
				return err
			}
			w.advance()
		}
		return nil
	}
}

// droppedTopics returns the deleted topics that still have events in this shard.
func (w *Worker) droppedTopics() (topics []string) {
	for topic, shards := range w.DroppedTopics() {
		if slices.Contains(shards, w.Number) {
			topics = append(topics, topic)
		}
	}
	slices.Sort(topics)
	return topics
}

// dropPollInterval is how often DeleteTopic checks whether all shards have removed the topic's events.
const dropPollInterval = 50 * time.Millisecond

// DeleteTopic deletes a topic and all its events.
func (s *Erasures) DeleteTopic(ctx context.Context, q *gestav1.ErasuresDeleteTopicRequest) (*gestav1.ErasuresDeleteTopicResponse, error) {
	name := q.GetTopic()
	info, err := s.topic(ctx, name)
	if err != nil {
		return nil, err
	}
	if err := info.Audit.CheckChange([]byte(name), event.CallerOf(ctx)); err != nil {
		return nil, err
	}
	events, err := s.o.TopicEvents(ctx, name)
	a := &gestav1.ErasuresDeleteTopicResponse{Events: events, UsedBy: s.o.UsersOf(name)}
	if err != nil {
		return a, err
	}
	n, incomplete := s.r.o.countDiscarded(ctx, action.Entity{Kind: name})
	if n > 0 {
		a.UndeliveredActions = &n
	}
	if incomplete {
		a.UndeliveredActionsIncomplete = &incomplete
	}
	if q.GetDryRun() {
		return a, nil
	}
	s.storeCheckpoints(ctx, name)
	if err := s.o.DropTopic(ctx, name); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, removalTimeout)
	defer cancel()
	for {
		for _, w := range s.r.workers.all() {
			w.wake()
		}
		if a.Done = len(s.r.o.DroppedTopics()[name]) == 0; a.Done {
			return a, nil
		}
		if retry.Sleep(ctx, dropPollInterval) != nil {
			return a, nil
		}
	}
}
