package gateway

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Default and maximum page sizes for list calls.
const (
	DefaultPageSize = 1_000
	MaxPageSize     = 10_000
)

// topicsServer implements the Topics service.
type topicsServer struct {
	gestav1.UnimplementedTopicsServer
	gateway *Gateway
}

func errUnknownTopic(name string) *errs.Error {
	return errs.New(errs.NotFound, "topic %s not found", name).With("topic", name)
}

// CreateTopic creates a topic with the requested layout. It returns an Exists error if the topic already exists.
func (t topicsServer) CreateTopic(ctx context.Context, q *gestav1.CreateTopicRequest) (*gestav1.CreateTopicResponse, error) {
	g, name := t.gateway, q.GetName()
	if err := g.checkTopicChange(name); err != nil {
		return nil, err
	}
	l := Layout{Shards: q.GetShards(), Partitions: int(q.GetPartitions()), Colocate: q.GetColocate(), Again: true}
	if err := g.checkLayout(l); err != nil {
		return nil, err
	}
	created, err := g.ensureTopic(ctx, name, l, false)
	switch {
	case err != nil:
		return nil, err
	case !created:
		return nil, errs.New(errs.Exists, "topic %s already exists", name).With("topic", name)
	}
	made, ok := g.topics.Topic([]byte(name))
	if !ok {
		return nil, errUnknownTopic(name) // deleted concurrently
	}
	return &gestav1.CreateTopicResponse{Topic: topicMessage(&made, 0)}, nil // a new topic has no events
}

func topicMessage(t *Topic, events uint64) *gestav1.Topic {
	m := &gestav1.Topic{Name: t.Name, Created: timestamppb.New(t.Created), Shard: t.Shard, Partitions: t.Shards(), Events: events}
	if t.Kafka != "" {
		m.Kafka = &t.Kafka
	}
	return m
}

// checkLayout rejects layouts that are invalid regardless of cluster state.
func (g *Gateway) checkLayout(l Layout) error {
	parts := 0
	for _, given := range []bool{len(l.Shards) > 0, l.Partitions != 0, l.Colocate != ""} {
		if given {
			parts++
		}
	}
	switch {
	case parts > 1:
		return errs.New(errs.Invalid, "shards, partitions and colocate are mutually exclusive").With("field", "partitions")
	case l.Partitions < 0 || l.Partitions > g.limits.Shards || len(l.Shards) > g.limits.Shards:
		return errs.New(errs.Invalid, "partitions must be between 1 and %d", g.limits.Shards).With("field", "partitions")
	case l.Colocate != "":
		return event.CheckTopic(l.Colocate)
	}
	return nil
}

// ensureTopic creates a topic if it does not exist. Among concurrent callers, exactly one creates it.
func (g *Gateway) ensureTopic(ctx context.Context, name string, l Layout, noCreate bool) (created bool, err error) {
	if err := g.names.lock(ctx, name); err != nil {
		return false, err
	}
	defer g.names.unlock(name)
	if _, ok := g.topics.Topic([]byte(name)); ok {
		return false, nil
	}
	if noCreate {
		_, ok, err := g.log.Topic(ctx, []byte(name))
		if ok || err != nil {
			return false, err
		}
		return false, errs.New(errs.NotFound, "topic %s not found; create it with: gesta topics create %s", name, name).With("topic", name)
	}
	created, err = g.topics.EnsureTopic(ctx, name, l)
	if created && g.listener.TopicCreated != nil {
		g.listener.TopicCreated(name)
	}
	return created, err
}

// checkTopicChange performs the checks common to creating and deleting a topic.
func (g *Gateway) checkTopicChange(name string) error {
	if err := g.admitAppend(); err != nil {
		return err
	}
	return event.CheckTopic(name)
}

