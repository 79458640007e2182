package cluster

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/meta"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/shard"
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

// run reconciles actual with desired state, periodically and on every change.
func (h *Host) run() {
	tick := time.NewTicker(reconcileInterval)
	defer tick.Stop()
	began := h.o.Clock.Now()
	lastContact := began // last contact with the meta group's leader
	h.leaderSeenAt.Store(&began)
	var discovering, announcing atomic.Bool
	for {
		select {
		case <-h.context.Done():
			return
		case <-tick.C:
		case <-h.wakeCh:
		}
		leader, now := h.meta.Status().Leader, h.o.Clock.Now()
		led := h.inContact(leader)
		lost := !led && now.Sub(lastContact) > leaderLostTimeout
		if (lost || h.hasUnresolvedPeers()) && discovering.CompareAndSwap(false, true) {
			h.running.Go(func() {
				h.discoverPeers()
				discovering.Store(false)
			})
		}
		if silentPeers := h.silentPeers(); len(silentPeers) > 0 && announcing.CompareAndSwap(false, true) {
			h.running.Go(func() {
				h.announceTo(silentPeers)
				announcing.Store(false)
			})
		}
		switch {
		case lost && h.meta.Stopped() != nil:
			err := h.refresh()
			if err == nil {
				h.leaderSeenAt.Store(&now)
			}
			h.logFailure("refresh cluster metadata", err)
		case led:
			h.leaderSeenAt.Store(&now)
		case lost:
			h.checkRemoved()
		}
		if lost || led {
			lastContact = now
		}
		h.reconcile()
	}
}

func (h *Host) reconcile() {
	h.learnSalvagedAddrs()
	h.o.Transport.SetPeers(h.peers())
	h.staggerTicks()
	h.digestReports()
	h.logFailure("register this node", h.register())
	h.logFailure("recover a shard from its surviving replica", h.recoverAsSurvivor())
	h.openShards()
	h.closeShards()
	h.deleteMovedLogs()
	if h.meta.Status().Role == replica.Leader {
		h.logFailure("place shards", h.updateDesiredState())
	}
	for _, g := range h.groups() {
		h.sampleGroup(&g)
		if g.leads() {
			h.recordActive(&g)
			h.logFailure("change Raft group membership", h.reconcileMembers(&g))
			h.transferLeadership(&g)
		}
		h.refuseAppends(&g, h.successor(&g))
	}
}

// staggerTicks spreads the Raft ticks of the nodes evenly over the tick interval.
func (h *Host) staggerTicks() {
	ids := append(h.others(), h.id.Replica)
	slices.Sort(ids)
	h.turns.Shift(shard.TickEvery * time.Duration(slices.Index(ids, h.id.Replica)) / time.Duration(len(ids)))
}

