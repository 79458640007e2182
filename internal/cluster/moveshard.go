package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
)

// MoveShard moves a shard's replica from one node to another. It only writes the desired placement. As when a node is
// replaced, the new replica catches up and becomes a voter before the old one is removed, so the number of voters never
// drops.
func (a *admin) MoveShard(ctx context.Context, number uint32, from, to string) error {
	m, err := a.roster.openedMeta()
	if err != nil {
		return err
	}
	s, ok := m.Shard(number)
	if !ok {
		return errs.New(errs.NotFound, "shard %d not found", number).With("field", "shard")
	}
	next, err := a.withReplicaMoved(s, from, to)
	if err != nil {
		return err
	}
	if err := retryBriefly(ctx, func() error { return a.checkMove(s, from, to) }); err != nil {
		return err
	}
	return m.PlaceShard(ctx, next, s.Replicas)
}

// retryBriefly retries a precondition check for a few seconds, because a node that has just started or a newly elected
// leader has not sent a health report yet.
func retryBriefly(ctx context.Context, check func() error) error {
	timeout := time.After(reportTimeout)
	for {
		err := check()
		if err == nil {
			return nil
		}
		select {
		case <-timeout:
			return err
		case <-ctx.Done():
			return err
		case <-time.After(reconcileInterval):
		}
	}
}

// withReplicaMoved returns the shard with its replica on node from replaced by one on node to.
func (a *admin) withReplicaMoved(s meta.Shard, from, to string) (meta.Shard, error) {
	var ends [2]meta.Member
	for i, name := range []string{from, to} {
		m, ok := a.roster.memberNamed(name)
		if !ok {
			return s, errs.New(errs.NotFound, "node %s not found in the cluster", name).With("node", name)
		}
		ends[i] = m
	}
	source, target := ends[0], ends[1]
	switch {
	case !slices.Contains(s.Replicas, source.Replica):
		return s, errs.New(errs.Invalid, "node %s has no replica of shard %d", from, s.Number).With("field", "from_node_id")
	case slices.Contains(s.Replicas, target.Replica):
		return s, errs.New(errs.Invalid, "node %s already has a replica of shard %d", to, s.Number).With("field", "to_node_id")
	case !target.CanLead():
		return s, errs.New(errs.Conflict, "node %s is draining or stopping and cannot receive a replica; undrain it first (gesta cluster undrain %s)", to, to).With("node", to)
	}
	return withReplicaReplaced(s, source.Replica, target.Replica), nil
}

// withReplicaReplaced returns the shard with one desired replica replaced by another.
func withReplicaReplaced(s meta.Shard, from, to uint64) meta.Shard {
	s.Replicas = append(slices.DeleteFunc(slices.Clone(s.Replicas), func(id uint64) bool { return id == from }), to)
	slices.Sort(s.Replicas)
	if s.Leader == from {
		s.Leader = 0
	}
	return s
}

// checkMove rejects a move that is unsafe in the shard's current state. It uses health reports that can be a few
// seconds old; Raft still prevents data loss if they are stale.
func (a *admin) checkMove(s meta.Shard, from, to string) error {
	nodes := a.health.Nodes()
	i := slices.IndexFunc(nodes, func(n Node) bool { return n.Member.Node == to })
	if i < 0 || nodes[i].Unresponsive {
		return errs.New(errs.Conflict, "node %s is unreachable; start it first", to).With("node", to)
	}
	v := a.health.viewShard(s, nodes)
	if err := v.checkChangeable(); err != nil {
		return err
	}
	if v.FailureTolerance == 0 && len(v.Voters) > 1 && slices.Contains(v.Voters, from) && !slices.Contains(v.Unresponsive, from) {
		// Moving away from a lost node is allowed, because that repairs the shard.
		return errs.New(errs.Conflict, "cannot move the replica: shard %d cannot tolerate another failure, and its quorum depends on node %s; restore the other replicas first", s.Number, from).With("node", from)
	}
	return nil
}

// CancelMove returns a moving replica to its source, and returns the nodes that the move had named. Like MoveShard, it
// only writes the desired placement. If the move completes at the same time, the replica therefore moves back.
func (a *admin) CancelMove(ctx context.Context, number uint32) (from, to string, err error) {
	m, err := a.roster.openedMeta()
	if err != nil {
		return "", "", err
	}
	if err := refreshMeta(ctx, m); err != nil {
		return "", "", err
	}
	s, ok := m.Shard(number)
	if !ok {
		return "", "", errs.New(errs.NotFound, "shard %d not found", number).With("field", "shard")
	}
	var v GroupView
	if err := retryBriefly(ctx, func() error { v = a.health.viewShard(s, a.health.Nodes()); return v.checkQuorum() }); err != nil {
		return "", "", err
	}
	source, target, err := v.pendingMove(s, m.Members())
	if err != nil {
		return "", "", err
	}
	return source.Node, target.Node, m.PlaceShard(ctx, withReplicaReplaced(s, target.Replica, source.Replica), s.Replicas)
}

// pendingMove returns the ends of a move that can be cancelled: a member whose voter is no longer desired, and one whose
// desired replica does not vote yet.
func (v *GroupView) pendingMove(s meta.Shard, members []meta.Member) (source, target meta.Member, err error) {
	var leaving, arriving []meta.Member
	for _, m := range members {
		switch desired, votes := slices.Contains(s.Replicas, m.Replica), slices.Contains(v.Voters, m.Node); {
		case votes && !desired:
			leaving = append(leaving, m)
		case desired && !votes:
			arriving = append(arriving, m)
		}
	}
	switch {
	case len(leaving) == 1 && len(arriving) == 1:
		return leaving[0], arriving[0], nil
	case v.Converged || len(arriving) == 0:
		return source, target, errs.New(errs.Conflict, "shard %d has no move to cancel; to reverse a move whose destination already votes, move the replica back (gesta shards move)", s.Number)
	}
	return source, target, errs.New(errs.Conflict, "shard %d is waiting for a replica on node %s, but has no previous replica to return to; start that node, or remove it (gesta cluster remove %[2]s)", s.Number, arriving[0].Node).
		With("node", arriving[0].Node)
}
