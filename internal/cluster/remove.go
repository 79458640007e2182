package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/replica"
)

// nodeRemover removes nodes from the cluster, after checking that every group keeps its quorum. Removals run on the
// meta group's leader, one at a time.
type nodeRemover struct {
	o        *Options
	roster   *roster
	health   *healthTracker
	rpc      *peerRPC
	replicas *replicaSet
	groups   *groupTracker

	removing chan struct{} // semaphore that serializes removals
	attempt  uint64        // identifies the locks of the current removal; guarded by removing
}

// removeRequest asks the meta group's leader to remove a node from the cluster.
type removeRequest struct {
	Node string `json:"node"`
	// AcceptLoss allows a shard that has no quorum without the node to lose events that exist only on lost nodes.
	AcceptLoss bool `json:"accept_loss,omitempty"`
}

// Remove permanently removes a node, running or not, or cancels the addition of a node that has not joined yet. It
// fails if a group would lose its quorum. With acceptLoss, that check applies only to the meta group, and shards
// continue from their surviving replicas.
func (nr *nodeRemover) Remove(ctx context.Context, node string, acceptLoss bool) error {
	_, err := methodRemove.Send(ctx, nr.rpc.retryAtLeader, removeRequest{node, acceptLoss})
	return err
}

// handleRemove serves methodRemove on the meta group's leader: it checks that the removal is safe and records it in the
// meta group.
func (nr *nodeRemover) handleRemove(ctx context.Context, n removeRequest) (struct{}, error) {
	m, err := nr.roster.openedMeta()
	if err != nil {
		return struct{}{}, err
	}
	select { // Serialize removals. Otherwise each of two concurrent checks would count on the other node.
	case nr.removing <- struct{}{}:
		defer func() { <-nr.removing }()
	case <-ctx.Done():
		return struct{}{}, errs.New(errs.Busy, "another node removal is in progress; retry later")
	}
	if nr.roster.isRemoved(nr.roster.self) { // its peers are about to disconnect, so it could not release its locks
		return struct{}{}, errs.New(errs.NoLeader, "node %s was removed and no longer leads the meta group; retry", nr.o.Self.Node)
	}
	member, ok := nr.roster.memberNamed(n.Node)
	if _, expected := m.ExpectedNode(n.Node); expected && !ok {
		return struct{}{}, m.RemoveMember(ctx, n.Node, 0, nil)
	}
	founder, absent := nr.roster.absentFounder(n.Node)
	if absent && !ok {
		member = meta.Member{Node: n.Node, Replica: founder.Replica}
	} else if !ok {
		return struct{}{}, errs.New(errs.NotFound, "node %s not found in the cluster", n.Node).With("node", n.Node)
	}
	check := nr.checkRemoval
	if n.AcceptLoss {
		check = nr.checkLossyRemoval
	}
	nr.attempt = rand.Uint64()
	if ok && !n.AcceptLoss && m.MemberCount() > 1 && nr.probeReplica(ctx, member.Replica, metaGroup) {
		groups := nr.groupsWith(member)
		if err := nr.handOver(ctx, member, groups); err != nil {
			nr.releaseLocks(ctx, groups)
			return struct{}{}, err
		}
	}
	placements := map[uint32][]uint64{}
	for _, s := range m.Shards() {
		placements[s.Number] = s.Replicas
	}
	groups := nr.groupsWith(member)
	if err := check(ctx, member, groups); err != nil {
		nr.releaseLocks(ctx, groups)
		return struct{}{}, err
	}
	// Continue even if the caller stops waiting: the next removal must not be checked until this one is decided.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*meta.LeaderTimeout)
	defer cancel()
	if ok {
		err = m.RemoveMember(ctx, n.Node, member.Replica, placements, groups...)
	} else {
		err = nr.roster.removeAbsentFounder(ctx, founder, placements, groups...)
	}
	if errs.CodeOf(err) == errs.Busy { // the removal was rejected; after other errors, it may still be committed
		nr.releaseLocks(ctx, groups)
	}
	return struct{}{}, err
}

