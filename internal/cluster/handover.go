package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/replica"
)

// Before a running node is removed, its groups drop it while it still votes. Its departure then causes no election, and
// two nodes can become one. The handover is not stored: if the removal fails, the groups add the replica again. Safety
// depends only on checkRemoval, which follows.

const (
	// handoverTimeout limits a handover. It leaves time for retryAtLeader to reach a new leader of the meta group.
	handoverTimeout = meta.LeaderTimeout - time.Second
	// reasonHandover is the detail "reason" of the error for a group that can do without a node only after a handover.
	reasonHandover = "handover"
)

// handOver moves a node's leaderships and votes to the other nodes, as far as that is possible in time. It changes
// nothing if the removal must be refused.
func (nr *nodeRemover) handOver(ctx context.Context, member meta.Member, groups []uint32) error {
	err := forEachGroup(ctx, groups, func(ctx context.Context, number uint32) error {
		err := nr.checkGroup(ctx, number, member)
		if err != nil && errs.As(err).Details["reason"] == reasonHandover {
			return nil
		}
		return err
	})
	if err != nil {
		return err
	}
	timeout := handoverTimeout
	if deadline, limited := ctx.Deadline(); limited {
		timeout = min(timeout, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if member.Replica == nr.roster.self {
		groups = []uint32{metaGroup} // its next leader starts the removal again
	}
	return forEachGroup(ctx, groups, func(ctx context.Context, number uint32) error {
		return nr.awaitDeparture(ctx, number, member.Replica)
	})
}

// awaitDeparture asks a group's leader to drop a replica, until that no longer votes or ctx is done. It fails only if
// this node has stopped leading the meta group.
func (nr *nodeRemover) awaitDeparture(ctx context.Context, number uint32, id uint64) error {
	votes := func(m replica.Member) bool { return m.ID == id && !m.Learner }
	for {
		ms, err := nr.requestRemovalLock(ctx, removalLockRequest{Group: number, Attempt: nr.attempt, Replica: id, HandOver: true})
		if nr.roster.meta.Status().Role != replica.Leader {
			return errs.New(errs.NoLeader, "node %s no longer leads the meta group; retry", nr.o.Self.Node)
		}
		if err == nil && !slices.ContainsFunc(ms, votes) {
			return nil
		}
		if retry.Sleep(ctx, reconcileInterval/4) != nil {
			return nil
		}
	}
}

// isHealthyPair reports whether the cluster has two nodes, each with an intact replica of a group. Neither is a quorum,
// but either can hand the group over to the other.
func (nr *nodeRemover) isHealthyPair(ctx context.Context, group uint32) bool {
	members := nr.roster.meta.Members()
	return len(members) == 2 && nr.probeReplica(ctx, members[0].Replica, group) && nr.probeReplica(ctx, members[1].Replica, group)
}

// without returns the wanted replicas except a departing one. While the group also has to drop another replica, it
// returns all of them, so that two changes do not combine to leave fewer copies than either intends.
func (g *Group) without(wanted []uint64, departing uint64) []uint64 {
	if slices.ContainsFunc(g.Members, func(m replica.Member) bool { return !slices.Contains(wanted, m.ID) }) {
		return wanted
	}
	return slices.DeleteFunc(slices.Clone(wanted), func(id uint64) bool { return id == departing })
}
