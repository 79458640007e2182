package cluster

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/shard"
)

// A shard that has permanently lost a majority of its replicas can never commit again, and Raft cannot know that they
// will not return. An operator declares this by removing their nodes and accepting data loss. The meta group's leader
// then finds the best surviving replica, which continues alone under a new history. Every member must first respond or
// be removed, so that no better replica is overlooked. Messages from removed nodes are rejected, so the old group can
// never run alongside the new one.

// rescuer restores shards that have permanently lost their quorum. On the meta group's leader it chooses the surviving
// replica, and on that replica's node it restarts the shard.
type rescuer struct {
	o        *Options
	life     *lifecycle
	roster   *roster
	rpc      *peerRPC
	replicas *replicaSet
	manager  *replicaManager

	loggedAt time.Time // when a blocked rescue was last logged; used only by the reconciler's goroutine
}

// rescueTimeout limits how long a surviving replica may take to continue alone, which needs an election and a metadata
// change.
const rescueTimeout = 10 * time.Second

// survivorInfo describes a node's replica of a leaderless shard.
type survivorInfo struct {
	// HasReplica is set if the node has a replica of the shard. Otherwise the other fields are zero.
	HasReplica bool `json:"held"`
	// HasLeader is set if the shard has a leader after all.
	HasLeader bool `json:"led"`
	// Orphaned is set if too many of the replica's voters were removed from the cluster for it ever to have a leader.
	Orphaned bool `json:"orphaned"`
	// Term and Last are the term and index of the replica's last log entry.
	Term uint64 `json:"term"`
	Last uint64 `json:"last"`
}

// isNewerThan reports whether r's log is more up to date than o's, by Raft's election rule. If so, r has every entry
// that o may know to be acknowledged.
func (r *survivorInfo) isNewerThan(o *survivorInfo) bool {
	return r.HasReplica && (!o.HasReplica || r.Term > o.Term || r.Term == o.Term && r.Last > o.Last)
}

// handleSurvivorInfo serves methodSurvivorInfo: it describes the local replica of a shard that is being rescued. It
// fails if a replica exists but cannot be inspected now, so that the best survivor is never overlooked.
func (re *rescuer) handleSurvivorInfo(ctx context.Context, q shardRequest) (survivorInfo, error) {
	s := re.replicas.Local(q.Shard)
	if s == nil && re.replicas.isClaimed(q.Shard) {
		return survivorInfo{}, errs.New(errs.Unavailable, "shard %d is being repaired or is catching up on node %s; retry later", q.Shard, re.o.Self.Node)
	}
	if s == nil {
		return survivorInfo{}, re.replicas.Stopped(q.Shard) // A replica that fails to open may have more entries than any other.
	}
	term, last, err := s.LastEntry()
	leader := s.Leader()
	_, removed := re.roster.meta.RemovedReplica(leader)
	conf := s.Status().Conf
	// A leader does not notice at once that it has lost its quorum.
	orphaned := re.roster.quorumRemoved(conf.Voters) || re.roster.quorumRemoved(conf.VotersOutgoing)
	led := leader != 0 && !removed && !orphaned && hasConfirmedLeader(ctx, s)
	return survivorInfo{HasReplica: true, HasLeader: led, Orphaned: orphaned, Term: term, Last: last}, err
}

// hasConfirmedLeader reports whether a shard has a leader that a quorum still follows. A leader that has just lost its
// quorum still claims leadership, and trusting it would cancel the rescue.
func hasConfirmedLeader(ctx context.Context, s *shard.Shard) bool {
	ctx, cancel := context.WithTimeout(ctx, callTimeout/4)
	defer cancel()
	return s.Barrier(ctx) == nil
}

// rescue chooses the surviving replica for every shard whose data loss was accepted.
func (re *rescuer) rescue(ctx context.Context) error {
	for _, s := range re.roster.meta.Shards() {
		if _, removed := re.roster.meta.RemovedReplica(s.Survivor); !s.LossAccepted || s.Survivor != 0 && !removed {
			continue
		}
		if err := re.rescueShard(ctx, s.Number); err != nil {
			return err
		}
	}
	return nil
}