// checkRemoval rejects a removal that would leave a group without a quorum. A removed node stops participating at once,
// so the others must form a quorum of the configuration that still includes it.
func (nr *nodeRemover) checkRemoval(ctx context.Context, member meta.Member, groups []uint32) error {
	if len(nr.roster.meta.Members()) == 1 {
		return errs.New(errs.Conflict, "cannot remove node %s: it is the only node in the cluster; stop it instead", member.Node).With("node", member.Node)
	}
	startedAt := nr.o.Clock.Now()
	err := forEachGroup(ctx, groups, func(ctx context.Context, number uint32) error { return nr.checkGroup(ctx, number, member) })
	if err == nil && nr.o.Clock.Now().Sub(startedAt) > removalLockTimeout/2 {
		err = errs.New(errs.Busy, "cannot remove node %s: checking that its Raft groups keep their quorum took too long, and their membership may have changed meanwhile; retry", member.Node).With("node", member.Node)
	}
	return err
}

// checkLossyRemoval is like checkRemoval, but for a permanently lost node: a shard that has no quorum without the node
// continues from its surviving replicas. It fails while the node is reachable, because data loss is then avoidable.
func (nr *nodeRemover) checkLossyRemoval(ctx context.Context, member meta.Member, groups []uint32) error {
	if nr.roster.isReachable(member.Replica) {
		return errs.New(errs.Conflict, "node %s is reachable, so data loss is avoidable; run gesta cluster remove without --accept-data-loss. If the node is running but has lost its disk, stop it and repeat this command", member.Node).With("node", member.Node)
	}
	if err := nr.checkGroup(ctx, metaGroup, member); err != nil {
		return err
	}
	// The first entry is the meta group.
	return forEachGroup(ctx, groups[1:], func(ctx context.Context, number uint32) error {
		err := nr.checkGroup(ctx, number, member)
		// An interrupted check does not show that the quorum is lost.
		if code := errs.CodeOf(err); ctx.Err() != nil || code != errs.NoLeader && code != errs.Conflict {
			return err
		}
		nr.o.Logger.Warn("removing a node that the shard needs for quorum; continuing from the surviving replicas, which may lose events", "shard", number, "node", member.Node)
		return nr.roster.meta.RescueShard(ctx, number, true, 0)
	})
}

// forEachGroup calls fn for all groups concurrently, since a node may have many replicas and their leaders may be far
// away. The first error cancels the other calls.
func forEachGroup(ctx context.Context, groups []uint32, fn func(context.Context, uint32) error) (err error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var wg sync.WaitGroup
	var once sync.Once
	for _, number := range groups {
		wg.Go(func() {
			if e := fn(ctx, number); e != nil {
				once.Do(func() { err = e })
				stop()
			}
		})
	}
	wg.Wait()
	return err
}

// checkGroup takes a group's removal lock, and returns an error if the group has no leader or cannot do without the
// member's replica.
func (nr *nodeRemover) checkGroup(ctx context.Context, number uint32, member meta.Member) error {
	ms, err := nr.lockForRemoval(ctx, number, member.Replica)
	switch {
	case errs.CodeOf(err) == errs.NoLeader:
		return errs.New(errs.Conflict, "%s has no leader, which is required to remove its replica on node %s. %s", groupName(number), member.Node, quorumLossHint(number)).
			With("node", member.Node).With("group", fmt.Sprint(number))
	case err != nil:
		return err
	case !slices.ContainsFunc(ms, func(m replica.Member) bool { return m.ID == member.Replica }):
		return nil
	case isOnlyReplica(ms, member.Replica):
		return errs.New(errs.Conflict, "node %s has the only replica of %s; move it to another node first (gesta shards move). %s", member.Node, groupName(number), quorumLossHint(number)).
			With("node", member.Node).With("group", fmt.Sprint(number))
	case nr.survivesLossOf(ctx, number, ms, member.Replica):
		return nil
	case len(ms) == 2 && nr.isHealthyPair(ctx, number):
		return errs.New(errs.Busy, "node %s has not transferred its vote in %s yet; keep it running, check that the other node "+
			"is caught up, upgraded and not draining, and retry", member.Node, groupName(number)).
			With("node", member.Node).With("group", fmt.Sprint(number)).With("reason", reasonHandover)
	}
	return errs.New(errs.Conflict, "without node %s, %s would lose quorum: too few other voters are reachable and caught up; restore them or add a node first. %s", member.Node, groupName(number), quorumLossHint(number)).
		With("node", member.Node).With("group", fmt.Sprint(number))
}

