package cluster

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
)

// Dependents lists what the cluster has placed on a node.
type Dependents struct {
	Shards []DependentShard
	// Kinds lists the entity kinds that have handlers on no other node, in order.
	Kinds []string
	// OwnsUnassignedFiles is set if the node stores the files for which no node is named; see roster.OwnsFiles.
	OwnsUnassignedFiles bool
}

// DependentShard is a shard that has a replica on the node.
type DependentShard struct {
	meta.Shard
	// Replaceable is set if another node can receive the replica now.
	Replaceable bool
}

// Dependents returns what depends on a node. Nothing is placed on a node that has not joined yet.
func (a *admin) Dependents(ctx context.Context, node string) (d Dependents, err error) {
	m, err := a.roster.openedMeta()
	if err != nil {
		return d, err
	}
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	_ = m.Refresh(ctx) // without a leader, describe the local state
	member, joined := a.roster.memberNamed(node)
	if founder, absent := a.roster.absentFounder(node); absent && !joined {
		member.Replica = founder.Replica
	} else if _, expected := m.ExpectedNode(node); !joined && !expected {
		return d, errs.New(errs.NotFound, "node %s not found in the cluster", node).With("node", node)
	}
	members, shards := m.Members(), m.Shards()
	for _, s := range shards {
		if slices.Contains(s.Replicas, member.Replica) {
			_, replaceable := bestNodeForReplica(s.Replicas, members, shards, a.roster.isReachable)
			d.Shards = append(d.Shards, DependentShard{s, replaceable})
		}
	}
	for kind, handlers := range handlersByKind(a.health.Nodes()) {
		if len(handlers.nodes) == 1 && handlers.nodes[0].node == member.Replica {
			d.Kinds = append(d.Kinds, kind)
		}
	}
	slices.Sort(d.Kinds)
	d.OwnsUnassignedFiles = joined && ownsUnassignedFiles(member.Replica, members)
	return d, nil
}

// ownsUnassignedFiles reports whether a replica's node is the member with the lowest replica ID.
func ownsUnassignedFiles(id uint64, members []meta.Member) bool {
	return !slices.ContainsFunc(members, func(m meta.Member) bool { return m.Replica < id })
}
