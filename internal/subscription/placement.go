package subscription

import (
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/resource"
)

// A subscription has lanes only on the shards that hold its topics.

// topicShards maps each topic to its shards. A nil map means that every topic is on every shard.
type topicShards map[string][]uint32

// topics returns the shards of each topic, and a channel that is closed when that changes.
func (m *Subscriptions) topics() (topicShards, <-chan struct{}) {
	if m.o.Topics == nil {
		return nil, nil
	}
	return m.o.Topics()
}

// shardsOf returns the sorted shards that hold the subscription's topics.
func (p topicShards) shardsOf(s *resource.Subscription) []uint32 {
	on := map[uint32]bool{}
	add := func(topic string) {
		for _, shard := range p[topic] {
			on[shard] = true
		}
	}
	patterns := slices.DeleteFunc(slices.Clone(s.Patterns()), func(pattern string) bool {
		name := !strings.Contains(pattern, "*")
		if name {
			add(pattern)
		}
		return name
	})
	if len(patterns) > 0 {
		for topic := range p {
			if s.Reads(topic) {
				add(topic)
			}
		}
	}
	return slices.Sorted(maps.Keys(on))
}

// lanesOf returns the lanes that the subscriptions need on the given shards.
func lanesOf(all []subscription, topics topicShards, shards map[uint32]Log) map[laneKey]subscription {
	want := map[laneKey]subscription{}
	for _, s := range all {
		on := slices.Collect(maps.Keys(shards))
		if topics != nil {
			on = topics.shardsOf(s.spec)
		}
		for _, shard := range on {
			if _, here := shards[shard]; !here {
				continue
			}
			for lane := range s.lanes() {
				want[laneKey{s.id, shard, lane}] = s.forLane(lane)
			}
		}
	}
	return want
}
