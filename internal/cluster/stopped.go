package cluster

import (
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/meta"
)

// openAgain is after how long a replica that did not open is tried again: other nodes that can mend it may have come, or space.
const openAgain = 5 * time.Second

// stopped is a replica that shall be here and does not open.
type stopped struct {
	why error
	at  time.Time
}

// openShards opens the replicas that this node shall hold, or must still, and does not yet. One that does not open is stopped, and the others
// go on.
func (h *Host) openShards() {
	for _, s := range h.meta.Shards() {
		if h.isClaimed(s.Number) || h.Local(s.Number) != nil {
			continue
		}
		if !slices.Contains(s.Replicas, h.id.Replica) && !h.remains(s.Number) {
			h.noteStopped(s.Number, nil)
			continue
		}
		delete(h.left, s.Number)
		if h.mayOpen(s.Number) {
			h.openOrMend(s)
		}
	}
}

// openOrMend opens a replica. One that is damaged is mended beside the rest of the node, because it may lack so much that fetching it takes long. What a
// forced recovery goes on with is known only when that has been tried.
func (h *Host) openOrMend(s meta.Shard) {
	err := h.host(s.Number, false)
	if !h.mendable(s.Number, err) || h.recovering.Load() || !h.claim(s.Number) {
		_ = h.noteOpened(s, err) // it is noted
		return
	}
	h.running.Go(func() {
		defer h.unclaim(s.Number)
		_ = h.openShard(s)
	})
}

// openShard opens a replica, and mends it before when it is damaged.
func (h *Host) openShard(s meta.Shard) error { return h.noteOpened(s, h.host(s.Number, true)) }

// noteOpened notes how it went.
func (h *Host) noteOpened(s meta.Shard, err error) error {
	h.noteStopped(s.Number, err)
	if err == nil {
		h.o.Logger.Info("shard opened", "shard", s.Number, "replicas", len(s.Replicas))
	}
	return err
}

func (h *Host) mayOpen(number uint32) bool {
	h.mu.RLock()
	defer h.mu.RUnlock()
	s, ok := h.stopped[number]
	return !ok || h.o.Clock.Now().Sub(s.at) > openAgain
}

func (h *Host) noteStopped(number uint32, why error) {
	h.mu.Lock()
	was := h.stopped[number].why
	delete(h.stopped, number)
	if why != nil {
		h.stopped[number] = stopped{why, h.o.Clock.Now()}
	}
	h.mu.Unlock()
	if why != nil && (was == nil || was.Error() != why.Error()) {
		h.o.Logger.Error("failed to open shard replica; it stays stopped while the rest of the node continues", "shard", number, "error", why)
	}
}

// Stopped tells why a replica that shall be here does not run; nil when it does, or none shall be.
func (h *Host) Stopped(number uint32) error {
	if number == metaGroup {
		return h.meta.Stopped()
	}
	if s := h.Local(number); s != nil {
		return s.Status().Stopped
	}
	h.mu.RLock()
	defer h.mu.RUnlock()
	return h.stopped[number].why
}

// useless tells why nothing can be served: the node is alone, and none of its shards opens.
func (h *Host) useless() error {
	if !h.Alone() {
		return nil
	}
	h.mu.RLock()
	defer h.mu.RUnlock()
	if len(h.shards) > 0 {
		return nil
	}
	for _, s := range h.stopped {
		return s.why
	}
	return nil
}

// begins gives the first voters of a group to a replica that this node has never had, and none to another: see package replica.
func (h *Host) begins(group uint32, voters []uint64) []uint64 {
	if slices.Contains(h.identity().Groups, group) {
		return nil
	}
	return slices.Clone(voters)
}

// hold notes that this node has a replica of a group. The folder of the replica is whole by then, and the replica has not said anything yet:
// whenever the power goes, a group that is noted and has no folder is one whose replica was lost.
func (h *Host) hold(group uint32) error {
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
