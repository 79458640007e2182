package sim

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/internal/shard"
)

// corruptSealed flips a bit in a sealed segment. The corruption must be detected, never served, and repaired from
// another node. Only one node per run is affected, so that the data is intact elsewhere.
func (w *simulation) corruptSealed(n *node) error {
	if w.cfg.Nodes < 3 || w.cfg.Members || n.shard == nil || w.corruptSealedNode != nil && w.corruptSealedNode != n {
		return nil
	}
	var sealed []seglog.Segment
	for _, s := range n.shard.Segments() {
		if s.Sealed && w.hasCopyElsewhere(n, s.First) {
			sealed = append(sealed, s)
		}
	}
	if len(sealed) == 0 {
		return nil
	}
	s := sealed[w.rng.IntN(len(sealed))]
	at := w.rng.Int64N(s.Bytes)
	w.trace("corrupt node %d: %s at %d", n.id, s.Name, at)
	w.corruptSealedNode = n
	w.stats.Corrupted++
	return n.disk.Flip(filepath.Join("data", s.Name), at)
}

func (w *simulation) hasCopyElsewhere(n *node, first uint64) bool {
	for _, o := range w.nodes {
		if o != n && o.shard != nil {
			for _, s := range o.shard.Segments() {
				if s.First == first && s.Sealed {
					return true
				}
			}
		}
	}
	return false
}

// peers connects a node's scrubber to the nodes that it can reach.
type peers struct {
	w *simulation
	n *node
}

func (p peers) Digests(context.Context, uint32) (map[uint64][]shard.SealedSegment, error) {
	all := map[uint64][]shard.SealedSegment{}
	for _, o := range p.w.nodes {
		if o != p.n && o.shard != nil && p.w.canReach(o, p.n) {
			all[o.id] = o.shard.SealedSegments()
		}
	}
	return all, nil
}

func (p peers) Offers(context.Context, uint32) (map[uint64]shard.Manifest, error) {
	all := map[uint64]shard.Manifest{}
	for _, o := range p.w.nodes {
		if o != p.n && o.shard != nil && p.w.canReach(o, p.n) {
			if m, err := o.shard.Manifest(); err == nil {
				all[o.id] = m
			}
		}
	}
	return all, nil
}

func (p peers) Source(_ uint32, id uint64) shard.Source { return &source{w: p.w, of: p.w.nodes[id-1]} }

// canReach reports whether two nodes can communicate in both directions.
func (w *simulation) canReach(a, b *node) bool {
	return !w.cut[[2]uint64{a.id, b.id}] && !w.cut[[2]uint64{b.id, a.id}]
}

func (w *simulation) scrubbing(n *node) shard.ScrubOptions {
	return shard.ScrubOptions{
		FS: n.faults, Dir: "data", Number: 1, Peers: peers{w, n}, Logger: slog.New(slog.DiscardHandler),
		Repaired: func(first uint64) {
			w.trace("node %d: segment %d was replaced", n.id, first)
			w.stats.Repaired++
		},
		OnCorruption: func(err error) {
			w.trace("node %d: %v", n.id, err)
			// with removals, a node must catch up before it can use compacted segments
			if w.converged || w.faultsStopped && !w.cfg.Removals {
				w.failed = errors.Join(w.failed, fmt.Errorf("node %d: corruption remains: %w", n.id, err))
			}
		},
	}
}

// scrub runs one scrub round on a node. A crash can interrupt any repair.
func (w *simulation) scrub(n *node) error {
	if n.shard == nil {
		return nil
	}
	crash := !w.faultsSuspended() && w.rng.IntN(10) == 0
	if crash {
		n.faults.FailNth(1 + w.rng.IntN(20))
	}
	shard.NewScrubber(w.scrubbing(n), n.shard).Round(context.Background())
	if crash {
		return w.killOrCutPower(n)
	}
	return nil
}

// handleCorruption scrubs the node if err is an expected corruption error, and returns any other error.
func (w *simulation) handleCorruption(n *node, err error) error {
	if err == nil || errs.CodeOf(err) != errs.Corrupt {
		return err
	}
	if n != w.corruptSealedNode {
		return fmt.Errorf("node %d reported corruption in intact data: %w", n.id, err)
	}
	w.stats.Detected++
	return w.scrub(n)
}

// repair tries to repair a directory that does not open. The node stays down if no peer with its segments is reachable,
// or if the power fails.
func (w *simulation) repair(n *node, cause error) (opens bool, err error) {
	if n != w.corruptSealedNode || errs.CodeOf(cause) != errs.Corrupt {
		return false, cause
	}
	crash := w.cfg.Removals && !w.faultsSuspended() && w.rng.IntN(4) == 0
	if crash {
		n.faults.FailNth(1 + w.rng.IntN(80))
	}
	repaired, err := shard.Repair(context.Background(), w.config(n), w.scrubbing(n), cause)
	if crash {
		w.trace("crash node %d during repair", n.id)
		w.stats.Crashes++
		n.disk = n.disk.Crash()
		return false, nil
	}
	w.trace("node %d: repaired %d segments: %v", n.id, repaired, err)
	w.stats.RepairedAtOpen += repaired
	if err == nil && repaired == 0 {
		return false, fmt.Errorf("cannot open or repair node %d: %w", n.id, cause)
	}
	return err == nil, nil
}

// corruptTail corrupts a node's active segment so that acknowledged entries are truncated, which the group must survive
// through the doubt rule. Only one node per run is affected. Sometimes the corruption is in the last batch, where it
// looks like a torn write.
func (w *simulation) corruptTail(n *node, active seglog.Segment) {
	if w.cfg.Nodes < 3 || w.corruptTailNode != nil && w.corruptTailNode != n || w.rng.IntN(3) > 0 || !w.canTolerateLoss(n) {
		return
	}
	reach := int64(60)
	if w.rng.IntN(2) == 0 {
		reach = active.Bytes - seglog.HeaderBytes
	}
	if reach <= 0 {
		return
	}
	corrupted := n.disk.Clone()
	if corrupted.Flip(filepath.Join("data", active.Name), active.Bytes-1-w.rng.Int64N(reach)) != nil {
		return
	}
	o := seglog.Options{FS: corrupted.Clone(), Dir: "data", Shard: 1, SegmentBytes: simLimits().SegmentBytes, Salt: w.rng.Uint64}
	_, _, openErr := seglog.Open(o)
	o.FS, o.Salvage = corrupted.Clone(), true
	log, rec, err := seglog.Open(o)
	if err != nil {
		return
	}
	if conf := n.shard.Conf(); openErr != nil && !conf.HasMultipleVoters() {
		_ = log.Close() // a log is salvaged only if no voter decides alone
		return
	}
	if log.Close(); rec.Truncation != nil && filepath.Base(rec.Truncation.File) == active.Name {
		w.trace("rot node %d: %+v", n.id, *rec.Truncation)
		w.corruptTailNode, n.disk = n, corrupted
		w.stats.CorruptedTails++
		if openErr != nil {
			w.stats.Salvaged++
		}
	}
}
