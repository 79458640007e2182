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

// Host is one node's part of a cluster.
type Host struct {
	o    Options
	meta *meta.Meta

	mu       sync.RWMutex
	id       Identity
	known    map[uint64]string // addresses of replicas, as far as the meta group does not tell
	told     map[uint64]string // those that nodes gave of themselves
	shards   map[uint32]*hosted
	stopped  map[uint32]stopped // replicas that do not open
	opened   bool               // the meta group is
	waits    waits
	chosen   []uint64 // with whom this node would found a cluster; see gather
	own      Health
	heard    map[uint64]heard
	tallies  map[uint32]*tally
	active   map[seat]time.Time  // when a replica was last seen to be, where its group is led here
	left     map[uint32]bool     // shards that do without the replica whose folder is here
	forsaken map[uint32]forsaken // run's alone

	removing chan struct{}     // holds something while it is decided whether a node may go
	tending  sync.Mutex        // while the members of a group are changed, or asked for
	spared   map[uint32]spared // by group; tending is held

	lineages map[uint32]*shard.Lineage
	claimed  map[uint32]bool // shards whose folders are being changed as a whole; see claim
	pace     shard.Pace      // of catching up
	scrubs   shard.Pace
	turns    *replica.Turns

	leads   map[uint32]leadership // by group; run's alone
	waited  time.Time             // when it was last told that a shard cannot be rescued yet; run's alone
	arrival arrival
	opening time.Time // when Open began to open the groups

	stopping   atomic.Bool
	recovering atomic.Bool  // until a forced recovery has ended, which removes all other nodes
	unmarked   atomic.Int64 // when topics could not be marked, in nanoseconds; 0: they could
	low        atomic.Pointer[errs.Error]
	serving    atomic.Pointer[map[string]served] // by kind
	leaders    atomic.Pointer[map[uint32]uint64] // by shard, as the other nodes say
	counting   sync.Mutex                        // while what is said is noted
	placed     map[uint32]placed                 // counting is held
	words      map[uint32]word                   // what the newest leader of each shard has said of it, however long ago; counting is held

	// ledAt is when the meta group's leader was heard last.
	ledAt atomic.Pointer[time.Time]

	nudged  chan struct{}
	stop    context.CancelFunc
	context context.Context
	running sync.WaitGroup
	once    sync.Once
}

// New makes a host that answers its peers from now on; Open makes it one of them.
func New(o Options) *Host {
	h := &Host{
		o: o, id: o.Identity, known: map[uint64]string{}, told: map[uint64]string{}, shards: map[uint32]*hosted{}, stopped: map[uint32]stopped{}, claimed: map[uint32]bool{}, lineages: map[uint32]*shard.Lineage{},
		scrubs: shard.Budget(scrubRate), heard: map[uint64]heard{}, leads: map[uint32]leadership{}, active: map[seat]time.Time{}, left: map[uint32]bool{}, forsaken: map[uint32]forsaken{}, spared: map[uint32]spared{}, removing: make(chan struct{}, 1), words: map[uint32]word{}, placed: map[uint32]placed{},
		tallies: map[uint32]*tally{}, nudged: make(chan struct{}, 1), arrival: arrival{behind: map[uint32]bool{}},
	}
	h.pace = shard.Varying(func() int64 { return catchUpRate(h.Nodes()) })
	h.turns = replica.NewTurns()
	h.serving.Store(&map[string]served{})
	h.leaders.Store(&map[uint32]uint64{})
	h.context, h.stop = context.WithCancel(context.Background())
	return h
}

