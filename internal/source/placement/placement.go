// Package placement implements source.Topics on the cluster's metadata. It is separate from package source so that
// connectors do not depend on the engine.
package placement

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/api/partition"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
)

// Topics provides topic placement to sources.
type Topics struct{ Meta *meta.Meta }

// Shards returns the shards that store a topic, or nil if the topic does not exist.
func (t Topics) Shards(topic string) []uint32 { return t.Meta.ShardsOf(topic) }

// Has reports whether a stream is stored on the given shard.
func (t Topics) Has(topic, key string, shard uint32) bool {
	shards := t.Shards(topic)
	return len(shards) > 0 && shards[partition.Of([]byte(key), len(shards))] == shard
}

// Ensure creates a topic on a shard if it does not exist. It returns an error if a source on that shard cannot write to
// the topic.
func (t Topics) Ensure(ctx context.Context, topic string, shard uint32, whole bool) error {
	if _, err := t.Meta.EnsureTopic(ctx, topic, meta.Layout{Shards: []uint32{shard}}); err != nil {
		return err
	}
	if t.Meta.Reserved([]byte(topic)) {
		return errs.New(errs.Conflict, "topic %s accepts appends only from its entity handler; choose another topic for the source", topic).With("topic", topic)
	}
	if shards := t.Shards(topic); !slices.Contains(shards, shard) || whole && len(shards) > 1 {
		return errs.New(errs.Conflict, "topic %s is on different shards than the source, which writes to shard %d; make the source write to a new topic, and fill %s from that one as a derived topic", topic, shard, topic).
			With("topic", topic)
	}
	return nil
}
