package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/meta"
	"github.com/gesta-db/gesta/internal/shard"
)

// A shard that has permanently lost a majority of its replicas can never commit again, and Raft cannot know that they
// will not return. An operator declares this by removing their nodes and accepting data loss. The meta group's leader
// then finds the best surviving replica, which continues alone under a new history. Every member must first respond or
// be removed, so that no better replica is overlooked. Messages from removed nodes are rejected, so the old group can
// never run alongside the new one.

// rescueTimeout limits how long a surviving replica may take to continue alone, which needs an election and a metadata
// change.
const rescueTimeout = 10 * time.Second

// survivorInfo describes a node's replica of a leaderless shard.
type survivorInfo struct {
	Held bool `json:"held"`
	// Led is set if the shard has a leader after all.
	Led bool `json:"led"`
	// Orphaned is set if too many of the replica's voters were removed from the cluster for it ever to have a leader.
	Orphaned bool   `json:"orphaned"`
	Term     uint64 `json:"term"`
	Last     uint64 `json:"last"`
}

// isNewerThan reports whether r's log is more up to date than o's, by Raft's election rule. If so, r has every entry
// that o may know to be acknowledged.
func (r *survivorInfo) isNewerThan(o *survivorInfo) bool {
	return r.Held && (!o.Held || r.Term > o.Term || r.Term == o.Term && r.Last > o.Last)
}

func (h *Host) handleSurvivorInfo(ctx context.Context, body []byte) (any, error) {
	q, err := decode[shardRequest](body)
	if err != nil {
		return nil, err
	}
	s := h.Local(q.Shard)
	if s == nil && h.isClaimed(q.Shard) {
		return nil, errs.New(errs.Unavailable, "shard %d is being repaired or is catching up on node %s; retry later", q.Shard, h.o.Self.Node)
	}
	if s == nil {
		return survivorInfo{}, h.Stopped(q.Shard) // A replica that fails to open may have more entries than any other.
	}
	term, last, err := s.Newest()
	leader := s.Leader()
	_, gone := h.meta.Gone(leader)
	conf := s.Status().Conf
	// A leader does not notice at once that it has lost its quorum.
	orphaned := h.quorumRemoved(conf.Voters) || h.quorumRemoved(conf.VotersOutgoing)
	led := leader != 0 && !gone && !orphaned && hasConfirmedLeader(ctx, s)
	return survivorInfo{Held: true, Led: led, Orphaned: orphaned, Term: term, Last: last}, err
}

// hasConfirmedLeader reports whether a shard has a leader that a quorum still follows. A leader that has just lost its
// quorum still claims leadership, and trusting it would cancel the rescue.
func hasConfirmedLeader(ctx context.Context, s *shard.Shard) bool {
	ctx, cancel := context.WithTimeout(ctx, callTimeout/4)
	defer cancel()
	return s.Barrier(ctx) == nil
}

// quorumRemoved reports whether the voters that have not been removed from the cluster are too few for a majority.
func (h *Host) quorumRemoved(voters []uint64) bool {
	left := 0
	for _, id := range voters {
		if _, gone := h.meta.Gone(id); !gone {
			left++
		}
	}
	return len(voters) > 0 && left <= len(voters)/2
}

// rescue chooses the surviving replica for every shard whose data loss was accepted.
func (h *Host) rescue(ctx context.Context) error {
	for _, s := range h.meta.Shards() {
		if _, gone := h.meta.Gone(s.Survivor); !s.Lost || s.Survivor != 0 && !gone {
			continue
		}
		if err := h.rescueShard(ctx, s.Number); err != nil {
			return err
		}
	}
	return nil
}

func (h *Host) rescueShard(ctx context.Context, number uint32) error {
	node, best, err := h.bestSurvivor(ctx, number)
	switch {
	case err != nil:
		if now := h.o.Clock.Now(); now.Sub(h.rescueLoggedAt) > waitLogInterval {
			h.rescueLoggedAt = now
			h.o.Logger.Warn("cannot recover shard until every node reports its replica; start the unreachable node, or remove it too", "shard", number, "error", err)
		}
		return nil
	case best.Led:
		return h.meta.RescueShard(ctx, number, false, 0)
	case best.Orphaned:
		return h.meta.RescueShard(ctx, number, true, node)
	}
	return nil // Either an election is still possible, or no replica survived and an empty one is being created.
}

// bestSurvivor asks every member about its replica of a shard. It returns the most up-to-date replica, or one that has
// a leader.
func (h *Host) bestSurvivor(ctx context.Context, number uint32) (node uint64, best survivorInfo, err error) {
	for _, m := range h.meta.Members() {
		var r survivorInfo
		if err := h.callWithTimeout(ctx, callTimeout/2, m.Replica, methodSurvivorInfo, shardRequest{number}, &r); err != nil {
			return 0, best, fmt.Errorf("node %s: %w", m.Node, err)
		}
		if r.Led {
			return 0, r, nil
		}
		if r.isNewerThan(&best) {
			node, best = m.Replica, r
		}
	}
	return node, best, nil
}

// recoverAsSurvivor recovers the shards for which this node was chosen as the survivor. The steps are repeated after a
// crash.
func (h *Host) recoverAsSurvivor() error {
	for _, s := range h.meta.Shards() {
		if !s.Lost || s.Survivor != h.id.Replica || h.isClaimed(s.Number) {
			continue
		}
		if err := h.recoverShardAlone(s); err != nil {
			return err
		}
	}
	return nil
}

func (h *Host) recoverShardAlone(s meta.Shard) error {
	if err := h.closeReplica(s.Number); err != nil {
		h.o.Logger.Warn("failed to close shard", "shard", s.Number, "error", err)
	}
	o := h.o.Shard(s.Number)
	if err := shard.Recover(o.Config, o.FS, o.Dir); err != nil {
		return err
	}
	if err := h.openShard(s); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(h.context, rescueTimeout)
	defer cancel()
	if err := h.fork(ctx, s); err != nil {
		return err
	}
	h.Local(s.Number).Refuse("rescue", nil)
	return nil
}

// errRescueInProgress returns the error with which a surviving replica rejects appends until it has a new history.
func errRescueInProgress(s meta.Shard) *errs.Error {
	return errs.New(errs.NoLeader, "shard %d is recovering from its surviving replica; nothing was written, retry", s.Number)
}
