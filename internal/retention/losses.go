package retention

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/router"
)

// ResourceLookup returns a resource, and reports whether it exists.
type ResourceLookup func(kind, name string) (resource.Resource, bool)

// Losses reports which events the topics have lost to their retention policies, as opposed to deletions and erasures.
// It works on any node.
type Losses struct {
	Router    *router.Router
	Resources ResourceLookup
	// Removed returns the result of shard.Shard.RemovedTopics, including every removal that precedes the call. The term
	// is 0 if it is unknown.
	Removed func(ctx context.Context, shard uint32) (topics []event.TopicRemoval, term uint64, err error)
}

// ByPolicy reports whether a topic has lost events to retention or compaction since it was created.
func (l Losses) ByPolicy(ctx context.Context, topic string) (bool, error) {
	t, exists, err := l.Router.Topic(ctx, []byte(topic))
	if err != nil || !exists {
		return false, err
	}
	for _, shard := range t.Shards() {
		losses, err := l.InShard(ctx, shard)
		if err != nil {
			return false, err
		}
		upTo, err := losses.ByPolicy(ctx, losses.Topic(topic))
		if err != nil || upTo > 0 {
			return upTo > 0, err
		}
	}
	return false, nil
}

// InShard returns the removals of a shard.
func (l Losses) InShard(ctx context.Context, shard uint32) (*ShardLosses, error) {
	log, err := l.Router.Shard(shard)
	if err != nil {
		return nil, err
	}
	topics, term, err := l.Removed(ctx, shard)
	if err != nil {
		return nil, err
	}
	return newShardLosses(ctx, log, l.Resources, topics, term)
}

// logReader reads one shard.
type logReader interface {
	Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error)
	Streams(topic, prefix, after []byte, hasAfter bool, limit int) (streams []event.StreamHead, more bool, err error)
}

// ShardLosses describes the removals of one shard at one time. It is not safe for concurrent use.
type ShardLosses struct {
	// Topics summarizes the removals of any cause, except those from system topics.
	Topics []event.TopicRemoval

	log       logReader
	resources ResourceLookup
	term      uint64            // of the newest removal
	record    coverage.Record   // of coverage.RemovalsKey
	byPolicy  map[string]uint64 // the results of ByPolicy
}

func newShardLosses(
	ctx context.Context, log logReader, resources ResourceLookup, topics []event.TopicRemoval, term uint64,
) (s *ShardLosses, err error) {
	s = &ShardLosses{log: log, resources: resources, term: term, byPolicy: map[string]uint64{}}
	isSystem := func(t event.TopicRemoval) bool { return event.IsSystem([]byte(t.Topic)) }
	s.Topics = slices.DeleteFunc(slices.Clone(topics), isSystem)
	if term > 0 {
		s.record, err = loadCoverage(ctx, log, coverage.RemovalsKey)
	}
	return s, err
}

// Topic returns a topic's element of s.Topics, or an empty summary.
func (s *ShardLosses) Topic(name string) event.TopicRemoval {
	for _, removed := range s.Topics {
		if removed.Topic == name {
			return removed
		}
	}
	return event.TopicRemoval{Topic: name}
}

// ByPolicy returns the highest offset that a topic has lost to retention or compaction since it was created, or 0.
func (s *ShardLosses) ByPolicy(ctx context.Context, removed event.TopicRemoval) (uint64, error) {
	upTo, known := s.byPolicy[removed.Topic]
	if known || removed.Offset <= removed.DeletedUpTo {
		return upTo, nil
	}
	record, err := loadCoverage(ctx, s.log, coverage.TopicKey(removed.Topic))
	if err != nil {
		return 0, err
	}
	inferred, err := s.infer(removed)
	if err != nil {
		return 0, err
	}
	upTo = max(removed.ExpiredUpTo, inferred)
	for _, offset := range record.Removals {
		upTo = max(upTo, min(offset, removed.Offset)) // the removal may not have followed its record
	}
	if upTo <= removed.DeletedUpTo {
		upTo = 0
	}
	s.byPolicy[removed.Topic] = upTo
	return upTo, nil
}

// loadCoverage returns the newest coverage record with a key, or an empty one.
func loadCoverage(ctx context.Context, log logReader, key string) (record coverage.Record, _ error) {
	newest, err := logscan.Newest(ctx, log.Read, streamSpec(event.Tables, key))
	if err != nil || newest == nil {
		return record, err
	}
	e, err := newest.Decode()
	if err != nil {
		return record, err
	}
	return coverage.Parse(key, e.Data)
}
