package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/shard"
)

// Host is one node's part of a cluster. It owns the node's replicas of the meta group and of the shards.
//
// Host itself only wires its components together, starts and stops them, and assembles the node's health report. The
// embedded components provide the rest of its exported methods. A component depends only on those listed before it;
// calls in the other direction go through the RPC table that New builds.
type Host struct {
	o    Options
	once sync.Once // guards Close

	// This node and its peers.
	life lifecycle
	roster
	addressBook
	healthTracker
	peerRPC
	prober prober
	bootstrapper

	// The local replicas.
	replicaSet
	groupTracker
	repairer repairer
	manager  replicaManager

	// Decisions about the groups and the cluster.
	leaderManager
	members memberManager
	rescuer rescuer
	nodeRemover
	stalls stallTracker
	readiness
	admin
	reconciler reconciler
}

// New returns a host that can already answer its peers. Call Open to make it a cluster member.
func New(o Options) *Host {
	h := &Host{o: o}
	h.life = lifecycle{wakeCh: make(chan struct{}, 1)}
	h.roster = roster{o: &h.o, self: o.Identity.Replica, id: o.Identity}
	h.addressBook = addressBook{
		roster: &h.roster, knownAddrs: map[uint64]string{}, selfReported: map[uint64]string{},
	}
	h.healthTracker = healthTracker{
		o: &h.o, roster: &h.roster, peerReports: map[uint64]peerReport{},
		placements: map[uint32]placementRecord{}, leaderReports: map[uint32]leaderReport{},
	}
	h.peerRPC = peerRPC{o: &h.o, roster: &h.roster, health: &h.healthTracker, local: new(peer.Mux)}
	h.prober = prober{o: &h.o, life: &h.life, roster: &h.roster, addrs: &h.addressBook, rpc: &h.peerRPC}
	h.bootstrapper = bootstrapper{
		o: &h.o, life: &h.life, roster: &h.roster, addrs: &h.addressBook, rpc: &h.peerRPC, prober: &h.prober,
	}

	h.replicaSet = replicaSet{
		o: &h.o, life: &h.life, roster: &h.roster, health: &h.healthTracker,
		shards: map[uint32]*hostedShard{}, stopped: map[uint32]openFailure{},
		claimed: map[uint32]bool{}, lineages: map[uint32]*shard.Lineage{},
	}
	h.groupTracker = groupTracker{
		o: &h.o, roster: &h.roster, replicas: &h.replicaSet,
		stats: map[uint32]*groupStats{}, active: map[replicaKey]time.Time{},
	}
	h.repairer = repairer{
		o: &h.o, life: &h.life, roster: &h.roster, rpc: &h.peerRPC,
		scrubLimiter:   shard.NewRateLimiter(scrubRate),
		catchUpLimiter: shard.NewDynamicRateLimiter(func() int64 { return catchUpRate(h.Nodes()) }),
	}
	h.manager = replicaManager{
		o: &h.o, life: &h.life, roster: &h.roster, health: &h.healthTracker, rpc: &h.peerRPC,
		replicas: &h.replicaSet, repairer: &h.repairer,
		topics: topicMarker{o: &h.o, life: &h.life, roster: &h.roster}, scheduler: replica.NewWriteScheduler(),
		dropped: map[uint32]bool{}, movedShards: map[uint32]movedShard{},
	}

	h.leaderManager = leaderManager{
		o: &h.o, life: &h.life, roster: &h.roster, health: &h.healthTracker, replicas: &h.replicaSet,
		leaderships: map[uint32]leadership{},
	}
	h.members = memberManager{
		o: &h.o, roster: &h.roster, groups: &h.groupTracker, leaders: &h.leaderManager,
		removalLocks: map[removalLockKey]removalLock{},
	}
	h.rescuer = rescuer{
		o: &h.o, life: &h.life, roster: &h.roster, rpc: &h.peerRPC, replicas: &h.replicaSet, manager: &h.manager,
	}
	h.nodeRemover = nodeRemover{
		o: &h.o, roster: &h.roster, health: &h.healthTracker, rpc: &h.peerRPC, replicas: &h.replicaSet,
		groups: &h.groupTracker, removing: make(chan struct{}, 1),
	}
	h.stalls = stallTracker{o: &h.o, health: &h.healthTracker, replicas: &h.replicaSet, groups: &h.groupTracker, leaders: &h.leaderManager}
	h.readiness = readiness{
		o: &h.o, life: &h.life, roster: &h.roster, health: &h.healthTracker, replicas: &h.replicaSet,
		groups: &h.groupTracker, stalls: &h.stalls, startup: startupProgress{behind: map[uint32]bool{}},
	}
	h.admin = admin{o: &h.o, roster: &h.roster, health: &h.healthTracker, rpc: &h.peerRPC, groups: &h.groupTracker}
	h.reconciler = reconciler{
		o: &h.o, life: &h.life, roster: &h.roster, addrs: &h.addressBook, health: &h.healthTracker, rpc: &h.peerRPC,
		prober: &h.prober, groups: &h.groupTracker, manager: &h.manager, leaders: &h.leaderManager,
		members: &h.members, rescuer: &h.rescuer,
	}

	h.life.ctx, h.life.stop = context.WithCancel(context.Background())
	h.healthTracker.serving.Store(&map[string]kindInfo{})
	h.healthTracker.leaders.Store(&map[uint32]uint64{})
	h.ServePeers(h.peerRPC.local)
	return h
}

