package gateway

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/router"
)

// Default and maximum page sizes for list calls.
const (
	DefaultPageSize = 1_000
	MaxPageSize     = 10_000
)

// topicsServer implements the Topics service.
type topicsServer struct {
	gestav1.UnimplementedTopicsServer
	topics    *topicManager
	log       *router.Router
	auth      Authorizer
	limits    *limits.Limits
	clock     clock.Clock
	nodes     Nodes                                                            // may be nil
	retention func(ctx context.Context, t *Topic, all bool) *gestav1.TopicKeep // see Options.Retention
}

// errUnknownTopic returns the NotFound error for a topic.
func errUnknownTopic(name string) *errs.Error {
	return errs.New(errs.NotFound, "topic %s not found", name).With("topic", name)
}

// CreateTopic creates a topic with the requested layout. It returns an Exists error if the topic already exists.
func (t topicsServer) CreateTopic(ctx context.Context, q *gestav1.CreateTopicRequest) (*gestav1.CreateTopicResponse, error) {
	name := q.GetName()
	if err := t.topics.checkTopicChange(name); err != nil {
		return nil, err
	}
	l := Layout{Shards: q.GetShards(), Partitions: int(q.GetPartitions()), Colocate: q.GetColocate(), AllowRecreate: true}
	if err := t.checkLayout(l); err != nil {
		return nil, err
	}
	created, err := t.topics.ensureTopic(ctx, name, l, false)
	switch {
	case err != nil:
		return nil, err
	case !created && (len(l.Shards) > 0 || l.Partitions > 0 || l.Colocate != ""):
		return nil, errs.New(errs.Exists, "topic %s already exists, and its layout cannot change; if it is empty, for example because a handler created it, delete it first (gesta topics delete %[1]s)", name).With("topic", name)
	case !created:
		return nil, errs.New(errs.Exists, "topic %s already exists", name).With("topic", name)
	}
	made, ok := t.topics.catalog.Topic([]byte(name))
	if !ok {
		return nil, errUnknownTopic(name) // deleted concurrently
	}
	return &gestav1.CreateTopicResponse{Topic: topicMessage(&made, 0)}, nil // a new topic has no events
}

// topicMessage converts a topic and its event count to the API message.
func topicMessage(t *Topic, events uint64) *gestav1.Topic {
	m := &gestav1.Topic{Name: t.Name, Created: timestamppb.New(t.Created), Shard: t.Shard, Partitions: t.Shards(), Events: events}
	if t.Kafka != "" {
		m.Kafka = &t.Kafka
	}
	return m
}

// checkLayout rejects layouts that are invalid regardless of cluster state.
func (t topicsServer) checkLayout(l Layout) error {
	parts := 0
	for _, given := range []bool{len(l.Shards) > 0, l.Partitions != 0, l.Colocate != ""} {
		if given {
			parts++
		}
	}
	switch {
	case parts > 1:
		return errs.New(errs.Invalid, "shards, partitions and colocate are mutually exclusive").With("field", "partitions")
	case l.Partitions < 0 || l.Partitions > t.limits.Shards || len(l.Shards) > t.limits.Shards:
		return errs.New(errs.Invalid, "partitions must be between 1 and %d", t.limits.Shards).With("field", "partitions")
	case l.Colocate != "":
		return event.CheckTopic(l.Colocate)
	}
	return nil
}

// GetTopic returns one topic.
func (t topicsServer) GetTopic(ctx context.Context, q *gestav1.GetTopicRequest) (*gestav1.GetTopicResponse, error) {
	if err := event.CheckTopic(q.GetName()); err != nil {
		return nil, err
	}
	found, err := t.topics.lookupTopic(ctx, []byte(q.GetName()))
	if err != nil {
		return nil, err
	}
	events, err := t.log.TopicEvents(&found)
	m := topicMessage(&found, events)
	m.Keep = t.retention(ctx, &found, true)
	return &gestav1.GetTopicResponse{Topic: m}, err
}

// ResumeRetention resumes the retention policies that a recovery or restore has paused.
func (t topicsServer) ResumeRetention(ctx context.Context, q *gestav1.ResumeRetentionRequest) (*gestav1.ResumeRetentionResponse, error) {
	if name := q.GetName(); name != "" {
		if err := event.CheckTopic(name); err != nil {
			return nil, err
		}
		if _, err := t.topics.lookupTopic(ctx, []byte(name)); err != nil {
			return nil, err
		}
	}
	resumed, err := t.topics.catalog.ResumeRetention(ctx, q.GetName())
	return &gestav1.ResumeRetentionResponse{Topics: resumed}, err
}

// ListTopics lists, in name order, the topics on which the caller has any permission.
func (t topicsServer) ListTopics(ctx context.Context, q *gestav1.ListTopicsRequest) (*gestav1.ListTopicsResponse, error) {
	found, more := t.topics.catalog.Topics(q.GetPrefix(), q.GetAfter(), int(q.GetLimit()))
	list := &gestav1.ListTopicsResponse{More: more}
	caller := admin.CallerOf(ctx)
	for _, one := range found {
		if !t.auth.IsAllowed(caller, authz.Describe, []byte(one.Name)) {
			continue
		}
		events, err := t.log.TopicEvents(&one)
		if err != nil {
			return nil, err
		}
		m := topicMessage(&one, events)
		m.Keep = t.retention(ctx, &one, false)
		list.Topics = append(list.Topics, m)
	}
	if q.GetActivity() {
		t.addActivity(ctx, list.Topics)
	}
	return list, nil
}

// pageSize validates the limit of a list request. Zero selects DefaultPageSize.
func pageSize(limit uint32) (int, error) {
	switch {
	case limit == 0:
		return DefaultPageSize, nil
	case limit > MaxPageSize:
		return 0, errs.New(errs.TooLarge, "limit %d exceeds the maximum page size of %d", limit, MaxPageSize).With("field", "limit")
	}
	return int(limit), nil
}

// ListStreams lists a topic's streams in bytewise key order.
func (t topicsServer) ListStreams(ctx context.Context, q *gestav1.ListStreamsRequest) (*gestav1.ListStreamsResponse, error) {
	if err := event.CheckTopic(q.GetTopic()); err != nil {
		return nil, err
	}
	topic, err := t.topics.lookupTopic(ctx, []byte(q.GetTopic()))
	if err != nil {
		return nil, err
	}
	found, more, err := t.log.Streams(&topic, []byte(q.GetPrefix()), []byte(q.GetAfter()), q.GetHasAfter(), int(q.GetLimit()))
	if err != nil {
		return nil, err
	}
	list := &gestav1.ListStreamsResponse{More: more}
	for _, s := range found {
		one := &gestav1.Stream{Key: string(s.Key), Revision: s.Revision, Offset: s.Offset}
		if s.Time != 0 {
			one.RecordedTime = timestamppb.New(time.Unix(0, s.Time))
		}
		list.Streams = append(list.Streams, one)
	}
	return list, nil
}

// DeleteTopic deletes an empty topic, and returns a Conflict error if it has events. Concurrent appends on this node
// wait and then recreate the topic. Appends through other nodes are not visible here; Topics.DeleteTopic resolves that
// race.
func (t topicsServer) DeleteTopic(ctx context.Context, q *gestav1.DeleteTopicRequest) (*gestav1.DeleteTopicResponse, error) {
	return &gestav1.DeleteTopicResponse{}, t.topics.deleteTopic(ctx, q.GetName())
}
