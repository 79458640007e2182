package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/meta"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/shard"
)

// Host is one node's part of a cluster. It owns the node's replicas of the meta group and of the shards.
type Host struct {
	o    Options
	meta *meta.Meta

	mu           sync.RWMutex
	id           Identity
	knownAddrs   map[uint64]string // replica addresses, used if the meta group has none
	selfReported map[uint64]string // addresses that nodes reported for themselves
	shards       map[uint32]*hostedShard
	stopped      map[uint32]openFailure // replicas that failed to open
	opened       bool                   // whether the meta group is open
	wait         waitState
	chosen       []uint64 // this node's choice of founders; see discoveryRound
	ownHealth    Health
	peerReports  map[uint64]peerReport
	stats        map[uint32]*groupStats
	active       map[replicaKey]time.Time // when each replica of a locally led group was last active
	dropped      map[uint32]bool          // shards that have dropped the replica whose directory is here
	movedShards  map[uint32]movedShard    // owned by run

	removing     chan struct{}          // semaphore that serializes node removals
	membershipMu sync.Mutex             // held while changing or querying a group's membership
	removalLocks map[uint32]removalLock // by group; guarded by membershipMu

	lineages       map[uint32]*shard.Lineage
	claimed        map[uint32]bool // shards whose directory is claimed; see claim
	catchUpLimiter shard.Pace      // rate limit for catching up
	scrubLimiter   shard.Pace
	turns          *replica.Turns

	leads          map[uint32]leadership // by group; owned by run
	rescueLoggedAt time.Time             // when a blocked shard rescue was last logged; owned by run
	startup        startupProgress
	openedAt       time.Time // when Open started to open the groups

	stopping    atomic.Bool
	recovering  atomic.Bool  // set until a forced recovery has removed all other nodes
	useFailedAt atomic.Int64 // when marking topics as used last failed, in Unix nanoseconds, or 0
	lowDisk     atomic.Pointer[errs.Error]
	serving     atomic.Pointer[map[string]kindInfo] // by kind
	leaders     atomic.Pointer[map[uint32]uint64]   // by shard, as reported by the other nodes
	reportsMu   sync.Mutex                          // held by digestReports
	placements  map[uint32]placementRecord          // guarded by reportsMu
	// The latest report from each shard's newest leader, however old. Guarded by reportsMu.
	leaderReports map[uint32]leaderReport

	// leaderSeenAt is when this node was last in contact with the meta group's leader.
	leaderSeenAt atomic.Pointer[time.Time]

	wakeCh  chan struct{}
	stop    context.CancelFunc
	context context.Context
	running sync.WaitGroup
	once    sync.Once
}

// New returns a host that can already answer its peers. Call Open to make it a cluster member.
func New(o Options) *Host {
	h := &Host{
		o: o, id: o.Identity, knownAddrs: map[uint64]string{}, selfReported: map[uint64]string{}, shards: map[uint32]*hostedShard{}, stopped: map[uint32]openFailure{}, claimed: map[uint32]bool{}, lineages: map[uint32]*shard.Lineage{},
		scrubLimiter: shard.Budget(scrubRate), peerReports: map[uint64]peerReport{}, leads: map[uint32]leadership{}, active: map[replicaKey]time.Time{}, dropped: map[uint32]bool{}, movedShards: map[uint32]movedShard{}, removalLocks: map[uint32]removalLock{}, removing: make(chan struct{}, 1), leaderReports: map[uint32]leaderReport{}, placements: map[uint32]placementRecord{},
		stats: map[uint32]*groupStats{}, wakeCh: make(chan struct{}, 1), startup: startupProgress{behind: map[uint32]bool{}},
	}
	h.catchUpLimiter = shard.Varying(func() int64 { return catchUpRate(h.Nodes()) })
	h.turns = replica.NewTurns()
	h.serving.Store(&map[string]kindInfo{})
	h.leaders.Store(&map[uint32]uint64{})
	h.context, h.stop = context.WithCancel(context.Background())
	return h
}

// Open bootstraps or joins the cluster and opens this node's replicas. In a single-node cluster it returns once the
// groups are serving. Otherwise it may return before a leader is elected.
func (h *Host) Open(ctx context.Context) error {
	if err := h.bootstrapOrJoin(ctx); err != nil {
		return err
	}
	id := h.identity()
	h.o.Transport.SetCluster(id.Cluster)
	voters := founderIDs(id.Founders)
	if len(voters) == 0 {
		voters = []uint64{id.Replica} // the data directory predates clustering
	}
	h.openedAt = h.o.Clock.Now()
	var err error
	h.meta, err = meta.Open(meta.Options{
		FS: h.o.FS, Dir: h.o.Dir("meta"), Replica: id.Replica, Voters: h.initialVoters(metaGroup, voters), Topics: h.o.Limits.Topics, Clock: h.o.Clock,
		Logger: h.o.Logger.With("group", "meta"), Send: h.sender(metaGroup), Forward: h.proposeAt, Borrow: h.fetchMetaState, Poisoned: h.o.Listener.poisoned, Changed: h.wake,
		Hold: func() error { return h.recordGroup(metaGroup) }, Complete: func() bool { return len(h.Absent()) == 0 }, Closed: id.Closed,
	})
	if err != nil {
		return err
	}
	if level, own := h.meta.Feature(), h.o.Self.Feature; level > own {
		err := errs.New(errs.Unsupported, "cluster uses feature level %d, but this version of gesta supports only %d; run the previously installed version or a newer one", level, own)
		return errors.Join(err, h.meta.Close())
	}
	h.recovering.Store(h.o.Recovered != nil)
	h.mu.Lock()
	h.opened = true
	h.mu.Unlock()
	h.openShards()
	if err := h.checkAnyShardOpen(); err != nil && h.o.Recovered == nil {
		return err
	}
	if h.o.Recovered != nil {
		if err := h.recover(ctx); err != nil {
			return fmt.Errorf("complete forced recovery: %w", err)
		}
		h.recovering.Store(false)
	}
	h.trackStartup()
	h.running.Go(h.run)
	h.running.Go(h.proposeEnforcedMode)
	h.learnSalvagedAddrs()
	h.running.Go(h.discoverPeers)
	return nil
}

