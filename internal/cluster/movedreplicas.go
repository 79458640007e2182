package cluster

import (
	"math"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/shard"
)

// moveGracePeriod is how long a shard must have all its desired replicas, without the local one, before the local log
// is deleted. By then every other replica knows of the removal, and none will request this replica's vote.
const moveGracePeriod = 30 * time.Second

// When a shard moves, its desired placement changes at once and its Raft group follows later. Until then, the group may
// need the departing replica for quorum. That replica therefore stays open, and is reopened if the node restarts.

// closeShards closes replicas that have moved elsewhere, once their leader reports that they have left the group. It is
// not enough that a replica has applied its own removal: the others may not know yet that the removal is committed, and
// may still need its vote. The directory retains the replica's Raft hard state in case the replica returns; see
// deleteMovedLogs.
func (h *Host) closeShards() {
	for number := range h.locals() {
		sh, known := h.meta.Shard(number)
		if !known || h.isClaimed(number) || slices.Contains(sh.Replicas, h.id.Replica) || !h.droppedByLeader(number) {
			continue
		}
		h.o.Logger.Info("shard replica moved to another node", "shard", number)
		if err := h.closeReplica(number); err != nil {
			h.o.Logger.Error("failed to close shard", "shard", number, "error", err)
		}
	}
}

// stillInGroup reports whether a closed replica that is no longer placed on this node still counts as a member of its
// group.
func (h *Host) stillInGroup(number uint32) bool {
	if h.dropped[number] || !slices.Contains(h.identity().Groups, number) {
		return false
	}
	o := h.o.Shard(number)
	conf, err := replica.ReadConf(o.FS, o.Dir)
	if err != nil {
		return false
	}
	counts, dismissed := conf.Counts(h.id.Replica), h.droppedByLeader(number)
	if _, led := h.reportedReplicas(number); !led && !counts { // The remaining replicas may not know of the removal yet.
		return h.o.Clock.Now().Sub(h.openedAt) > 2*silenceTimeout
	}
	h.dropped[number] = dismissed && !counts
	return !dismissed
}

// droppedByLeader reports whether the group's leader no longer lists the local replica. The replica itself may have
// missed its removal, and receives no further messages.
func (h *Host) droppedByLeader(number uint32) bool {
	rs, known := h.reportedReplicas(number)
	return known && !slices.ContainsFunc(rs, func(r ReplicaHealth) bool { return r.Node == h.o.Self.Node })
}

// movedShard tracks a shard whose local replica has moved elsewhere and whose desired replicas are all in place.
type movedShard struct {
	since time.Time // zero once the local log has been deleted
	upTo  uint64    // the highest last index among the replicas at that time
}

// deleteMovedLogs deletes the logs of replicas that have moved elsewhere, to reclaim disk space.
func (h *Host) deleteMovedLogs() {
	for _, number := range h.identity().Groups {
		f, waits := h.movedShards[number]
		oldest, newest, complete := h.remoteProgress(number)
		switch {
		case !complete:
			delete(h.movedShards, number)
		case !waits:
			h.movedShards[number] = movedShard{h.o.Clock.Now(), newest}
		case !f.since.IsZero() && oldest >= f.upTo && h.o.Clock.Now().Sub(f.since) > moveGracePeriod && h.claim(number):
			h.movedShards[number] = movedShard{} // delete only once, unless the replica returns
			h.running.Go(func() { h.deleteLog(number) })
		}
	}
}

// remoteProgress returns the lowest and highest last index among a shard's replicas. The result is complete if these
// are exactly the desired replicas, all are active, and none is local.
func (h *Host) remoteProgress(number uint32) (oldest, newest uint64, complete bool) {
	s, known := h.meta.Shard(number)
	rs, led := h.reportedReplicas(number)
	if !known || !led || h.Local(number) != nil || len(rs) != len(s.Replicas) {
		return 0, 0, false
	}
	oldest = math.MaxUint64
	for _, r := range rs {
		if r.Node == h.o.Self.Node || !r.Active || !slices.ContainsFunc(s.Replicas, func(id uint64) bool { return h.name(id) == r.Node }) {
			return 0, 0, false
		}
		oldest, newest = min(oldest, r.Match), max(newest, r.Match)
	}
	return oldest, newest, true
}

func (h *Host) deleteLog(number uint32) {
	defer h.unclaim(number)
	gone, err := shard.Leave(h.shardOptions(number))
	if err != nil {
		h.o.Logger.Warn("failed to delete the directory of a moved shard; retrying at the next start", "shard", number, "error", err)
	} else if gone {
		h.o.Logger.Info("deleted the directory of a moved shard", "shard", number)
	}
}
