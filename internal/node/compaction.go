package node

import (
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/resource"
)

// compactionOf returns the compaction settings of an entity kind's topic.
func (n *Node) compactionOf(kind string) (kept entity.Compaction) {
	r, declared := n.engine.host.Meta().Resource(resource.KindTopic, kind)
	if !declared {
		return kept
	}
	if t, err := r.Topic(); err == nil && t.Keep != nil {
		kept.Newest = t.Keep.Newest
		kept.State, kept.Version = t.Keep.StateType()
	}
	return kept
}
