package node

import (
	"slices"

	"github.com/gesta-db/gesta/internal/router"
)

// entityShards implements entity.Shards. A kind without a topic counts as stored on the first shard, as in the router.
type entityShards struct {
	engine *engine
	self   uint64
	name   string
}

func (s entityShards) Self() uint64 { return s.self }

func (s entityShards) NodeName() string { return s.name }

func (s entityShards) Leader(kind, key string) uint64 {
	return s.engine.host.Leader(s.engine.router.ShardOf([]byte(kind), []byte(key)))
}

func (s entityShards) HasReplica(node uint64, kind string) bool {
	topic, exists := topicStore{s.engine.host.Meta()}.Topic([]byte(kind))
	if !exists {
		topic.Shard = router.FirstShard
	}
	return slices.ContainsFunc(topic.Shards(), func(shard uint32) bool {
		return slices.Contains(s.engine.host.OtherReplicas(shard), node)
	})
}