// GetTopic returns one topic.
func (t topicsServer) GetTopic(ctx context.Context, q *gestav1.GetTopicRequest) (*gestav1.GetTopicResponse, error) {
	if err := event.CheckTopic(q.GetName()); err != nil {
		return nil, err
	}
	found, err := t.gateway.lookupTopic(ctx, []byte(q.GetName()))
	if err != nil {
		return nil, err
	}
	events, err := t.gateway.log.TopicEvents(&found)
	m := topicMessage(&found, events)
	m.Keep = t.gateway.keep(ctx, &found, true)
	return &gestav1.GetTopicResponse{Topic: m}, err
}

// ListTopics lists, in name order, the topics on which the caller has any permission.
func (t topicsServer) ListTopics(ctx context.Context, q *gestav1.ListTopicsRequest) (*gestav1.ListTopicsResponse, error) {
	found, more := t.gateway.topics.Topics(q.GetPrefix(), q.GetAfter(), int(q.GetLimit()))
	list := &gestav1.ListTopicsResponse{More: more}
	caller := admin.CallerOf(ctx)
	for _, one := range found {
		if !t.gateway.auth.Sees(caller, authz.Describe, []byte(one.Name)) {
			continue
		}
		events, err := t.gateway.log.TopicEvents(&one)
		if err != nil {
			return nil, err
		}
		m := topicMessage(&one, events)
		m.Keep = t.gateway.keep(ctx, &one, false)
		list.Topics = append(list.Topics, m)
	}
	return list, nil
}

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
	topic, err := t.gateway.lookupTopic(ctx, []byte(q.GetTopic()))
	if err != nil {
		return nil, err
	}
	found, more, err := t.gateway.log.Streams(&topic, []byte(q.GetPrefix()), []byte(q.GetAfter()), q.GetHasAfter(), int(q.GetLimit()))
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
	return &gestav1.DeleteTopicResponse{}, t.gateway.deleteTopic(ctx, q.GetName())
}

func (g *Gateway) deleteTopic(ctx context.Context, name string) error {
	if err := g.checkTopicChange(name); err != nil {
		return err
	}
	if err := g.names.lock(ctx, name); err != nil {
		return err
	}
	defer g.names.unlock(name)
	t, err := g.log.Existing(ctx, []byte(name))
	if err != nil {
		return err
	}
	if err := g.awaitAppends(ctx, &t); err != nil {
		return err
	}
	if err := g.checkEmpty(&t); err != nil {
		return err
	}
	err = g.topics.DeleteTopic(ctx, name)
	if err == nil && g.listener.TopicDeleted != nil {
		g.listener.TopicDeleted(name)
	}
	return err
}

// awaitAppends waits for every append that may have seen the topic before its name was locked. Because an append can
// end with an unknown outcome, it then also waits until all earlier proposals are applied.
func (g *Gateway) awaitAppends(ctx context.Context, t *Topic) error {
	before := g.startEpoch()
	if err := before.wait(ctx); err != nil {
		return errs.New(errs.Unavailable, "cannot delete topic %s: appends are still in flight: %w", t.Name, err)
	}
	g.dropEpoch(before)
	return g.log.Settle(ctx, t)
}

func (g *Gateway) startEpoch() (before *appendEpoch) {
	g.orderMu.Lock()
	defer g.orderMu.Unlock()
	before = g.epoch
	g.epoch = newAppendEpoch(before)
	return before
}

// dropEpoch unlinks a completed epoch. If a later deletion has started another epoch, that deletion unlinks it instead.
func (g *Gateway) dropEpoch(completed *appendEpoch) {
	g.orderMu.Lock()
	defer g.orderMu.Unlock()
	if g.epoch.prev == completed {
		g.epoch.prev = nil
	}
}

// checkEmpty returns a Conflict error if the topic has events on any shard.
func (g *Gateway) checkEmpty(t *Topic) error {
	events, err := g.log.TopicEvents(t)
	if err != nil || events == 0 {
		return err
	}
	return errs.New(errs.Conflict, "topic %s is not empty; to delete its events too, use --with-events (Go: DeleteTopicWithEvents)", t.Name).With("topic", t.Name).With("events", fmt.Sprint(events))
}