// peers returns the nodes to stay connected to: the other members and every replica that a local group refers to. After
// downtime, a node may be able to learn of a new member only from that member, if it has become the leader.
func (h *Host) peers() []uint64 {
	ids := h.others()
	for _, g := range h.groups() {
		for _, id := range slices.Concat([]uint64{g.status.Leader}, g.conf.Voters, g.conf.VotersOutgoing, g.conf.Learners) {
			if _, gone := h.meta.Gone(id); id != 0 && id != h.id.Replica && !gone && !slices.Contains(ids, id) {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

func (h *Host) others() (ids []uint64) {
	for _, m := range h.meta.Members() {
		if m.Replica != h.id.Replica {
			ids = append(ids, m.Replica)
		}
	}
	for _, id := range founderIDs(h.identity().Founders) { // some may not have registered yet
		if _, gone := h.meta.Gone(id); !gone && id != h.id.Replica && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	for _, m := range h.meta.SalvagedMembers() {
		if m.Replica != h.id.Replica && !slices.Contains(ids, m.Replica) {
			ids = append(ids, m.Replica)
		}
	}
	return ids
}

// learnSalvagedAddrs recovers peer addresses from the meta group state that was salvaged after corruption.
func (h *Host) learnSalvagedAddrs() {
	for _, m := range h.meta.SalvagedMembers() {
		if _, known := h.Addr(m.Replica); !known {
			h.learnAddr(m.Replica, m.Peer)
		}
	}
}

// logFailure logs a failed step, which the next reconciliation retries. It ignores transient errors.
func (h *Host) logFailure(action string, err error) {
	switch errs.CodeOf(err) {
	case "", errs.NoLeader, errs.Busy, errs.UnknownOutcome, errs.Conflict:
	default:
		h.o.Logger.Warn("failed to "+action+"; retrying", "error", err)
	}
}

func (h *Host) proposeContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(h.context, proposeTimeout)
}

// refresh brings the local copy of the metadata up to date.
func (h *Host) refresh() error {
	ctx, cancel := h.proposeContext()
	defer cancel()
	return h.meta.Refresh(ctx)
}

// register writes this node's current description to the meta group.
func (h *Host) register() error { return h.registerWithin(h.context) }

func (h *Host) registerWithin(ctx context.Context) error {
	was, known := h.meta.Member(h.id.Replica)
	now := h.o.Self
	now.Stopping = h.stopping.Load()
	now.Joined, now.Draining = was.Joined, was.Draining
	if known && was == now || h.meta.Status().Leader == 0 {
		return nil
	}
	if node, gone := h.meta.Gone(h.id.Replica); gone {
		h.notifyRemoved(node)
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	return h.meta.PutMember(ctx, now)
}

func (h *Host) notifyRemoved(node string) {
	if h.o.Removed != nil {
		h.o.Removed(errs.New(errs.Unavailable, "node %s was removed from the cluster and is shutting down; it can rejoin as a new node with an empty data directory", node))
	}
}

// checkRemoved asks the other nodes whether this node was removed. The node has to ask, because a Raft group sends
// nothing to a replica that it has dropped.
func (h *Host) checkRemoved() {
	for _, id := range h.others() { // includes the founders, since the members may not be known yet
		addr, known := h.Addr(id)
		if !known {
			continue
		}
		err := h.callAddr(h.context, addr, methodJoin, joinRequest{Member: h.o.Self, Cluster: h.identity().Cluster}, &joinResponse{})
		if e := errs.As(err); err != nil && e.Code == errs.Exists && e.Details["removed"] != "" {
			h.notifyRemoved(h.o.Self.Node)
			return
		}
	}
}

// updateDesiredState runs on the meta group's leader. It chooses shard placements, preferred leaders and the feature
// level.
func (h *Host) updateDesiredState() error {
	ctx, cancel := h.proposeContext()
	defer cancel()
	shards, members := h.meta.Shards(), h.meta.Members()
	if _, founded := h.meta.Shard(firstShard); !founded {
		return h.createFirstShard(ctx)
	}
	before := slices.Clone(shards)
	for i, s := range shards {
		shards[i].Replicas = place(s, members, shards, h.isRemoved, h.isReachable)
	}
	leaders := chooseLeaders(shards, members)
	for i, s := range shards {
		was := before[i]
		s.Leader = leaders[s.Number]
		s.Pinned = was.Pinned && was.Leader == s.Leader
		if slices.Equal(was.Replicas, s.Replicas) && was.Leader == s.Leader {
			continue
		}
		if err := h.meta.PlaceShard(ctx, s, was.Replicas); err != nil {
			return err
		}
	}
	if err := h.rescue(ctx); err != nil {
		return err
	}
	return h.raiseFeatureLevel(ctx)
}

// createFirstShard creates the cluster's initial shard on the founders.
func (h *Host) createFirstShard(ctx context.Context) error {
	members, registered := h.founderMembers()
	if !registered && len(members) > h.o.Factor && h.o.Clock.Now().Sub(h.openedAt) < founderWaitTimeout {
		return nil
	}
	s, err := h.placeNewShard(meta.Shard{Number: firstShard, Factor: h.o.Factor}, members)
	if err != nil {
		return err
	}
	return h.meta.PutShard(ctx, s, 0)
}

// raiseFeatureLevel raises the feature level to the highest one that every member supports and that needs no operator
// request. It waits for all founders, which are members even before they register.
func (h *Host) raiseFeatureLevel(ctx context.Context) error {
	level := min(h.meta.Lowest(), meta.FeatureAutomatic)
	if level <= h.meta.Feature() || len(h.Absent()) > 0 {
		return nil
	}
	if err := h.meta.Raise(ctx, level); err != nil {
		return err
	}
	h.o.Logger.Info("raised the cluster feature level; older versions can no longer join", "feature_level", level)
	return nil
}

// reconcileMembers moves the membership of a locally led group one step toward the desired state.
func (h *Host) reconcileMembers(g *group) error {
	h.membershipMu.Lock()
	defer h.membershipMu.Unlock()
	wanted, maxVoters := h.desiredReplicas(g)
	// A replica on a removed node is about to be reassigned, so wait for the new placement.
	if h.isRemovalLocked(g.number) || slices.ContainsFunc(wanted, h.isRemoved) {
		return nil
	}
	step := g.Next(wanted, maxVoters)
	if step.Transfer != 0 {
		if !h.prepareTransfer(g) {
			return nil
		}
		return g.control.Transfer(step.Transfer)
	}
	if len(step.Changes) == 0 {
		return nil
	}
	h.logChanges(g, step.Changes)
	return g.control.ChangeConf(step.Changes...)
}

func (h *Host) logChanges(g *group, changes []replica.ConfChange) {
	names := map[replica.Change][]string{}
	for _, c := range changes {
		names[c.Change] = append(names[c.Change], h.name(c.ID))
	}
	for _, entry := range []struct {
		change replica.Change
		what   string
	}{
		{replica.AddLearner, "adding a replica"}, {replica.AddVoter, "promoting caught-up replicas to voters"}, {replica.Remove, "removing a replica"},
	} {
		if names := names[entry.change]; len(names) > 0 {
			h.o.Logger.Info(entry.what, "group", g.number, "replicas", names)
		}
	}
}

func (h *Host) isRemoved(id uint64) bool {
	_, gone := h.meta.Gone(id)
	return gone
}

// desiredReplicas returns a group's desired replicas and the maximum number of voters among them.
func (h *Host) desiredReplicas(g *group) (ids []uint64, maxVoters int) {
	if g.number != metaGroup {
		s, _ := h.meta.Shard(g.number)
		return s.Replicas, len(s.Replicas)
	}
	for _, m := range g.Members { // keep founders that have not registered yet
		if _, gone := h.meta.Gone(m.ID); !gone {
			ids = append(ids, m.ID)
		}
	}
	for _, m := range h.meta.Members() {
		if !slices.Contains(ids, m.Replica) {
			ids = append(ids, m.Replica)
		}
	}
	return ids, maxMetaVoters
}

// minLeadTime is how long a leader waits before it hands leadership back to the preferred leader. The health report
// that shows why that replica lost leadership may be a second late, and the delay keeps leadership from following a
// flapping node.
const minLeadTime = 2 * time.Second

// leadership records when this node became a group's leader.
type leadership struct {
	term  uint64
	since time.Time
}

// ledFor returns how long this node has led a group in the current term. Only run may call it.
func (h *Host) ledFor(g *group) time.Duration {
	now := h.o.Clock.Now()
	if h.leads[g.number].term != g.status.Term {
		h.leads[g.number] = leadership{g.status.Term, now}
	}
	return now.Sub(h.leads[g.number].since)
}

// transferLeadership hands a locally led group to its preferred leader, or to any eligible voter if this node should
// step down.
func (h *Host) transferLeadership(g *group) {
	reason, led := h.stepDownReason(), h.ledFor(g)
	preferred := uint64(0)
	if s, ok := h.meta.Shard(g.number); ok && g.number != metaGroup && (led > minLeadTime || reason != "") {
		preferred = s.Leader
	}
	next := g.Leader(preferred, h.unfitLeaders(reason != "" && reason != reasonSlowDisk), reason != "")
	if next == 0 || !h.prepareTransfer(g) {
		return
	}
	if next != preferred {
		h.o.Logger.Warn("transferring leadership", "group", g.number, "to", h.name(next), "reason", reason)
	}
	_ = g.control.Transfer(next)
}

// prepareTransfer stops the work that runs on a group's local leader, and reports whether leadership can be transferred
// now. If not, the next reconciliation retries.
func (h *Host) prepareTransfer(g *group) bool {
	return g.number == metaGroup || h.o.Yield == nil || h.o.Yield(g.number)
}

// successor returns the best voter that is fit to take over, or 0 if this node is not the leader or there is no such
// voter.
func (h *Host) successor(g *group) uint64 {
	if !g.leads() {
		return 0
	}
	return g.Successor(h.unfitLeaders(true))
}

func (h *Host) name(id uint64) string {
	if n := h.Name(id); n != "" || id == 0 {
		return n
	}
	if n, gone := h.meta.Gone(id); gone {
		return n + " (removed)"
	}
	for _, f := range h.identity().Founders {
		if f.Replica == id && f.Node != "" {
			return f.Node
		}
	}
	return "unknown"
}

// Known is like Name, but is safe to call before the node has joined a cluster.
func (h *Host) Known(id uint64) string {
	if _, err := h.openedMeta(); err != nil {
		return ""
	}
	return h.Name(id)
}

// Name returns the name of a replica's node, or "" if it is unknown.
func (h *Host) Name(id uint64) string {
	if id == h.id.Replica {
		return h.o.Self.Node
	}
	m, _ := h.meta.Member(id)
	return m.Node
}
