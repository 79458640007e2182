package cluster

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"slices"

	"github.com/gesta-db/gesta/internal/meta"
	"github.com/gesta-db/gesta/internal/shard"
)

// recover completes a forced recovery after the data directory has been opened. Every shard gets a new history, so that
// positions beyond this directory's data are rejected permanently, and all other nodes are removed, so that none can
// return with the old state. The node serves nothing until then. The steps are repeated after a crash.
func (h *Host) recover(ctx context.Context) error {
	if len(h.meta.Shards()) == 0 {
		if err := h.createFirstShard(ctx); err != nil {
			return err
		}
		h.openShards()
	}
	for _, s := range h.meta.Shards() {
		if err := h.fork(ctx, s); err != nil {
			return err
		}
	}
	for _, m := range h.meta.Members() {
		if m.Replica == h.id.Replica {
			continue
		}
		if err := h.meta.RemoveMember(ctx, m.Node, m.Replica, nil); err != nil {
			return err
		}
		h.o.Logger.Warn("forced recovery removed a node; it can rejoin with an empty data directory", "node", m.Node)
	}
	for _, f := range h.Absent() {
		if f.Replica == h.id.Replica {
			continue
		}
		if err := h.removeAbsentFounder(ctx, f, nil); err != nil {
			return err
		}
	}
	// This may be a copy that runs alongside the real cluster. It must not contact external systems, or displace the
	// real cluster there, until an operator resumes it.
	if err := h.meta.PauseOutward(ctx); err != nil {
		return err
	}
	if h.o.DropTokens {
		if err := h.meta.DropTokens(ctx); err != nil {
			return err
		}
	}
	return h.o.Recovered()
}

// fork starts a new history for a shard after its last event.
func (h *Host) fork(ctx context.Context, s meta.Shard) error {
	local := h.Local(s.Number)
	if err := h.Stopped(s.Number); local == nil && err != nil {
		return err
	}
	if local == nil {
		h.o.Logger.Error("no local replica of shard; recreating it empty. Its events are lost unless another node's data directory is recovered instead", "shard", s.Number)
		return h.meta.RescueShard(ctx, s.Number, true, 0)
	}
	if err := local.Barrier(ctx); err != nil {
		return err
	}
	st := local.Status()
	next := s
	next.Replicas, next.Leader, next.History = []uint64{h.id.Replica}, 0, newHistory()
	next.Forks = append(slices.Clone(s.Forks), meta.Fork{History: st.History, Offset: st.LastOffset})
	if err := h.meta.PutShard(ctx, next, 0); err != nil {
		return err
	}
	h.updateLineage(next)
	h.o.Logger.Warn("shard started a new history; older positions beyond this offset are rejected", "shard", s.Number, "offset", st.LastOffset)
	return nil
}

// newHistory returns a random ID for a new history, which is comparable to a PostgreSQL timeline. It never returns 0,
// which means that the ID is unset.
func newHistory() uint64 {
	var b [8]byte
	for binary.LittleEndian.Uint64(b[:]) == 0 {
		_, _ = rand.Read(b[:]) // never fails; it crashes the program instead
	}
	return binary.LittleEndian.Uint64(b[:])
}

// updateLineage passes a shard's history and forks to its local replica.
func (h *Host) updateLineage(s meta.Shard) {
	forks := make([]shard.Fork, len(s.Forks))
	for i, f := range s.Forks {
		forks[i] = shard.Fork(f)
	}
	h.lineage(s.Number).Set(s.History, forks)
}

// lineage returns a shard's lineage, which lives as long as the host.
func (h *Host) lineage(number uint32) *shard.Lineage {
	h.mu.Lock()
	defer h.mu.Unlock()
	l := h.lineages[number]
	if l == nil {
		l = &shard.Lineage{}
		h.lineages[number] = l
	}
	return l
}
