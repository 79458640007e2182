package sim

import (
	"errors"
	"fmt"
	mrand "math/rand/v2"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/replica"
)

// MetaStats counts the events of a meta group run.
type MetaStats struct {
	Acked, Rejected, Unknown, Forwarded, ResponsesLost, Crashes, Killed, Elections, Installed int
	// FullyObserved counts the runs in which every log entry was observed. Only these have all outcomes checked.
	FullyObserved int
	Reads         ReadStats
}

// metaSim is the state of one meta group run.
type metaSim struct {
	cfg           Config
	rng           *mrand.Rand
	nodes         []*metaNode
	net           []*pb.Message
	calls         []*forwardedCall // forwarded updates and their responses
	cut           map[[2]uint64]bool
	clients       []*metaClient
	history       []*cursorUpdate
	seen          map[uint64]replica.Entry
	states        map[uint64]string // the state that was first seen at each index
	leaders       map[uint64]uint64
	moment        int64
	faultsStopped bool
	reads         readChecker
	stats         MetaStats
}

// RunMeta runs one seed of the meta group simulation. The error describes the violated invariant.
func RunMeta(cfg Config) (stats MetaStats, err error) {
	c := &metaSim{cfg: cfg, rng: mrand.New(mrand.NewPCG(cfg.Seed, 11)), cut: map[[2]uint64]bool{}, seen: map[uint64]replica.Entry{}, states: map[uint64]string{}, leaders: map[uint64]uint64{}}
	defer seeded(cfg.Seed)()
	err = runTraced(cfg, c.run, c.trace, c.describe)
	return c.stats, err
}

func (c *metaSim) run() error {
	for i := range c.cfg.Nodes {
		s := &metaNode{id: uint64(i + 1), disk: crashfs.New(c.rng.Uint64())}
		c.nodes = append(c.nodes, s)
		if err := c.start(s); err != nil {
			return err
		}
	}
	for i := range 4 {
		c.clients = append(c.clients, &metaClient{c: c, number: i})
	}
	for range c.cfg.Steps {
		if err := c.act(); err != nil {
			return err
		}
	}
	if err := c.settle(); err != nil {
		return err
	}
	return c.linearizable()
}

// act performs one random action.
func (c *metaSim) act() error {
	s := c.nodes[c.rng.IntN(len(c.nodes))]
	if s.powerCutPending && s.meta != nil && c.rng.IntN(100) == 0 {
		return c.end(s, true)
	}
	if c.cfg.Reads && c.rng.IntN(40) == 0 {
		return c.read(s)
	}
	switch x := c.rng.IntN(1000); {
	case x < 450:
		return c.deliver()
	case x < 650:
		return c.store(s)
	case x < 710:
		return c.tick(s)
	case x < 830:
		return c.clients[c.rng.IntN(len(c.clients))].act()
	case x < 960:
		return c.advanceCall()
	case x < 970:
		return c.mark(s)
	case x < 978:
		return c.crash(s)
	case x < 986:
		return c.restart(s)
	case x < 990:
		c.partition(s)
	case x < 994:
		clear(c.cut)
	case x < 996:
		return c.transfer(s)
	}
	return nil
}

func (c *metaSim) trace(format string, args ...any) {
	if c.cfg.Trace != nil {
		fmt.Fprintf(c.cfg.Trace, format+"\n", args...)
	}
}

// settle stops all faults and runs until the group has converged.
func (c *metaSim) settle() error {
	c.trace("settle")
	c.faultsStopped = true
	clear(c.cut)
	for _, s := range c.nodes {
		if err := c.restart(s); err != nil {
			return err
		}
	}
	for i := range 40_000 {
		s := c.nodes[i%len(c.nodes)]
		err := errors.Join(c.store(s), c.deliver(), c.advanceCall())
		if i%20 == 0 {
			err = errors.Join(err, c.tick(c.nodes[i/20%len(c.nodes)]))
		}
		for _, k := range c.clients {
			if i%50 == 0 && k.current != nil {
				err = errors.Join(err, k.act())
			}
		}
		if err != nil {
			return err
		}
		if i%100 == 99 && c.hasConverged() {
			return nil
		}
	}
	return errs.New(errs.Internal, "the group did not converge")
}

func (c *metaSim) hasConverged() bool {
	for _, k := range c.clients {
		if k.current != nil {
			return false
		}
	}
	first := c.nodes[0].meta.Status()
	for _, s := range c.nodes {
		st := s.meta.Status()
		if st.Leader == 0 || st.Applied != first.Applied || st.Applied != st.Last {
			return false
		}
	}
	return true
}