// rescueShard records the best surviving replica of a shard in the meta group, or cancels the rescue if the shard has a
// leader after all. It does nothing until every member has responded.
func (re *rescuer) rescueShard(ctx context.Context, number uint32) error {
	node, best, err := re.bestSurvivor(ctx, number)
	switch {
	case err != nil:
		if now := re.o.Clock.Now(); now.Sub(re.loggedAt) > waitLogInterval {
			re.loggedAt = now
			re.o.Logger.Warn("cannot recover shard until every node has reported the state of its replica; start the unreachable node, or remove it from the cluster too", "shard", number, "error", err)
		}
		return nil
	case best.HasLeader:
		return re.roster.meta.RescueShard(ctx, number, false, 0)
	case best.Orphaned:
		return re.roster.meta.RescueShard(ctx, number, true, node)
	}
	return nil // Either an election is still possible, or no replica survived and an empty one is being created.
}

// bestSurvivor asks every member about its replica of a shard. It returns the most up-to-date replica, or one that has
// a leader.
func (re *rescuer) bestSurvivor(ctx context.Context, number uint32) (node uint64, best survivorInfo, err error) {
	for _, m := range re.roster.meta.Members() {
		r, err := methodSurvivorInfo.Send(ctx, re.rpc.node(m.Replica).WithTimeout(callTimeout/2), shardRequest{number})
		if err != nil {
			return 0, best, fmt.Errorf("node %s: %w", m.Node, err)
		}
		if r.HasLeader {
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
func (re *rescuer) recoverAsSurvivor() error {
	for _, s := range re.roster.meta.Shards() {
		if !s.LossAccepted || s.Survivor != re.roster.self || re.replicas.isClaimed(s.Number) {
			continue
		}
		if err := re.recoverShardAlone(s); err != nil {
			return err
		}
	}
	return nil
}

// recoverShardAlone reopens the local replica as the shard's only voter, starts a new history, and then accepts appends
// again.
func (re *rescuer) recoverShardAlone(s meta.Shard) error {
	if err := re.replicas.closeReplica(s.Number); err != nil {
		re.o.Logger.Warn("failed to close shard", "shard", s.Number, "error", err)
	}
	o := re.o.Shard(s.Number)
	if err := shard.Recover(o.Config, o.FS, o.Dir); err != nil {
		return err
	}
	if err := re.manager.openShard(s); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(re.life.ctx, rescueTimeout)
	defer cancel()
	if err := re.fork(ctx, s); err != nil {
		return err
	}
	re.replicas.Local(s.Number).RejectAppends("rescue", nil)
	return nil
}

// errRescueInProgress returns the error with which a surviving replica rejects appends until it has a new history.
func errRescueInProgress(s meta.Shard) *errs.Error {
	return errs.New(errs.NoLeader, "shard %d is recovering from its surviving replica; nothing was written, retry", s.Number)
}

// fork starts a new history for a shard after the last event of the local replica, which becomes its only one. If there
// is no local replica, it has the shard recreated empty.
func (re *rescuer) fork(ctx context.Context, s meta.Shard) error {
	local := re.replicas.Local(s.Number)
	if err := re.replicas.Stopped(s.Number); local == nil && err != nil {
		return err
	}
	if local == nil {
		re.o.Logger.Error("no local replica of shard; recreating it empty. Its events are lost unless another node's data directory is recovered instead", "shard", s.Number)
		return re.roster.meta.RescueShard(ctx, s.Number, true, 0)
	}
	if err := local.Barrier(ctx); err != nil {
		return err
	}
	st := local.Status()
	next := s
	next.Replicas, next.Leader, next.History = []uint64{re.roster.self}, 0, newHistory()
	next.Forks = append(slices.Clone(s.Forks), meta.Fork{
		History: st.History, Offset: st.LastOffset, Recorded: st.LastRecorded, Forked: re.o.Clock.Now().UnixNano(),
	})
	if err := re.roster.meta.PutShard(ctx, next, 0); err != nil {
		return err
	}
	re.replicas.updateLineage(next)
	re.o.Logger.Warn("shard started a new history (timeline) after losing its quorum; positions from the old history that are beyond this offset are now rejected", "shard", s.Number, "offset", st.LastOffset)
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
