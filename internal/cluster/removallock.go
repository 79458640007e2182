package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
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
}

// removalLock identifies a replica that a group may lose at any moment.
type removalLock struct {
	id uint64
	at time.Time
}

// lockForRemoval takes a group's removal lock. It retries briefly until the group has a leader and a stable membership.
func (h *Host) lockForRemoval(ctx context.Context, number uint32, id uint64) (ms []replica.Member, err error) {
	for timeout := time.After(silenceTimeout); ; {
		ms, err = h.requestRemovalLock(ctx, number, id)
		if code := errs.CodeOf(err); code != errs.NoLeader && code != errs.Busy {
			return ms, err
		}
		select {
		case <-timeout:
			return nil, err
		case <-ctx.Done():
			return nil, err
		case <-time.After(reconcileInterval / 2):
		}
	}
}

func (h *Host) requestRemovalLock(ctx context.Context, number uint32, id uint64) (ms []replica.Member, err error) {
	leader := h.id.Replica // removals run only on the meta group's leader
	if number != metaGroup {
		leader = h.Leader(number)
	}
	if leader == 0 {
		return nil, errs.New(errs.NoLeader, "%s has no known leader", groupName(number))
	}
	s, _ := h.meta.Shard(number)
	err = h.callWithTimeout(ctx, callTimeout, leader, methodRemovalLock, removalLockRequest{number, id, s.Replicas}, &ms)
	// The request changes no stored state, so it is safe to retry.
	if code := errs.CodeOf(err); leader != h.id.Replica && (code == errs.Unavailable || code == errs.UnknownOutcome) {
		err = errs.New(errs.NoLeader, "the leader of %s is unreachable: %w", groupName(number), err)
	}
	return ms, err
}

func (h *Host) handleRemovalLock(_ context.Context, body []byte) (any, error) {
	q, err := decode[removalLockRequest](body)
	if err != nil {
		return nil, err
	}
	if _, err := h.openedMeta(); err != nil {
		return nil, err
	}
	h.membershipMu.Lock()
	defer h.membershipMu.Unlock()
	if q.Replica == 0 {
		delete(h.removalLocks, q.Group)
		return nil, nil
	}
	for _, g := range h.groups() {
		if g.number == q.Group && g.leads() {
			ms, err := g.control.Settled()
			if err == nil && g.shrinksOnto(q.Replica, q.Wanted) {
				err = errs.New(errs.Busy, "%s is being reduced to fewer replicas, including one on this node; retry when the change completes", groupName(g.number))
			}
			if err == nil {
				h.removalLocks[q.Group] = removalLock{q.Replica, h.o.Clock.Now()}
			}
			return ms, err
		}
	}
	return nil, errs.New(errs.NoLeader, "node %s is not the leader of %s", h.o.Self.Node, groupName(q.Group))
}

// shrinksOnto reports whether the group is about to shrink to fewer voters that include the given active replica. That
// replica may become the only voter, and the next leader would not know about the removal lock.
func (g *Group) shrinksOnto(id uint64, wanted []uint64) bool {
	_, shrinks := g.shrink(wanted, len(wanted))
	return shrinks && slices.Contains(wanted, id) && slices.ContainsFunc(g.Members, func(m replica.Member) bool { return m.ID == id && m.Active })
}

// isRemovalLocked reports whether a group's membership is frozen. The caller must hold h.membershipMu.
func (h *Host) isRemovalLocked(group uint32) bool {
	s, asked := h.removalLocks[group]
	if !asked {
		return false
	}
	if _, gone := h.meta.Gone(s.id); gone || h.o.Clock.Now().Sub(s.at) > removalLockTimeout {
		delete(h.removalLocks, group)
		return false
	}
	return true
}

// probeReplica asks a node whether its replica of a group is running and has lost no entries. The node's last health
// report may be too old for this.
func (h *Host) probeReplica(ctx context.Context, id uint64, group uint32) bool {
	if _, member := h.meta.Member(id); !member || !h.isReachable(id) {
		return false
	}
	return h.callWithTimeout(ctx, callTimeout/2, id, methodProbeReplica, shardRequest{group}, nil) == nil
}

func (h *Host) handleProbeReplica(_ context.Context, body []byte) (any, error) {
	q, err := decode[shardRequest](body)
	if err == nil && !h.hasIntactReplica(q.Shard) {
		err = errs.New(errs.Unavailable, "the replica of %s on node %s is stopped, or has lost the end of its log and is still catching up", groupName(q.Shard), h.o.Self.Node)
	}
	return struct{}{}, err
}

// hasIntactReplica reports whether this node runs a replica of the group that cannot have lost acknowledged entries
// (see replica.Doubt). A replica that may have lost some could need the very node that is being removed to recover
// them.
func (h *Host) hasIntactReplica(group uint32) bool {
	if group == metaGroup {
		m, err := h.openedMeta()
		if err != nil {
			return false
		}
		runs, _ := m.Ready()
		return runs && m.Status().Doubt.UpTo == 0
	}
	s := h.Local(group)
	return s != nil && s.Running() && s.Status().Doubt.UpTo == 0
}
