package meta

import (
	"context"
	"encoding/json"
)

// PutMember adds a node to the cluster or updates its description.
func (m *Meta) PutMember(ctx context.Context, member Member) error {
	if member.Joined.IsZero() {
		member.Joined = m.o.Clock.Now().UTC()
	}
	return m.propose(ctx, command{PutMember: &member})
}

// RemoveMember permanently removes a node. It works only on the leader and makes a single attempt. The caller has
// verified that the checked groups can do without the node, which may no longer hold a moment later, or if the
// placement has changed.
func (m *Meta) RemoveMember(ctx context.Context, node string, replica uint64, placements map[uint32][]uint64, checked ...uint32) error {
	payload, err := json.Marshal(command{RemoveMember: &removal{Node: node, Replica: replica, Checked: checked, Placements: placements}})
	if err != nil {
		return err
	}
	index, err := m.Propose(ctx, payload)
	if err == nil {
		m.waitApplied(ctx, index)
	}
	return err
}

// DrainMember starts or stops draining a node.
func (m *Meta) DrainMember(ctx context.Context, node string, on bool) error {
	return m.propose(ctx, command{Drain: &drain{Node: node, On: on}})
}

// PlaceShard changes a shard's placement. It returns a conflict unless the shard's replicas still equal was.
func (m *Meta) PlaceShard(ctx context.Context, s Shard, was []uint64) error {
	return m.propose(ctx, command{PutShard: &s, PrevReplicas: was})
}

// ReplicateShard is like PlaceShard, but also changes the replication factor.
func (m *Meta) ReplicateShard(ctx context.Context, s Shard, was []uint64) error {
	return m.propose(ctx, command{ReplicateShard: &s, PrevReplicas: was})
}

// PutShard creates a shard or changes its placement. For a new shard, limit is the maximum number of shards.
func (m *Meta) PutShard(ctx context.Context, s Shard, limit int) error {
	if s.Created.IsZero() {
		s.Created = m.o.Clock.Now().UTC()
	}
	return m.propose(ctx, command{PutShard: &s, Limit: limit})
}

// RescueShard sets or clears the flag that lets a shard continue from a surviving replica at the risk of losing events.
// survivor is that replica, or 0 until it is chosen.
func (m *Meta) RescueShard(ctx context.Context, number uint32, lost bool, survivor uint64) error {
	return m.propose(ctx, command{Rescue: &rescue{number, lost, survivor}})
}