// ServePeers registers the component that serves each RPC.
func (h *Host) ServePeers(mux *peer.Mux) {
	methodProbe.Handle(mux, h.prober.handleProbe)
	methodJoin.Handle(mux, h.bootstrapper.handleJoin)
	methodPropose.Handle(mux, h.peerRPC.handlePropose)
	methodMetaState.Handle(mux, h.peerRPC.handleMetaState)
	methodRemove.Handle(mux, h.nodeRemover.handleRemove)
	methodTransfer.Handle(mux, h.admin.handleTransfer)
	methodRemovalLock.Handle(mux, h.members.handleRemovalLock)
	methodProbeReplica.Handle(mux, h.replicaSet.handleProbeReplica)
	methodInstalled.Handle(mux, h.replicaSet.handleInstalled)
	methodDigests.Handle(mux, h.replicaSet.handleDigests)
	methodOffer.Handle(mux, h.replicaSet.handleOffer)
	methodSurvivorInfo.Handle(mux, h.rescuer.handleSurvivorInfo)
}

// Open bootstraps or joins the cluster and opens this node's replicas. In a single-node cluster it returns once the
// groups are serving. Otherwise it may return before a leader is elected.
func (h *Host) Open(ctx context.Context) error {
	if err := h.bootstrapper.bootstrapOrJoin(ctx); err != nil {
		return err
	}
	id := h.roster.Identity()
	h.o.Transport.SetCluster(id.Cluster)
	voters := founderIDs(id.Founders)
	if len(voters) == 0 {
		voters = []uint64{id.Replica} // the data directory predates clustering
	}
	h.life.openedAt = h.o.Clock.Now()
	var err error
	h.roster.meta, err = meta.Open(meta.Options{
		FS: h.o.FS, Dir: h.o.Dir("meta"), Clock: h.o.Clock, Logger: h.o.Logger.With("group", "meta"),
		Replica: id.Replica, Voters: h.roster.initialVoters(metaGroup, voters),
		MaxTopics: h.o.Limits.Topics, AccessEnforced: id.AccessEnforced,
		Send: h.peerRPC.sender(metaGroup), Forward: h.peerRPC.proposeAt, FetchState: h.peerRPC.fetchMetaState,
		Poisoned: h.o.Listener.poisoned, Changed: h.life.wake,
		RecordReplica: func() error { return h.roster.recordGroup(metaGroup) },
	})
	if err != nil {
		return err
	}
	if level, own := h.roster.meta.FeatureLevel(), h.o.Self.Feature; level > own {
		err := errs.New(errs.Unsupported, "cluster uses feature level %d, but this version of gesta supports only %d; run the previously installed version or a newer one", level, own)
		return errors.Join(err, h.roster.meta.Close())
	}
	h.life.recovering.Store(h.o.Recovered != nil)
	h.roster.markOpened()
	h.manager.openShards()
	if err := h.replicaSet.checkAnyShardOpen(); err != nil && h.o.Recovered == nil {
		return err
	}
	if h.o.Recovered != nil {
		if err := h.completeRecovery(ctx); err != nil {
			return fmt.Errorf("complete forced recovery: %w", err)
		}
		h.life.recovering.Store(false)
	}
	h.readiness.trackStartup()
	h.life.running.Go(h.reconciler.run)
	h.life.running.Go(h.bootstrapper.proposeEnforcedMode)
	h.addressBook.learnSalvagedAddrs()
	h.life.running.Go(h.prober.discoverPeers)
	return nil
}

// Close stops the host and closes its replicas. Call Drain first to transfer leadership.
func (h *Host) Close() error {
	var err error
	h.once.Do(func() {
		h.life.stop()
		h.life.running.Wait()
		for number, s := range h.replicaSet.openReplicas() {
			if e := s.Close(); e != nil {
				err = errors.Join(err, fmt.Errorf("close shard %d: %w", number, e))
			}
		}
		if h.roster.meta != nil {
			err = errors.Join(err, h.roster.meta.Close())
		}
	})
	return err
}

// Drain transfers the leadership of every locally led group to another node. It returns when no such group has an
// eligible successor, or when ctx is done. It waits briefly for a lagging follower to become eligible, and
// returns an error if none does.
func (h *Host) Drain(ctx context.Context) error {
	h.life.stopping.Store(true)
	if h.roster.meta == nil || h.roster.IsSingleNode() {
		return nil
	}
	// Announce the shutdown first. Otherwise the new leaders would hand leadership back to this node as the preferred
	// leader.
	logFailure(h.o.Logger, "announce shutdown to the cluster", h.reconciler.registerWithin(ctx))
	tick := time.NewTicker(reconcileInterval / 10)
	defer tick.Stop()
	wait := newSuccessorWait(ctx)
	for {
		pending, abandoned := 0, []uint32(nil)
		for _, g := range h.groupTracker.local() {
			switch next := h.leaderManager.successor(&g); {
			case next != 0:
				pending++
				wait.reset(g.number)
				if h.leaderManager.prepareTransfer(&g) {
					_ = g.control.Transfer(next)
				}
			case g.isLeader() && g.Members == nil: // a newly elected leader does not know its followers' progress yet
				pending++
			case !h.leaderManager.expectsSuccessor(&g):
			case wait.keepWaiting(g.number):
				pending++
			default:
				abandoned = append(abandoned, g.number)
			}
		}
		if pending == 0 {
			if len(abandoned) > 0 {
				return errs.New(errs.Unavailable, "cannot transfer the leadership of shards %v: no follower caught up in time to take over; each of these shards will hold an election", abandoned)
			}
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
}

// StaleRulesWarning reports the age of the access rules on a node that has lost contact with the cluster. It returns
// nil if the rules are current or are not enforced.
func (h *Host) StaleRulesWarning() (why []string) {
	if apart := h.IsolatedFor(); apart > 0 && h.AccessEnforced() {
		why = append(why, fmt.Sprintf("this node's access rules were last updated at least %s ago; tokens revoked and subjects blocked since then are still accepted", apart.Truncate(time.Second)))
	}
	return why
}
