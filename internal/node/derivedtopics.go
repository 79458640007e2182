package node

import (
	"context"
	"maps"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/derived"
)

// withDerived returns a copy of all that includes the built-in connector for derived topics.
func (n *Node) withDerived(all map[string]source.Factory) map[string]source.Factory {
	all = maps.Clone(all)
	if all == nil {
		all = map[string]source.Factory{}
	}
	all["events"] = derived.New(derivedInput{n.engine.router, sourceTopics{n.engine.host.Meta()}})
	return all
}

// derivedInput is the view of the event log from which derived topics read.
type derivedInput struct {
	router *router.Router
	topics sourceTopics
}

// Shards returns the shards of a topic, or all shards if topic is empty.
func (d derivedInput) Shards(topic string) []uint32 {
	if topic == "" {
		return d.router.Shards()
	}
	return d.topics.Shards(topic)
}

// Read reads from a shard, which may be local or remote.
func (d derivedInput) Read(ctx context.Context, shard uint32, spec event.ReadSpec) (event.Reader, error) {
	s, err := d.router.Shard(shard)
	if err != nil {
		return nil, err
	}
	return s.Read(ctx, spec)
}
