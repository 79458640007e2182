package cluster

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/replica"
)

const (
	// proposeTimeout limits one change to the meta group's state.
	proposeTimeout = 2 * time.Second
	// maxMetaVoters is the maximum number of voters in the meta group. It tolerates two failures.
	maxMetaVoters = 5
	// leaderLostTimeout is how long a node goes without contact with the meta group's leader before it rediscovers its
	// peers and asks whether it was removed.
	leaderLostTimeout = 3 * time.Second
)

// reconciler runs the loop that drives the other components toward the desired state. It also registers this node in
// the meta group and, on that group's leader, updates the desired state. Its only state is local to run.
type reconciler struct {
	o       *Options
	life    *lifecycle
	roster  *roster
	addrs   *addressBook
	health  *healthTracker
	rpc     *peerRPC
	prober  *prober
	groups  *groupTracker
	manager *replicaManager
	leaders *leaderManager
	members *memberManager
	rescuer *rescuer
}

// run reconciles actual with desired state, periodically and on every change.
func (r *reconciler) run() {
	tick := time.NewTicker(reconcileInterval)
	defer tick.Stop()
	startedAt := r.o.Clock.Now()
	lastContact := startedAt // last contact with the meta group's leader
	r.health.recordLeaderContact(startedAt)
	var discovering, announcing atomic.Bool
	for {
		select {
		case <-r.life.ctx.Done():
			return
		case <-tick.C:
		case <-r.life.wakeCh:
		}
		leader, now := r.roster.meta.Status().Leader, r.o.Clock.Now()
		led := r.health.inContact(leader)
		lost := !led && now.Sub(lastContact) > leaderLostTimeout
		if (lost || r.hasUnresolvedPeers()) && discovering.CompareAndSwap(false, true) {
			r.life.running.Go(func() {
				r.prober.discoverPeers()
				discovering.Store(false)
			})
		}
		if silentPeers := r.health.unresponsivePeers(); len(silentPeers) > 0 && announcing.CompareAndSwap(false, true) {
			r.life.running.Go(func() {
				r.prober.announceTo(silentPeers)
				announcing.Store(false)
			})
		}
		switch {
		case lost && r.roster.meta.Stopped() != nil:
			err := r.refresh()
			if err == nil {
				r.health.recordLeaderContact(now)
			}
			logFailure(r.o.Logger, "refresh cluster metadata", err)
		case led:
			r.health.recordLeaderContact(now)
		case lost:
			r.checkRemoved()
		}
		if lost || led {
			lastContact = now
		}
		r.reconcile()
	}
}

// reconcile runs every reconciliation step once. A step that fails is retried in the next round.
func (r *reconciler) reconcile() {
	r.addrs.learnSalvagedAddrs()
	r.o.Transport.SetPeers(r.peers())
	r.manager.staggerTicks()
	r.health.recomputeFromReports()
	logFailure(r.o.Logger, "register this node", r.register())
	logFailure(r.o.Logger, "raise the feature level", r.reconcileFeatureLevel())
	logFailure(r.o.Logger, "recover a shard from its surviving replica", r.rescuer.recoverAsSurvivor())
	r.manager.openShards()
	r.manager.closeShards()
	r.manager.deleteMovedLogs()
	if r.roster.meta.Status().Role == replica.Leader {
		logFailure(r.o.Logger, "place shards", r.updateDesiredState())
	}
	for _, g := range r.groups.local() {
		r.groups.sampleGroup(&g)
		if g.isLeader() {
			r.groups.recordActive(&g)
			logFailure(r.o.Logger, "change Raft group membership", r.members.reconcileMembers(&g))
			r.leaders.transferLeadership(&g)
		}
		r.leaders.rejectAppends(&g, r.leaders.successor(&g))
	}
}

// peers returns the nodes to stay connected to: the other members and every replica that a local group refers to. After
// downtime, a node may be able to learn of a new member only from that member, if it has become the leader.
func (r *reconciler) peers() []uint64 {
	ids := r.roster.others()
	for _, g := range r.groups.local() {
		for _, id := range slices.Concat([]uint64{g.status.Leader}, g.conf.Voters, g.conf.VotersOutgoing, g.conf.Learners) {
			if _, removed := r.roster.meta.RemovedReplica(id); id != 0 && id != r.roster.self && !removed && !slices.Contains(ids, id) {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

// hasUnresolvedPeers reports whether the address of any member, or of a leader or voter of a local group, is unknown.
// This happens if power failed before that node registered, if its registration was lost with the meta group's state,
// or if it joined while this node was down. This node must reach a new leader to report which entries it lacks. A node
// that has moved also counts as unresolved until it registers its new address.
func (r *reconciler) hasUnresolvedPeers() bool {
	if slices.ContainsFunc(r.roster.others(), r.addrs.isUnresolved) {
		return true
	}
	for _, g := range r.groups.local() {
		if slices.ContainsFunc(append([]uint64{g.status.Leader}, g.conf.Voters...), r.addrs.isUnresolved) {
			return true
		}
	}
	return false
}

// logFailure logs a failed step, which the next reconciliation retries. It ignores transient errors.
func logFailure(log *slog.Logger, action string, err error) {
	switch errs.CodeOf(err) {
	case "", errs.NoLeader, errs.Busy, errs.UnknownOutcome, errs.Conflict:
	default:
		log.Warn("failed to "+action+"; retrying", "error", err)
	}
}

// refresh brings the local copy of the metadata up to date.
func (r *reconciler) refresh() error {
	ctx, cancel := r.life.proposeContext()
	defer cancel()
	return r.roster.meta.Refresh(ctx)
}

// register writes this node's current description to the meta group.
func (r *reconciler) register() error { return r.registerWithin(r.life.ctx) }

// registerWithin writes this node's description to the meta group if it has changed and there is a leader. If the node
// turns out to have been removed, it reports that instead.
func (r *reconciler) registerWithin(ctx context.Context) error {
	previous, known := r.roster.meta.Member(r.roster.self)
	now := r.o.Self
	now.Stopping = r.life.stopping.Load()
	now.Joined, now.Draining = previous.Joined, previous.Draining
	if known && previous == now || r.roster.meta.Status().Leader == 0 {
		return nil
	}
	if node, removed := r.roster.meta.RemovedReplica(r.roster.self); removed {
		r.notifyRemoved(node)
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	return r.roster.meta.PutMember(ctx, now)
}

// notifyRemoved calls Options.Removed, which shuts this node down.
func (r *reconciler) notifyRemoved(node string) {
	if r.o.Removed != nil {
		r.o.Removed(errs.New(errs.Unavailable, "node %s was removed from the cluster and is shutting down; it can rejoin as a new node with an empty data directory", node))
	}
}

// checkRemoved asks the other nodes whether this node was removed. The node has to ask, because a Raft group sends
// nothing to a replica that it has dropped.
func (r *reconciler) checkRemoved() {
	for _, id := range r.roster.others() { // includes the founders, since the members may not be known yet
		addr, known := r.addrs.Addr(id)
		if !known {
			continue
		}
		_, err := methodJoin.Send(r.life.ctx, r.rpc.addr(addr), joinRequest{Member: r.o.Self, Cluster: r.roster.Identity().Cluster})
		if e := errs.As(err); err != nil && e.Code == errs.Exists && e.Details["removed"] != "" {
			r.notifyRemoved(r.o.Self.Node)
			return
		}
	}
}
