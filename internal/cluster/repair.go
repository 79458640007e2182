package cluster

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/shard"
)

const (
	// scrubRate limits the scrubber's reads, in bytes per second across all local shards. A terabyte takes about a day.
	scrubRate = 12 << 20
	// scrubInterval is the pause between two scans of a shard's segments.
	scrubInterval = 6 * time.Hour
	// digestsTimeout limits the RPC that lists another replica's segments.
	digestsTimeout = 10 * time.Second
)

// scrubPeers connects a shard's scrubber to the other replicas.
type scrubPeers struct{ h *Host }

// Source returns a source that fetches from the given replica.
func (r scrubPeers) Source(number uint32, replica uint64) shard.Source {
	return peerSource{r.h.o.Transport, replica, number}
}

// Digests returns the sealed segments of every replica that responds.
func (r scrubPeers) Digests(ctx context.Context, number uint32) (map[uint64][]shard.Piece, error) {
	all, last := map[uint64][]shard.Piece{}, error(nil)
	for _, id := range r.h.OthersOf(number) {
		var pieces []shard.Piece
		if err := r.h.callWithTimeout(ctx, digestsTimeout, id, methodDigests, shardRequest{number}, &pieces); err != nil {
			last = err
			continue
		}
		all[id] = pieces
	}
	if len(all) == 0 {
		return nil, last
	}
	return all, nil
}

// Offers returns a manifest of all sealed segments from every replica that responds. Nodes of earlier releases do not
// support this RPC.
func (r scrubPeers) Offers(ctx context.Context, number uint32) (map[uint64]shard.Manifest, error) {
	all, last := map[uint64]shard.Manifest{}, error(nil)
	for _, id := range r.h.OthersOf(number) {
		var b []byte
		err := r.h.callWithTimeout(ctx, digestsTimeout, id, methodOffer, shardRequest{number}, &b)
		if err == nil {
			all[id], err = shard.DecodeManifest(b)
		}
		if err != nil {
			delete(all, id)
			last = err
		}
	}
	if len(all) == 0 {
		return nil, last
	}
	return all, nil
}

type shardRequest struct {
	Shard uint32 `json:"shard"`
}

func (h *Host) handleDigests(_ context.Context, body []byte) (any, error) {
	q, err := decode[shardRequest](body)
	if err != nil {
		return nil, err
	}
	s := h.Local(q.Shard)
	if s == nil {
		return nil, errs.New(errs.Unavailable, "node %s has no replica of shard %d", h.o.Self.Node, q.Shard)
	}
	pieces := []shard.Piece{}
	for _, seg := range s.Segments() {
		if seg.Sealed {
			pieces = append(pieces, shard.Piece{First: seg.First, Last: seg.Last, Bytes: seg.Bytes, Generation: seg.Generation, Digest: seg.Digest})
		}
	}
	return pieces, nil
}

func (h *Host) handleOffer(_ context.Context, body []byte) (any, error) {
	q, err := decode[shardRequest](body)
	if err != nil {
		return nil, err
	}
	s := h.Local(q.Shard)
	if s == nil {
		return nil, errs.New(errs.Unavailable, "node %s has no replica of shard %d", h.o.Self.Node, q.Shard)
	}
	m, err := s.Offer()
	if err != nil {
		return nil, err
	}
	return m.Encode(), nil
}

func (h *Host) scrubOptions(o *shard.Options) shard.ScrubOptions {
	s := shard.ScrubOptions{
		FS: o.FS, Dir: o.Dir, Number: o.Number, Pace: h.scrubLimiter, CatchUp: h.catchUpLimiter, Every: scrubInterval, Logger: o.Logger,
		Repaired: func(first uint64) {
			o.Logger.Info("repaired a corrupt segment from another replica", "segment", first)
			h.o.Listener.repaired(o.Number)
		},
		Damaged: func(err error) {
			o.Logger.Error("cannot repair a corrupt segment", "error", err)
			h.o.Listener.damaged(o.Number)
		},
	}
	if len(h.OthersOf(o.Number)) > 0 {
		s.Peers = scrubPeers{h}
	}
	return s
}

// isRepairable reports whether other replicas might be able to repair a replica that failed to open with this error.
func (h *Host) isRepairable(number uint32, cause error) bool {
	return cause != nil && errs.CodeOf(cause) == errs.Corrupt && len(h.OthersOf(number)) > 0
}

// repair restores a corrupt shard from other replicas and tries to open it again.
func (h *Host) repair(o shard.Options, cause error) (*shard.Shard, error) {
	if !h.isRepairable(o.Number, cause) {
		return nil, cause
	}
	n, err := shard.Repair(h.context, o.Config, h.scrubOptions(&o), cause)
	if err != nil {
		return nil, fmt.Errorf("%w; repair from other replicas failed: %w", cause, err)
	}
	if n == 0 {
		return nil, cause
	}
	o.Logger.Warn("restored missing or corrupt segments from other replicas", "segments", n)
	s, err := shard.Open(o)
	if err != nil {
		return h.repair(o, err) // each open detects one corrupt segment
	}
	return s, nil
}

// hostedShard is an open replica with the function that stops its scrubber.
type hostedShard struct {
	*shard.Shard
	stop context.CancelFunc
}

func (h *Host) shardOptions(number uint32) shard.Options {
	sh, _ := h.meta.Shard(number)
	o := h.o.Shard(number)
	o.Voters, o.Hold = h.initialVoters(number, sh.Initial), func() error { return h.recordGroup(number) }
	o.Send, o.Salvage = h.sender(number), true // a sole replica never salvages
	h.updateLineage(sh)
	o.Lineage = h.lineage(number)
	o.Used, o.Use = h.meta.Used, h.useTopics
	o.Node = h.name
	o.Turns = h.turns
	o.Offered = func(m shard.Manifest) { h.onSnapshotOffer(number, m) }
	return o
}

// startReplica opens a replica, repairing it if necessary and allowed, and starts its scrubber.
func (h *Host) startReplica(number uint32, allowRepair bool) error {
	o := h.shardOptions(number)
	// The shard may hit corruption before the scrubber exists. The scrubber's first pass finds it again.
	var scrubber atomic.Pointer[shard.Scrubber]
	if l := o.Listener; l != nil {
		listener := *l
		listener.Damaged = func(err error) {
			if l.Damaged != nil {
				l.Damaged(err)
			}
			if s := scrubber.Load(); s != nil {
				s.Suspect(err)
			}
		}
		o.Listener = &listener
	}
	s, err := shard.Open(o)
	if err != nil && allowRepair {
		s, err = h.repair(o, err)
	}
	if err != nil {
		return err
	}
	if sh, _ := h.meta.Shard(number); sh.Lost && sh.Survivor == h.id.Replica {
		s.Refuse("rescue", errRescueInProgress(sh))
	}
	ctx, stop := context.WithCancel(h.context)
	scrubs := shard.NewScrubber(h.scrubOptions(&o), s)
	scrubber.Store(scrubs)
	h.running.Go(func() { scrubs.Run(ctx) })
	h.mu.Lock()
	h.shards[number] = &hostedShard{s, stop}
	h.mu.Unlock()
	return nil
}

// closeReplica closes a replica. Appends and reads go to other nodes while it is closed.
func (h *Host) closeReplica(number uint32) error {
	h.mu.Lock()
	s := h.shards[number]
	delete(h.shards, number)
	h.mu.Unlock()
	if s == nil {
		return nil
	}
	s.stop()
	return s.Close()
}
