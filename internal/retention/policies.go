package retention

import (
	"strings"
	"sync"

	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/resource"
)

// Policies looks up the topics' retention policies in the cluster's metadata, and caches them by shard.
type Policies struct {
	meta *meta.Meta

	mu               sync.Mutex
	resourcesChanged <-chan struct{}
	byShard          map[uint32]map[string]Policy
	ids              map[string]bool // IDs of all existing resources
}

// NewPolicies returns the policies that are stored in m.
func NewPolicies(m *meta.Meta) *Policies { return &Policies{meta: m} }

// ForShard returns the retention rules for a shard, keyed by topic, and a channel that is closed when resources change.
func (p *Policies) ForShard(shard uint32) (map[string]Policy, <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.refresh()
	return p.byShard[shard], p.resourcesChanged
}

// refresh rebuilds the cache if resources have changed. A topic's shards cannot change while it has a resource. p.mu
// must be held.
func (p *Policies) refresh() {
	if p.resourcesChanged != nil && !closed(p.resourcesChanged) {
		return
	}
	all, _, declared := p.meta.Resources("")
	p.resourcesChanged = declared
	p.byShard, p.ids = map[uint32]map[string]Policy{}, map[string]bool{}
	for i := range all {
		r := &all[i]
		p.ids[r.ID] = true
		if r.Kind != resource.KindTopic {
			continue
		}
		shards := p.meta.ShardsOf(r.Name)
		policy := PolicyOf(r, len(shards))
		for _, shard := range shards {
			if policy == nil {
				continue
			}
			if p.byShard[shard] == nil {
				p.byShard[shard] = map[string]Policy{}
			}
			p.byShard[shard][r.Name] = *policy
		}
	}
}

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// IsOrphaned reports whether a cursor belongs to a deleted resource. Such a cursor's name starts with the resource's
// ID, which is never reused.
func (p *Policies) IsOrphaned(cursor string) bool {
	id, _, of := strings.Cut(cursor, "/")
	if !of {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.refresh()
	return !p.ids[id]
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
