package client

import (
	"context"
	"encoding/json"
	"iter"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// Topic is a named set of streams.
type Topic struct {
	Name    string    `json:"name"`
	Created time.Time `json:"created"`
	Shard   uint32    `json:"shard"`
	// Partitions lists the topic's shards, and Shard is the first of them. A key's stream is on Partitions[XXH64(key,
	// seed 0) % len(Partitions)].
	Partitions []uint32 `json:"partitions"`
	Events     uint64   `json:"events"` // currently stored
	// Kafka is the Kafka topic behind a Kafka-backed topic, and empty for other topics. [Client.Sources] reports its
	// ingestion progress.
	Kafka string `json:"kafka,omitempty"`
	// Keep is the retention policy, or nil if events are retained forever.
	Keep *TopicRetention `json:"keep,omitempty"`
}

// TopicRetention is a topic's retention policy and its status.
type TopicRetention struct {
	// Rule is the policy as it was applied.
	Rule json.RawMessage `json:"rule"`
	// From is when the policy takes effect.
	From time.Time `json:"from"`
	// Paused is set from a recovery or restore until [Client.ResumeRetention] is called. Nothing is deleted meanwhile.
	Paused bool `json:"paused,omitempty"`
	// Shards has the status on each shard whose leader responds. [Client.Topics] does not set it.
	Shards []ShardRetention `json:"shards,omitempty"`
}

// ShardRetention is the retention status of a shard.
type ShardRetention struct {
	Shard uint32 `json:"shard"`
	// Trimmed is the time of the last deletion, or zero if unknown. Oldest is the recorded time of the shard's oldest
	// event.
	Trimmed time.Time `json:"trimmed,omitzero"`
	Oldest  time.Time `json:"oldest,omitzero"`
	// Bytes is the size of the shard's log, and Due is the number of bytes that will be deleted next.
	Bytes uint64 `json:"bytes"`
	Due   uint64 `json:"due_bytes"`
	// Waits explains why deletion is blocked for the topic. It is empty if deletion can proceed.
	Waits string `json:"waits,omitempty"`
	// ClockJumped is the time of a clock jump, or zero if the clock is trusted. Until ClockTrusted, age-based deletion
	// is delayed by the size of the jump.
	ClockJumped  time.Time `json:"clock_jumped,omitzero"`
	ClockTrusted time.Time `json:"clock_trusted,omitzero"`
	// Holders lists the retention holds that block the deletion of expired events.
	Holders []RetentionHold `json:"holders,omitempty"`
}

// RetentionHold is a topic, subscription or source that blocks the deletion of expired events on a shard.
type RetentionHold struct {
	// Kind is topic (for a topic without a retention policy), subscription or source.
	Kind string `json:"kind"`
	Name string `json:"name"`
	// Bytes is the size of the held events. It is 0 for superseded events, whose size is known only at compaction.
	Bytes uint64 `json:"bytes"`
	// Since is the recorded time of the first held event. Until is when the hold expires and the events are deleted
	// unread; it is zero for a topic.
	Since time.Time `json:"since"`
	Until time.Time `json:"until,omitzero"`
}

// TopicOption sets the placement of a new topic, which cannot be changed later. The default is shard 1.
type TopicOption func(*gestav1.CreateTopicRequest)

// OnShards places a topic on the given shards, in this order. Keys are hashed across them.
func OnShards(shards ...uint32) TopicOption {
	return func(r *gestav1.CreateTopicRequest) { r.Shards = shards }
}

// Partitioned places a topic on the n shards that have the fewest topics.
func Partitioned(n uint32) TopicOption {
	return func(r *gestav1.CreateTopicRequest) { r.Partitions = n }
}

// ColocatedWith places a topic on the same shards as another. Streams with the same key then share a shard, so one
// commit can span them.
func ColocatedWith(topic string) TopicOption {
	return func(r *gestav1.CreateTopicRequest) { r.Colocate = topic }
}

// Stream describes a stream of a topic and its newest event.
type Stream struct {
	Key          string    `json:"key"`
	Revision     uint64    `json:"revision"`
	Offset       uint64    `json:"offset"`
	RecordedTime time.Time `json:"recorded_time"`
}

// Head describes the newest event of a stream. For a stream without events, only Position is set.
type Head struct {
	Revision     uint64    `json:"revision"`
	Offset       uint64    `json:"offset"`
	RecordedTime time.Time `json:"recorded_time"`
	// Position is a position in the shard at which this was the head.
	Position string `json:"position"`
}

// Head returns the newest revision of a stream. It is linearizable, so it reflects every append acknowledged before the
// call.
func (c *Client) Head(ctx context.Context, topic, key string) (Head, error) {
	req := &gestav1.HeadRequest{Stream: &gestav1.StreamRef{Topic: topic, Key: key}}
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.HeadResponse, error) {
		return gestav1.NewLogClient(conn).Head(ctx, req)
	})
	if err != nil {
		return Head{}, err
	}
	return Head{m.GetRevision(), m.GetOffset(), timeOf(m.GetRecordedTime()), m.GetPosition()}, nil
}

