package cluster

import (
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/meta"
)

// openRetryInterval is the delay before retrying a replica that failed to open. Peers that can repair it, or disk
// space, may have become available.
const openRetryInterval = 5 * time.Second

// openFailure records why and when a replica assigned to this node failed to open.
type openFailure struct {
	reason error
	at     time.Time
}

// openShards opens the closed replicas that are assigned to this node or that their group still needs. A replica that
// fails to open is marked as stopped and does not affect the others.
func (h *Host) openShards() {
	for _, s := range h.meta.Shards() {
		if h.isClaimed(s.Number) || h.Local(s.Number) != nil {
			continue
		}
		if !slices.Contains(s.Replicas, h.id.Replica) && !h.stillInGroup(s.Number) {
			h.recordStopped(s.Number, nil)
			continue
		}
		delete(h.dropped, s.Number)
		if h.mayOpen(s.Number) {
			h.openOrRepair(s)
		}
	}
}

// openOrRepair opens a replica. A corrupt one is repaired in the background, because fetching its segments can take a
// long time. A forced recovery skips this, since it needs the outcome before it can continue.
func (h *Host) openOrRepair(s meta.Shard) {
	err := h.startReplica(s.Number, false)
	if !h.isRepairable(s.Number, err) || h.recovering.Load() || !h.claim(s.Number) {
		_ = h.recordOpenResult(s, err) // the error is recorded
		return
	}
	h.running.Go(func() {
		defer h.unclaim(s.Number)
		_ = h.openShard(s)
	})
}

// openShard opens a replica, repairing it first if it is corrupt.
func (h *Host) openShard(s meta.Shard) error {
	return h.recordOpenResult(s, h.startReplica(s.Number, true))
}

// recordOpenResult records and returns the result of opening a replica.
func (h *Host) recordOpenResult(s meta.Shard, err error) error {
	h.recordStopped(s.Number, err)
	if err == nil {
		h.o.Logger.Info("shard opened", "shard", s.Number, "replicas", len(s.Replicas))
	}
	return err
}

func (h *Host) mayOpen(number uint32) bool {
	h.mu.RLock()
	defer h.mu.RUnlock()
	s, ok := h.stopped[number]
	return !ok || h.o.Clock.Now().Sub(s.at) > openRetryInterval
}

func (h *Host) recordStopped(number uint32, reason error) {
	h.mu.Lock()
	was := h.stopped[number].reason
	delete(h.stopped, number)
	if reason != nil {
		h.stopped[number] = openFailure{reason, h.o.Clock.Now()}
	}
	h.mu.Unlock()
	if reason != nil && (was == nil || was.Error() != reason.Error()) {
		h.o.Logger.Error("failed to open shard replica; it stays stopped while the rest of the node continues", "shard", number, "error", reason)
	}
}

// Stopped returns the reason why a replica assigned to this node is not running. It returns nil if the replica is
// running or none is assigned.
func (h *Host) Stopped(number uint32) error {
	if number == metaGroup {
		return h.meta.Stopped()
	}
	if s := h.Local(number); s != nil {
		return s.Status().Stopped
	}
	h.mu.RLock()
	defer h.mu.RUnlock()
	return h.stopped[number].reason
}

// checkAnyShardOpen returns an error if nothing can be served, because this is the only node and none of its shards
// opens.
func (h *Host) checkAnyShardOpen() error {
	if !h.Alone() {
		return nil
	}
	h.mu.RLock()
	defer h.mu.RUnlock()
	if len(h.shards) > 0 {
		return nil
	}
	for _, s := range h.stopped {
		return s.reason
	}
	return nil
}

// initialVoters returns a group's initial voters if this node has never had a replica of it, and nil otherwise. See
// package replica.
func (h *Host) initialVoters(group uint32, voters []uint64) []uint64 {
	if slices.Contains(h.identity().Groups, group) {
		return nil
	}
	return slices.Clone(voters)
}

// recordGroup durably records that this node has a replica of a group. At this point the replica's directory is
// complete and it has sent no messages. So even after a power failure, a recorded group without a directory means that
// the replica was lost.
func (h *Host) recordGroup(group uint32) error {
	if slices.Contains(h.identity().Groups, group) {
		return nil
	}
	if err := h.o.Hold(group); err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.id.Groups = append(slices.Clone(h.id.Groups), group)
	return nil
}
