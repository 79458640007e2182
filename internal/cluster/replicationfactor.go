package cluster

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
)

// ReplicateShard changes a shard's replication factor. Like MoveShard, it only writes the desired placement: new
// replicas catch up before they vote, and old ones are removed once the others have a quorum without them. If there are
// too few nodes, the remaining replicas are placed as nodes join.
func (a *admin) ReplicateShard(ctx context.Context, number uint32, factor int) (meta.Shard, error) {
	m, err := a.roster.openedMeta()
	if err != nil {
		return meta.Shard{}, err
	}
	if err := refreshMeta(ctx, m); err != nil {
		return meta.Shard{}, err
	}
	s, ok := m.Shard(number)
	if !ok {
		return s, errs.New(errs.NotFound, "shard %d not found", number).With("field", "shard")
	}
	if s.Factor == factor {
		return s, nil
	}
	next := s
	if err := retryBriefly(ctx, func() (err error) { next, err = a.withFactor(s, factor); return err }); err != nil {
		return s, err
	}
	return next, m.ReplicateShard(ctx, next, s.Replicas)
}

// refreshMeta updates the local metadata, so that a factor just changed through another node is not mistaken for the
// requested one.
func refreshMeta(ctx context.Context, m *meta.Meta) error {
	ctx, cancel := context.WithTimeout(ctx, meta.LeaderTimeout)
	defer cancel()
	return m.Refresh(ctx)
}

// withFactor returns the shard with the given number of replicas, or as many as there are nodes for. It fails while the
// placement cannot change.
func (a *admin) withFactor(s meta.Shard, factor int) (meta.Shard, error) {
	nodes := a.health.Nodes()
	v := a.health.viewShard(s, nodes)
	check := v.checkChangeable
	// Allow growth even if an earlier shrink is stuck waiting for a lost node that was meant to stay.
	if factor > s.Factor {
		check = v.checkQuorum
	}
	if err := check(); err != nil {
		return s, err
	}
	silent := func(id uint64) bool {
		i := slices.IndexFunc(nodes, func(n Node) bool { return n.Member.Replica == id })
		return i < 0 || nodes[i].Unresponsive || slices.Contains(v.Unresponsive, nodes[i].Member.Node)
	}
	leader, _ := a.roster.memberNamed(v.Leader)
	members, shards := a.roster.meta.Members(), a.roster.meta.Shards()
	s.Factor = factor
	s.Replicas = placeReplicas(s, members, shards, a.roster.isRemoved, a.roster.isReachable)
	if len(s.Replicas) <= factor {
		return s, nil
	}
	s.Replicas = shrink(s, leader.Replica, members, shards, silent)
	if !slices.Contains(s.Replicas, s.Leader) {
		s.Leader, s.Pinned = 0, false
	}
	if lost := slices.DeleteFunc(slices.Clone(s.Replicas), func(id uint64) bool { return !silent(id) }); 2*len(lost) >= len(s.Replicas) {
		return s, errs.New(errs.Conflict, "cannot change the replication factor: shard %d would have no reachable quorum (node %s is unreachable); start the unreachable nodes first, or undrain other nodes so that they can hold replicas", s.Number, a.roster.Name(lost[0])).
			With("node", a.roster.Name(lost[0]))
	}
	return s, nil
}