// CreateTopic creates a topic. Errors: CodeInvalid for an invalid name or placement, CodeNotFound for a missing shard,
// CodeExists, CodeUnknownOutcome.
func (c *Client) CreateTopic(ctx context.Context, name string, where ...TopicOption) (Topic, error) {
	req := &gestav1.CreateTopicRequest{Name: name}
	for _, set := range where {
		set(req)
	}
	m, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.CreateTopicResponse, error) {
		return gestav1.NewTopicsClient(conn).CreateTopic(ctx, req)
	})
	if err != nil {
		return Topic{}, err
	}
	return topicOf(m.GetTopic()), nil
}

// Topic describes a topic. Errors: CodeNotFound.
func (c *Client) Topic(ctx context.Context, name string) (Topic, error) {
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.GetTopicResponse, error) {
		return gestav1.NewTopicsClient(conn).GetTopic(ctx, &gestav1.GetTopicRequest{Name: name})
	})
	if err != nil {
		return Topic{}, err
	}
	return topicOf(m.GetTopic()), nil
}

// DeleteTopic deletes a topic that has no events. Errors: CodeNotFound, CodeConflict when it has events,
// CodeUnknownOutcome.
func (c *Client) DeleteTopic(ctx context.Context, name string) error {
	_, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.DeleteTopicResponse, error) {
		return gestav1.NewTopicsClient(conn).DeleteTopic(ctx, &gestav1.DeleteTopicRequest{Name: name})
	})
	return err
}

// ResumeRetention resumes a topic's retention policy after a recovery or restore has paused it. An empty name selects
// all topics. It returns the topics that were paused. Errors: CodeNotFound.
func (c *Client) ResumeRetention(ctx context.Context, name string) (resumed []string, err error) {
	r, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.ResumeRetentionResponse, error) {
		return gestav1.NewTopicsClient(conn).ResumeRetention(ctx, &gestav1.ResumeRetentionRequest{Name: name})
	})
	return r.GetTopics(), err
}

// RecordImport records that topics are receiving events that happened elsewhere, so that reads of their past warn. Call
// it before the first write, again before the response's ValidFor has passed, and with Finished after the last write.
// Errors: CodeUnsupported from a server before 0.6.
func (c *Client) RecordImport(ctx context.Context, q *gestav1.RecordImportRequest) (*gestav1.RecordImportResponse, error) {
	return unary(ctx, c, idempotentCall, func(ctx context.Context, conn Conn) (*gestav1.RecordImportResponse, error) {
		return gestav1.NewTopicsClient(conn).RecordImport(ctx, q)
	})
}

// Topics yields the topics whose names begin with prefix, sorted by name. It stops after yielding an error.
func (c *Client) Topics(ctx context.Context, prefix string) iter.Seq2[Topic, error] {
	return func(yield func(Topic, error) bool) {
		req := &gestav1.ListTopicsRequest{Prefix: prefix}
		for more := true; more; {
			m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.ListTopicsResponse, error) {
				return gestav1.NewTopicsClient(conn).ListTopics(ctx, req)
			})
			if err != nil {
				yield(Topic{}, err)
				return
			}
			for _, t := range m.GetTopics() {
				if !yield(topicOf(t), nil) {
					return
				}
				req.After = t.GetName()
			}
			more = m.GetMore() && len(m.GetTopics()) > 0
		}
	}
}

