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
func (rm *replicaManager) closeShards() {
	for number := range rm.replicas.openReplicas() {
		sh, known := rm.roster.meta.Shard(number)
		if !known || rm.replicas.isClaimed(number) || slices.Contains(sh.Replicas, rm.roster.self) || !rm.droppedByLeader(number) {
			continue
		}
		rm.o.Logger.Info("shard replica moved to another node", "shard", number)
		if err := rm.replicas.closeReplica(number); err != nil {
			rm.o.Logger.Error("failed to close shard", "shard", number, "error", err)
		}
	}
}

// stillInGroup reports whether a closed replica that is no longer placed on this node still counts as a member of its
// group.
func (rm *replicaManager) stillInGroup(number uint32) bool {
	if rm.dropped[number] || !slices.Contains(rm.roster.Identity().Groups, number) {
		return false
	}
	o := rm.o.Shard(number)
	conf, err := replica.ReadConf(o.FS, o.Dir)
	if err != nil {
		return false
	}
	counts, removed := conf.IsMember(rm.roster.self), rm.droppedByLeader(number)
	if _, led := rm.health.reportedReplicas(number); !led && !counts { // The remaining replicas may not know of the removal yet.
		return rm.o.Clock.Now().Sub(rm.life.openedAt) > 2*reportTimeout
	}
	rm.dropped[number] = removed && !counts
	return !removed
}

// droppedByLeader reports whether the group's leader no longer lists the local replica. The replica itself may have
// missed its removal, and receives no further messages.
func (rm *replicaManager) droppedByLeader(number uint32) bool {
	rs, known := rm.health.reportedReplicas(number)
	return known && !slices.ContainsFunc(rs, func(r ReplicaHealth) bool { return r.Node == rm.o.Self.Node })
}

// movedShard tracks a shard whose local replica has moved elsewhere and whose desired replicas are all in place.
type movedShard struct {
	since time.Time // zero once the local log has been deleted
	upTo  uint64    // the highest last index among the replicas at that time
}

// deleteMovedLogs deletes the logs of replicas that have moved elsewhere, to reclaim disk space.
func (rm *replicaManager) deleteMovedLogs() {
	for _, number := range rm.roster.Identity().Groups {
		f, waits := rm.movedShards[number]
		oldest, newest, complete := rm.remoteProgress(number)
		switch {
		case !complete:
			delete(rm.movedShards, number)
		case !waits:
			rm.movedShards[number] = movedShard{rm.o.Clock.Now(), newest}
		case !f.since.IsZero() && oldest >= f.upTo && rm.o.Clock.Now().Sub(f.since) > moveGracePeriod && rm.replicas.claim(number):
			rm.movedShards[number] = movedShard{} // delete only once, unless the replica returns
			rm.life.running.Go(func() { rm.deleteLog(number) })
		}
	}
}

// remoteProgress returns the lowest and highest last index among a shard's replicas. The result is complete if these
// are exactly the desired replicas, all are active, and none is local.
func (rm *replicaManager) remoteProgress(number uint32) (oldest, newest uint64, complete bool) {
	s, known := rm.roster.meta.Shard(number)
	rs, led := rm.health.reportedReplicas(number)
	if !known || !led || rm.replicas.Local(number) != nil || len(rs) != len(s.Replicas) {
		return 0, 0, false
	}
	oldest = math.MaxUint64
	for _, r := range rs {
		if r.Node == rm.o.Self.Node || !r.Active || !slices.ContainsFunc(s.Replicas, func(id uint64) bool { return rm.roster.displayName(id) == r.Node }) {
			return 0, 0, false
		}
		oldest, newest = min(oldest, r.Match), max(newest, r.Match)
	}
	return oldest, newest, true
}

// deleteLog deletes the log of a replica that has moved elsewhere, and releases the caller's claim on its directory.
func (rm *replicaManager) deleteLog(number uint32) {
	defer rm.replicas.unclaim(number)
	removed, err := shard.DeleteReplica(rm.shardOptions(number))
	if err != nil {
		rm.o.Logger.Warn("failed to delete the directory of a moved shard; retrying at the next start", "shard", number, "error", err)
	} else if removed {
		rm.o.Logger.Info("deleted the directory of a moved shard", "shard", number)
	}
}
