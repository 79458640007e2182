package node

import (
	"context"
	"maps"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/derived"
)

// withDerived adds the source that every node has: topics made of other topics.
func (n *Node) withDerived(all map[string]source.Factory) map[string]source.Factory {
	all = maps.Clone(all)
	if all == nil {
		all = map[string]source.Factory{}
	}
	all["events"] = derived.New(originLog{n.engine.router, sourceTopics{n.engine.host.Meta()}})
	return all
}

// originLog is the log as topics are derived from it.
type originLog struct {
	router *router.Router
	topics sourceTopics
}

// Shards lists the shards of a topic, or all for an empty name.
func (l originLog) Shards(topic string) []uint32 {
	if topic == "" {
		return l.router.Shards()
	}
	return l.topics.Shards(topic)
}

// Read reads a shard, wherever it is.
func (l originLog) Read(ctx context.Context, shard uint32, spec event.ReadSpec) (event.Reader, error) {
	s, err := l.router.Shard(shard)
	if err != nil {
		return nil, err
	}
	return s.Read(ctx, spec)
}