func (h *Host) identity() Identity {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return h.id
}

// Identity returns the identity of the data directory and its cluster.
func (h *Host) Identity() Identity { return h.identity() }

// Meta returns the meta group, or nil before Open.
func (h *Host) Meta() *meta.Meta { return h.meta }

// openedMeta returns the meta group, or an error if the node has not joined a cluster yet.
func (h *Host) openedMeta() (*meta.Meta, error) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	if !h.opened {
		return nil, errs.New(errs.Unavailable, "node %s has not joined a cluster yet; retry later", h.o.Self.Node)
	}
	return h.meta, nil
}

func (h *Host) sender(group uint32) func([]*pb.Message) {
	return func(ms []*pb.Message) { h.o.Transport.Send(group, ms) }
}

// Local returns this node's replica of a shard, or nil if it has none.
func (h *Host) Local(number uint32) *shard.Shard {
	h.mu.RLock()
	defer h.mu.RUnlock()
	if s := h.shards[number]; s != nil {
		return s.Shard
	}
	return nil
}

func (h *Host) locals() map[uint32]*shard.Shard {
	h.mu.RLock()
	defer h.mu.RUnlock()
	all := make(map[uint32]*shard.Shard, len(h.shards))
	for number, s := range h.shards {
		all[number] = s.Shard
	}
	return all
}

// Deliver passes Raft messages to a group's local replica. It drops them if there is none.
func (h *Host) Deliver(group uint32, ms []*pb.Message) {
	if group == metaGroup {
		if m, err := h.openedMeta(); err == nil {
			m.Deliver(ms)
		}
		return
	}
	if s := h.Local(group); s != nil {
		s.Deliver(ms)
	}
}

// Unreachable reports that messages to a replica may have been lost.
func (h *Host) Unreachable(group uint32, to uint64) {
	if group == metaGroup {
		if m, err := h.openedMeta(); err == nil {
			m.Unreachable(to)
		}
		return
	}
	if s := h.Local(group); s != nil {
		s.Unreachable(to)
	}
}

// Serving waits until a shard's local replica is serving, has failed to open, or ctx is done.
func (h *Host) Serving(ctx context.Context, number uint32) error {
	tick := time.NewTicker(reconcileInterval / 20)
	defer tick.Stop()
	for h.Local(number) == nil {
		if h.Stopped(number) != nil {
			return h.checkAnyShardOpen()
		}
		select {
		case <-ctx.Done():
			return errs.New(errs.Unavailable, "shard %d is not open: %w", number, ctx.Err())
		case <-tick.C:
		}
	}
	return h.Local(number).Barrier(ctx)
}

func (h *Host) wake() {
	select {
	case h.wakeCh <- struct{}{}:
	default:
	}
}

// Close stops the host and closes its replicas. Call Drain first to transfer leadership.
func (h *Host) Close() error {
	var err error
	h.once.Do(func() {
		h.stop()
		h.running.Wait()
		for number, s := range h.locals() {
			if e := s.Close(); e != nil {
				err = errors.Join(err, fmt.Errorf("close shard %d: %w", number, e))
			}
		}
		if h.meta != nil {
			err = errors.Join(err, h.meta.Close())
		}
	})
	return err
}

// Drain transfers the leadership of every locally led group to another node. It returns when no such group has an
// eligible successor, or when ctx is done.
func (h *Host) Drain(ctx context.Context) error {
	h.stopping.Store(true)
	if h.meta == nil || h.Alone() {
		return nil
	}
	// Announce the shutdown first. Otherwise the new leaders would hand leadership back to this node as the preferred
	// leader.
	h.logFailure("announce shutdown to the cluster", h.registerWithin(ctx))
	tick := time.NewTicker(reconcileInterval / 10)
	defer tick.Stop()
	for {
		led := 0
		for _, g := range h.groups() {
			next := h.successor(&g)
			// A newly elected leader does not know its followers' progress yet.
			if next != 0 || g.leads() && g.Members == nil {
				led++
			}
			if next != 0 && h.prepareTransfer(&g) {
				_ = g.control.Transfer(next)
			}
		}
		if led == 0 {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
}