// Streams yields the streams of a topic whose keys begin with prefix, in byte order of their keys. It stops after
// yielding an error.
func (c *Client) Streams(ctx context.Context, topic, prefix string) iter.Seq2[Stream, error] {
	return func(yield func(Stream, error) bool) {
		req := &gestav1.ListStreamsRequest{Topic: topic, Prefix: prefix}
		for more := true; more; {
			m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.ListStreamsResponse, error) {
				return gestav1.NewTopicsClient(conn).ListStreams(ctx, req)
			})
			if err != nil {
				yield(Stream{}, err)
				return
			}
			for _, s := range m.GetStreams() {
				if !yield(Stream{s.GetKey(), s.GetRevision(), s.GetOffset(), timeOf(s.GetRecordedTime())}, nil) {
					return
				}
				req.After, req.HasAfter = s.GetKey(), true
			}
			more = m.GetMore() && len(m.GetStreams()) > 0
		}
	}
}

// CountsOptions sets the range and resolution of [Client.Counts]. The range refers to recorded times, written as
// time:RFC3339, time:YYYY-MM-DD (UTC), -2h, start (the topic's creation) or end (now). The prefix "time:" is optional.
type CountsOptions struct {
	// From is the start of the range. The default is 24 hours before To.
	From string
	// To is the end of the range. The default is the end of the current hour.
	To string
	// Buckets is the number of buckets, at most 10,000. The default is 24.
	Buckets uint32
}

// Counts is a histogram of events, with buckets of equal width from From (inclusive) to To (exclusive).
type Counts struct {
	From   time.Time     `json:"from"`
	To     time.Time     `json:"to"` // rounded up so that all buckets have the same width
	Width  time.Duration `json:"width"`
	Counts []uint64      `json:"counts"`
}

// Counts returns a histogram of a topic's events by recorded time. It includes every append acknowledged before the
// call. Errors: CodeInvalid for an invalid time, CodeTooLarge for too many buckets, CodeNotFound.
func (c *Client) Counts(ctx context.Context, topic string, o CountsOptions) (Counts, error) {
	req := &gestav1.CountsRequest{Topic: topic, From: o.From, To: o.To, Buckets: o.Buckets}
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.CountsResponse, error) {
		return gestav1.NewTopicsClient(conn).Counts(ctx, req)
	})
	if err != nil {
		return Counts{}, err
	}
	return Counts{timeOf(m.GetFrom()), timeOf(m.GetTo()), m.GetWidth().AsDuration(), m.GetCounts()}, nil
}

func topicOf(t *gestav1.Topic) Topic {
	return Topic{t.GetName(), timeOf(t.GetCreated()), t.GetShard(), t.GetPartitions(), t.GetEvents(), t.GetKafka(), topicRetentionOf(t.GetKeep())}
}

func topicRetentionOf(k *gestav1.TopicKeep) *TopicRetention {
	if k == nil {
		return nil
	}
	keep := &TopicRetention{Rule: k.GetRuleJson(), From: timeOf(k.GetFrom()), Paused: k.GetPaused()}
	for _, s := range k.GetShards() {
		one := ShardRetention{
			Shard: s.GetShard(), Trimmed: timeOf(s.GetTrimmed()), Oldest: timeOf(s.GetOldest()), Bytes: s.GetBytes(), Due: s.GetDueBytes(),
			Waits: s.GetWaits(), ClockJumped: timeOf(s.GetClockJumped()), ClockTrusted: timeOf(s.GetClockTrusted()),
		}
		for _, h := range s.GetHolders() {
			one.Holders = append(one.Holders, RetentionHold{h.GetKind(), h.GetName(), h.GetBytes(), timeOf(h.GetSince()), timeOf(h.GetUntil())})
		}
		keep.Shards = append(keep.Shards, one)
	}
	return keep
}

// timeOf converts t, and returns the zero time for nil.
func timeOf(t *timestamppb.Timestamp) time.Time {
	if t == nil {
		return time.Time{}
	}
	return t.AsTime()
}