// Open forms or finds the cluster, and opens what this node holds of it. A founder of a cluster of one returns when its groups serve;
// any other may return before there is a leader.
func (h *Host) Open(ctx context.Context) error {
	if err := h.form(ctx); err != nil {
		return err
	}
	id := h.identity()
	h.o.Transport.SetCluster(id.Cluster)
	voters := founders(id.Founders)
	if len(voters) == 0 {
		voters = []uint64{id.Replica} // a folder from before there were clusters
	}
	h.opening = h.o.Clock.Now()
	var err error
	h.meta, err = meta.Open(meta.Options{
		FS: h.o.FS, Dir: h.o.Dir("meta"), Replica: id.Replica, Voters: h.begins(metaGroup, voters), Topics: h.o.Limits.Topics, Clock: h.o.Clock,
		Logger: h.o.Logger.With("group", "meta"), Send: h.sender(metaGroup), Forward: h.proposeAt, Borrow: h.borrow, Poisoned: h.o.Listener.poisoned, Changed: h.nudge,
		Hold: func() error { return h.hold(metaGroup) }, Complete: func() bool { return len(h.Absent()) == 0 }, Closed: id.Closed,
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
	if err := h.useless(); err != nil && h.o.Recovered == nil {
		return err
	}
	if h.o.Recovered != nil {
		if err := h.recover(ctx); err != nil {
			return fmt.Errorf("complete forced recovery: %w", err)
		}
		h.recovering.Store(false)
	}
	h.arrive()
	h.running.Go(h.run)
	h.running.Go(h.beginClosed)
	h.learnRemains()
	h.running.Go(h.seek)
	return nil
}

func (h *Host) identity() Identity {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return h.id
}

// Identity is what the folder knows of itself and its cluster.
func (h *Host) Identity() Identity { return h.identity() }

// Meta is the meta group; nil before Open.
func (h *Host) Meta() *meta.Meta { return h.meta }

// ready gives the meta group once the node belongs to a cluster.
func (h *Host) ready() (*meta.Meta, error) {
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

// Local is the replica of a shard on this node; nil: there is none.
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

// Deliver takes messages for a group here; without one they are lost.
func (h *Host) Deliver(group uint32, ms []*pb.Message) {
	if group == metaGroup {
		if m, err := h.ready(); err == nil {
			m.Deliver(ms)
		}
		return
	}
	if s := h.Local(group); s != nil {
		s.Deliver(ms)
	}
}

// Unreachable tells that messages to a replica may be lost.
func (h *Host) Unreachable(group uint32, to uint64) {
	if group == metaGroup {
		if m, err := h.ready(); err == nil {
			m.Unreachable(to)
		}
		return
	}
	if s := h.Local(group); s != nil {
		s.Unreachable(to)
	}
}

// Serving waits until a shard has a replica here that answers, or is known not to, or ctx ends.
func (h *Host) Serving(ctx context.Context, number uint32) error {
	tick := time.NewTicker(lookEvery / 20)
	defer tick.Stop()
	for h.Local(number) == nil {
		if h.Stopped(number) != nil {
			return h.useless()
		}
		select {
		case <-ctx.Done():
			return errs.New(errs.Unavailable, "shard %d is not open: %w", number, ctx.Err())
		case <-tick.C:
		}
	}
	return h.Local(number).Barrier(ctx)
}

func (h *Host) nudge() {
	select {
	case h.nudged <- struct{}{}:
	default:
	}
}

// Close stops this node's part. Leadership is handed over before, by Drain.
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

// Drain hands the leadership of every group here to others. It returns when none is led here for which there is another leader, or ctx ends.
func (h *Host) Drain(ctx context.Context) error {
	h.stopping.Store(true)
	if h.meta == nil || h.Alone() {
		return nil
	}
	// The others must know first: the leader that is wanted would get the leadership back.
	h.complain("announce shutdown to the cluster", h.registerWithin(ctx))
	tick := time.NewTicker(lookEvery / 10)
	defer tick.Stop()
	for {
		led := 0
		for _, g := range h.groups() {
			next := h.heir(&g)
			if next != 0 || g.leads() && g.Members == nil { // it leads since a moment, and does not know yet how the others are
				led++
			}
			if next != 0 && h.yields(&g) {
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
