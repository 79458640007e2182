package retention

import (
	"maps"
	"strings"
	"sync"

	"github.com/gesta-db/gesta/internal/base/ordered"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/resource"
)

// Policies looks up the topics' retention policies in the cluster's metadata, and caches them by shard.
type Policies struct {
	meta *meta.Meta

	mu        sync.Mutex
	byShard   map[uint32]map[string]Policy
	resources ordered.Map[resource.Resource] // from which byShard was built
}

// NewPolicies returns the policies that are stored in m.
func NewPolicies(m *meta.Meta) *Policies {
	return &Policies{meta: m, byShard: map[uint32]map[string]Policy{}}
}

// ForShard returns the retention rules for a shard, keyed by topic, and a channel that is closed when resources change.
func (p *Policies) ForShard(shard uint32) (map[string]Policy, <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	all, changed := p.meta.ResourceMap()
	p.update(all)
	return p.byShard[shard], changed
}

// update applies the changes of the resources to the cache. A topic's shards cannot change while it has a resource. p.mu
// must be held.
func (p *Policies) update(all ordered.Map[resource.Resource]) {
	copies := map[uint32]map[string]Policy{} // callers may still be reading the cached maps
	edit := func(shard uint32) map[string]Policy {
		if copies[shard] == nil {
			copies[shard] = make(map[string]Policy, len(p.byShard[shard]))
			maps.Copy(copies[shard], p.byShard[shard])
			p.byShard[shard] = copies[shard]
		}
		return copies[shard]
	}
	ordered.Diff(p.resources, all, func(_ string, r *resource.Resource, sign int) {
		switch shards := p.meta.ShardsOf(r.Name); {
		case r.Kind != resource.KindTopic:
		case sign < 0:
			for shard, policies := range p.byShard {
				if _, has := policies[r.Name]; has {
					delete(edit(shard), r.Name)
				}
			}
		default:
			if policy := PolicyOf(r, len(shards)); policy != nil {
				for _, shard := range shards {
					edit(shard)[r.Name] = *policy
				}
			}
		}
	})
	p.resources = all
}

// IsOrphaned reports whether a cursor belongs to a deleted resource. Such a cursor's name starts with the resource's
// ID, which is never reused.
func (p *Policies) IsOrphaned(cursor string) bool {
	id, _, of := strings.Cut(cursor, "/")
	return of && !p.meta.HasResourceID(id)
}

// Compaction returns the compaction settings of an entity kind's topic.
func (p *Policies) Compaction(kind string) (kept entity.Compaction) {
	r, declared := p.meta.Resource(resource.KindTopic, kind)
	if !declared {
		return kept
	}
	if t, err := r.Topic(); err == nil && t.Keep != nil {
		kept.NewestOnly = t.Keep.Newest
		kept.State, kept.Version = t.Keep.StateType()
	}
	return kept
}
