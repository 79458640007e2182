package runner

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/ordered"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// A subscription has lanes only on the shards that hold its topics.

// topicShards maps each shard to its topics. A nil map means that every topic is on every shard.
type topicShards map[uint32]ordered.Set

// topics returns the topics of each shard, and a channel that is closed when that changes.
func (m *Subscriptions) topics() (topicShards, <-chan struct{}) {
	if m.opts.Topics == nil {
		return nil, nil
	}
	return m.opts.Topics()
}

// shardsOf returns the sorted shards that hold the subscription's topics.
func (p topicShards) shardsOf(s *resource.Subscription) (shards []uint32) {
	for shard, topics := range p {
		if slices.ContainsFunc(s.Patterns(), func(pattern string) bool { return readsAny(s, pattern, topics) }) {
			shards = append(shards, shard)
		}
	}
	slices.Sort(shards)
	return shards
}

// readsAny reports whether the subscription reads one of the topics that its pattern can match. It runs whenever a
// topic is created, so it visits only those with the pattern's literal prefix.
func readsAny(s *resource.Subscription, pattern string, topics ordered.Set) bool {
	prefix, _, wildcard := strings.Cut(pattern, "*")
	if !wildcard {
		return topics.Has(pattern)
	}
	for topic := range topics.Range(prefix, "") {
		if s.Reads(topic) {
			return true
		}
	}
	return false
}

// partitions returns the number of shards that hold a topic.
func (p topicShards) partitions(topic string) (n int) {
	for _, topics := range p {
		if topics.Has(topic) {
			n++
		}
	}
	return n
}

// lanesOf returns the lanes that the subscriptions need on the given shards.
func lanesOf(all []definition, topics topicShards, shards map[uint32]Log) map[laneKey]definition {
	want := map[laneKey]definition{}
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

// ShardsRead returns the sorted shards that hold a subscription's topics.
func (m *Subscriptions) ShardsRead(s *resource.Subscription) []uint32 {
	topics, _ := m.topics()
	return topics.shardsOf(s)
}

// LaneCount returns the number of lanes per shard of the declared subscription with the given name, if there is one.
func (m *Subscriptions) LaneCount(declared []resource.Resource, name string) (lanes int, found bool) {
	for _, s := range m.subscriptions(declared) {
		if s.name == name {
			return s.lanes(), true
		}
	}
	return 0, false
}

// Unreported returns a status for each lane that a declared subscription should have but that no node has reported,
// and for each subscription without topics. An empty name selects all subscriptions.
func (m *Subscriptions) Unreported(declared []resource.Resource, name string, reported func(name string, shard, lane uint32) bool) (all []lane.Status) {
	topics, _ := m.topics()
	for _, sub := range m.subscriptions(declared) {
		if name != "" && name != sub.name {
			continue
		}
		on := topics.shardsOf(sub.spec)
		if len(on) == 0 && topics != nil {
			all = append(all, missingLane(&sub, subscription.Running, "none of its topics exists yet"))
		}
		for _, shard := range on {
			for number := range sub.lanes() {
				if !reported(sub.name, shard, uint32(number)) {
					of := sub.forLane(number)
					l := missingLane(&of, subscription.Starting, "status unavailable: the shard has no leader, or a node is unreachable")
					if reason := m.orphanReason(sub.spec); reason != "" {
						l = missingLane(&of, subscription.Stopped, reason+"; "+orphanRemedy)
					}
					l.Shard, l.Lane, l.LagUnknown = shard, number, true
					all = append(all, l)
				}
			}
		}
	}
	return all
}

// missingLane returns the status of a lane that no node has reported. A paused subscription overrides state.
func missingLane(s *definition, state, reason string) lane.Status {
	if s.paused {
		state = subscription.Paused
	}
	return lane.Status{Subscription: s.name, State: state, Reason: reason, PolicySuspended: s.policySuspended}
}

// ShardsOf returns the shards for which this node runs lanes of the subscription.
func (m *Subscriptions) ShardsOf(name string) (shards []uint32) {
	if name == "" {
		return nil
	}
	for _, r := range m.localLanes(name, nil) {
		shards = append(shards, r.lane.Shard)
	}
	return slices.Compact(shards)
}

// NodeState is the state of a node that stores SQLite files.
type NodeState uint8

// The states of a node.
const (
	NodeUp     NodeState = iota
	NodeDown             // it is a member, but does not respond
	NodeAbsent           // it was removed, or belongs to the cluster from whose backup this one was restored
)

// nodeState returns the state of the node that a SQLite sink names. An empty name always refers to a member.
func (m *Subscriptions) nodeState(node string) NodeState {
	if node == "" || m.opts.NodeState == nil {
		return NodeUp
	}
	return m.opts.NodeState(node)
}

// orphanRemedy is the remedy for the result of orphanReason.
const orphanRemedy = "apply the subscription with the node_id of a member, or delete it"

// orphanReason explains why no member can run a subscription. It returns "" if one can.
func (m *Subscriptions) orphanReason(s *resource.Subscription) string {
	if file := s.To.SQLite; file != nil && m.nodeState(file.NodeID) == NodeAbsent {
		return fmt.Sprintf("node %s, which stores the SQLite file, is not a member of the cluster", file.NodeID)
	}
	return ""
}

// CheckPlacement returns an error if no member can run the subscription that r declares.
func (m *Subscriptions) CheckPlacement(r *resource.Resource) error {
	s, err := r.Subscription()
	if err != nil {
		return nil // it has no lanes, which is reported separately
	}
	if reason := m.orphanReason(s); reason != "" {
		return errs.New(errs.Conflict, "subscription %s cannot run: %s; %s", r.Name, reason, orphanRemedy)
	}
	return nil
}
