package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/replica"
)

// A removed node stops participating immediately, but health reports are up to a second old. A removal therefore asks
// each group's leader for the current membership, and the leader freezes that membership until it learns of the
// removal. Otherwise a shard could meanwhile promote the node in place of a departing voter, and lose its quorum
// permanently.

// removalLockTimeout is how long a leader keeps the membership frozen while it waits for an announced removal.
const removalLockTimeout = 5 * time.Second

// removalLockRequest asks a group's leader to return and freeze its membership, because Replica may be removed. A
// Replica of 0 releases the lock.
type removalLockRequest struct {
	Group   uint32 `json:"group"`
	Replica uint64 `json:"replica"`
	// Wanted lists the shard's desired replicas, which its leader may not know yet.
	Wanted []uint64 `json:"wanted,omitempty"`
	// Attempt identifies the removal that owns the lock.
	Attempt uint64 `json:"attempt,omitempty"`
	// HandOver lets the group drop Replica instead of freezing.
	HandOver bool `json:"hand_over,omitempty"`
}

// removalLockKey identifies a lock. Each attempt has its own, so that a rejected removal cannot release the lock of an
// earlier one whose outcome has not reached this node yet.
type removalLockKey struct {
	group   uint32
	attempt uint64
}

// removalLock freezes a group's membership while the removal of replica id is pending. It was taken at the given time,
// and ends with the removal or after removalLockTimeout.
type removalLock struct {
	id       uint64
	at       time.Time
	handOver bool   // see removalLockRequest.HandOver
	term     uint64 // the group's Raft term at that time
}

// handleRemovalLock serves methodRemovalLock on a group's leader: it freezes the group's membership and returns the
// members, or releases the lock. It fails with errs.Busy while the membership is changing.
func (mm *memberManager) handleRemovalLock(_ context.Context, q removalLockRequest) ([]replica.Member, error) {
	if _, err := mm.roster.openedMeta(); err != nil {
		return nil, err
	}
	mm.mu.Lock()
	defer mm.mu.Unlock()
	key := removalLockKey{q.Group, q.Attempt}
	if q.Replica == 0 {
		delete(mm.removalLocks, key)
		return nil, nil
	}
	for _, g := range mm.groups.local() {
		if g.number == q.Group && g.isLeader() {
			ms, err := g.control.StableMembers()
			if err == nil && g.shrinksOnto(q.Replica, q.Wanted) {
				err = errs.New(errs.Busy, "cannot remove the replica yet: the replication factor of %s is being reduced, which needs this replica as a voter; retry when the change completes", groupName(g.number))
			}
			if err == nil {
				mm.removalLocks[key] = removalLock{q.Replica, mm.o.Clock.Now(), q.HandOver, g.status.Term}
			}
			return ms, err
		}
	}
	return nil, errs.New(errs.NoLeader, "node %s is not the leader of %s", mm.o.Self.Node, groupName(q.Group))
}

// shrinksOnto reports whether the group is about to shrink to fewer voters that include the given active replica. That
// replica may become the only voter, and the next leader would not know about the removal lock.
func (g *Group) shrinksOnto(id uint64, wanted []uint64) bool {
	_, shrinks := g.shrink(wanted, len(wanted))
	return shrinks && slices.Contains(wanted, id) && slices.ContainsFunc(g.Members, func(m replica.Member) bool { return m.ID == id && m.Active })
}

// pendingRemoval reports whether a group's membership is frozen. If not, it returns the replica that the group should
// drop for a handover, or 0. The caller must hold mm.mu.
//
// A handover ends with its term. Another leader may since have approved the removal of a different voter, and dropping
// this one would then leave the group without a quorum.
func (mm *memberManager) pendingRemoval(group uint32, term uint64) (frozen bool, departing uint64) {
	for key, lock := range mm.removalLocks {
		if _, removed := mm.roster.meta.RemovedReplica(lock.id); removed || mm.o.Clock.Now().Sub(lock.at) > removalLockTimeout {
			delete(mm.removalLocks, key)
		} else if key.group == group && (!lock.handOver || lock.term == term) {
			competes := departing != 0 && departing != lock.id
			frozen = frozen || competes || !lock.handOver
			departing = lock.id
		}
	}
	return frozen, departing
}