// groupsWith returns the groups that include a node's replica, or are about to. A group from which the replica has
// moved may still count it, and may currently have no leader; the last leader's report is used then. Recently placed
// shards are always included, because their reports may be out of date.
func (nr *nodeRemover) groupsWith(member meta.Member) []uint32 {
	numbers := append([]uint32{metaGroup}, nr.health.shardsWith(member)...)
	for _, g := range nr.groups.local() {
		if g.conf.IsMember(member.Replica) && !slices.Contains(numbers, g.number) {
			numbers = append(numbers, g.number)
		}
	}
	return numbers
}

// lockForRemoval freezes a group's membership for the removal of replica id (see removallock.go) and returns the
// members. It retries briefly until the group has a leader and a stable membership.
func (nr *nodeRemover) lockForRemoval(ctx context.Context, number uint32, id uint64) (ms []replica.Member, err error) {
	for timeout := time.After(reportTimeout); ; {
		s, _ := nr.roster.meta.Shard(number)
		ms, err = nr.requestRemovalLock(ctx, removalLockRequest{Group: number, Attempt: nr.attempt, Replica: id, Wanted: s.Replicas})
		if code := errs.CodeOf(err); code != errs.NoLeader && code != errs.Busy {
			return ms, err
		}
		select {
		case <-timeout:
			return nil, err
		case <-ctx.Done():
			return nil, err
		case <-time.After(reconcileInterval / 2):
		}
	}
}

// releaseLocks releases the locks of a rejected removal. A lock that is missed because of a timeout or a leader change
// expires instead.
func (nr *nodeRemover) releaseLocks(ctx context.Context, groups []uint32) {
	_ = forEachGroup(ctx, groups, func(ctx context.Context, number uint32) error {
		_, _ = nr.requestRemovalLock(ctx, removalLockRequest{Group: number, Attempt: nr.attempt})
		return nil
	})
}

// requestRemovalLock sends a request to a group's leader once, and returns the members. It waits for the response even
// if ctx is canceled: a release must still be sent, and should not overtake the request that takes the lock.
func (nr *nodeRemover) requestRemovalLock(ctx context.Context, q removalLockRequest) (ms []replica.Member, err error) {
	number := q.Group
	leader := nr.roster.self // removals run only on the meta group's leader
	if number != metaGroup {
		leader = nr.replicas.Leader(number)
	}
	if leader == 0 {
		return nil, errs.New(errs.NoLeader, "%s has no known leader", groupName(number))
	}
	ms, err = methodRemovalLock.Send(context.WithoutCancel(ctx), nr.rpc.node(leader).WithTimeout(callTimeout), q)
	// The request changes no stored state, so it is safe to retry.
	if code := errs.CodeOf(err); leader != nr.roster.self && (code == errs.Unavailable || code == errs.UnknownOutcome) {
		err = errs.New(errs.NoLeader, "the leader of %s is unreachable: %w", groupName(number), err)
	}
	return ms, err
}

// isOnlyReplica reports whether id is the group's only replica.
func isOnlyReplica(ms []replica.Member, id uint64) bool { return len(ms) == 1 && ms[0].ID == id }

// survivesLossOf reports whether a group has a quorum if the given voter stops participating but remains in the
// configuration. Voters on nodes that were removed earlier do not participate either.
func (nr *nodeRemover) survivesLossOf(ctx context.Context, group uint32, ms []replica.Member, id uint64) bool {
	voters, active := 0, 0
	for _, m := range ms {
		if m.Learner {
			continue
		}
		if voters++; m.ID != id && nr.probeReplica(ctx, m.ID, group) {
			active++
		}
	}
	return active > voters/2
}

// probeReplica asks a node whether its replica of a group is running and has lost no entries. The node's last health
// report may be too old for this.
func (nr *nodeRemover) probeReplica(ctx context.Context, id uint64, group uint32) bool {
	if _, member := nr.roster.meta.Member(id); !member || !nr.roster.isReachable(id) {
		return false
	}
	_, err := methodProbeReplica.Send(ctx, nr.rpc.node(id).WithTimeout(callTimeout/2), shardRequest{group})
	return err == nil
}

// quorumLossHint returns the remedy for a group that has permanently lost its quorum.
func quorumLossHint(number uint32) string {
	if number == metaGroup {
		return "If a majority of nodes is permanently lost, see gesta recover"
	}
	return "If a majority of its nodes is permanently lost, remove them with --accept-data-loss"
}
