package sim

import (
	"errors"
	mrand "math/rand/v2"
	"time"

	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/replica"
)

// CopiesStats counts the events of a run with stale copies.
type CopiesStats struct {
	Stats
	// Created and Restored count the copies of a node's disk. MissingEntries is the total number of entries that the
	// restored copies were missing.
	Created, Restored, MissingEntries int
}

// staleCopyRun holds a stale copy of one node's disk.
type staleCopyRun struct {
	w     *simulation
	node  *node
	disk  *crashfs.FS
	stats CopiesStats
}

// RunCopies runs one seed in which, in addition to the usual faults, one node's disk is occasionally restored from a
// stale copy. At each restore the other nodes remember an opening that the copy lacks, so no data may be lost.
func RunCopies(cfg Config) (CopiesStats, error) {
	w := &simulation{
		cfg: cfg, rng: mrand.New(mrand.NewPCG(cfg.Seed, 13)), now: time.Unix(1_700_000_000, 0), cut: map[[2]uint64]bool{},
		seen: map[uint64]replica.Entry{}, leaders: map[uint64]uint64{},
	}
	defer seeded(cfg.Seed)()
	defer w.close()
	a := &staleCopyRun{w: w}
	err := runTraced(cfg, a.run, w.trace, w.describe)
	a.stats.Stats = w.stats
	return a.stats, err
}

func (a *staleCopyRun) run() error {
	w := a.w
	for range w.cfg.Nodes {
		if err := w.start(w.newNode()); err != nil {
			return err
		}
	}
	a.node = w.nodes[w.rng.IntN(len(w.nodes))]
	w.corruptTailNode, w.corruptSealedNode = a.node, a.node // no other node loses data
	for i := range 4 {
		w.clients = append(w.clients, newClient(w, i))
	}
	for w.step = range w.cfg.Steps {
		err := w.act()
		if w.rng.IntN(100) == 0 {
			err = errors.Join(err, a.act())
		}
		if err = errors.Join(err, w.failed); err != nil {
			return err
		}
	}
	if err := w.settle(); err != nil {
		return err
	}
	return w.check()
}

// act copies the disk while the node is down, and restores the copy once the other nodes know a newer opening.
func (a *staleCopyRun) act() error {
	w, n := a.w, a.node
	switch {
	case a.disk == nil && n.shard == nil:
		a.disk = n.disk.Clone()
		a.stats.Created++
		w.trace("copy node %d", n.id)
	case a.disk != nil && n.shard != nil && a.peersKnowRun():
		return a.restore()
	}
	return nil
}

// peersKnowRun reports whether every other node knows the node's current opening.
func (a *staleCopyRun) peersKnowRun() bool {
	own, _ := a.node.shard.RunIDs()
	for _, o := range a.w.nodes {
		if o == a.node {
			continue
		}
		if o.shard == nil {
			return false
		}
		if _, peers := o.shard.RunIDs(); peers[a.node.id] != own {
			return false
		}
	}
	return true
}

func (a *staleCopyRun) restore() error {
	w, n := a.w, a.node
	was, _ := n.shard.LastStored()
	if err := w.cutPower(n); err != nil {
		return err
	}
	n.disk, a.disk = a.disk, nil
	w.trace("restore node %d from its copy", n.id)
	a.stats.Restored++
	if w.rng.IntN(2) == 0 {
		n.downUntil = w.step + w.rng.IntN(2000)
		return nil
	}
	if err := w.start(n); err != nil || n.shard == nil {
		return err
	}
	last, _ := n.shard.LastStored()
	a.stats.MissingEntries += int(max(was, last) - last)
	return nil
}
