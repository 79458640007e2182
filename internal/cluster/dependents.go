package cluster

import (
	"context"
	"slices"
	"sync"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/replica"
)

// Dependents lists what the cluster has placed on a node.
type Dependents struct {
	Shards []DependentShard
	// Quorums lists the groups that have no quorum without the node, which prevents its removal. 0 is the meta group.
	Quorums []uint32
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
func (nr *nodeRemover) Dependents(ctx context.Context, node string) (d Dependents, err error) {
	m, err := nr.roster.openedMeta()
	if err != nil {
		return d, err
	}
	refreshCtx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	_ = m.Refresh(refreshCtx) // without a leader, describe the local state
	member, joined := nr.roster.memberNamed(node)
	if founder, absent := nr.roster.absentFounder(node); absent && !joined {
		member.Replica = founder.Replica
	} else if _, expected := m.ExpectedNode(node); !joined && !expected {
		return d, errs.New(errs.NotFound, "node %s not found in the cluster", node).With("node", node)
	}
	members, shards := m.Members(), m.Shards()
	for _, s := range shards {
		if slices.Contains(s.Replicas, member.Replica) {
			_, replaceable := bestNodeForReplica(s.Replicas, members, shards, nr.roster.isReachable)
			d.Shards = append(d.Shards, DependentShard{s, replaceable})
		}
	}
	if member.Replica != 0 {
		d.Quorums = nr.quorumsNeeding(ctx, node, member.Replica)
	}
	for kind, handlers := range handlersByKind(nr.health.Nodes()) {
		if len(handlers.nodes) == 1 && handlers.nodes[0].node == member.Replica {
			d.Kinds = append(d.Kinds, kind)
		}
	}
	slices.Sort(d.Kinds)
	d.OwnsUnassignedFiles = joined && ownsUnassignedFiles(member.Replica, members)
	return d, nil
}

// quorumsNeeding returns the groups that cannot do without a node, whose replica ID is id. Unlike checkRemoval it takes
// no locks, so it uses each group's reported voters or, if it has no leader, its desired replicas.
func (nr *nodeRemover) quorumsNeeding(ctx context.Context, node string, id uint64) (needing []uint32) {
	var groups []uint32
	voters := map[uint32][]replica.Member{}
	for _, v := range nr.health.Groups() {
		names := v.Voters
		if v.Leader == "" {
			names = nr.desiredNodes(v.Number)
		}
		if !slices.Contains(names, node) {
			continue
		}
		groups = append(groups, v.Number)
		for _, name := range names {
			m, _ := nr.roster.memberNamed(name) // a voter that is not a member counts as unreachable
			voters[v.Number] = append(voters[v.Number], replica.Member{ID: m.Replica})
		}
	}
	var mu sync.Mutex
	_ = forEachGroup(ctx, groups, func(ctx context.Context, number uint32) error {
		if !nr.survivesLossOf(ctx, number, voters[number], id) && !nr.isHealthyPair(ctx, number) {
			mu.Lock()
			defer mu.Unlock()
			needing = append(needing, number)
		}
		return nil
	})
	slices.Sort(needing)
	return needing
}

// desiredNodes returns the names of the nodes that should have a replica of a group.
func (nr *nodeRemover) desiredNodes(group uint32) (names []string) {
	s, _ := nr.roster.meta.Shard(group)
	for _, m := range nr.roster.meta.Members() {
		if group == metaGroup || slices.Contains(s.Replicas, m.Replica) {
			names = append(names, m.Node)
		}
	}
	return names
}

// ownsUnassignedFiles reports whether a replica's node is the member with the lowest replica ID.
func ownsUnassignedFiles(id uint64, members []meta.Member) bool {
	return !slices.ContainsFunc(members, func(m meta.Member) bool { return m.Replica < id })
}
