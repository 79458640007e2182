package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/shard"
)

// replicaSet is the table of this node's shard replicas: those that are open, those that failed to open, and those
// whose directory is claimed. It passes requests from peers to the open ones. The replicaManager decides which replicas
// to open and close.
type replicaSet struct {
	o      *Options
	life   *lifecycle
	roster *roster
	health *healthTracker

	mu       sync.RWMutex // guards the maps, which are keyed by shard
	shards   map[uint32]*hostedShard
	stopped  map[uint32]openFailure // replicas that failed to open
	claimed  map[uint32]bool        // see claim
	lineages map[uint32]*shard.Lineage
}

// hostedShard is an open replica with its scrubber, and the function that stops the scrubber.
type hostedShard struct {
	*shard.Shard
	scrubber *shard.Scrubber
	stop     context.CancelFunc
	copying  atomic.Bool // see trackLearner
}

// openRetryInterval is the delay before retrying a replica that failed to open. Peers that can repair it, or disk
// space, may have become available.
const openRetryInterval = 5 * time.Second

// openFailure records why and when a replica assigned to this node failed to open.
type openFailure struct {
	reason error
	at     time.Time
}

// Local returns this node's replica of a shard, or nil if it has none.
func (rs *replicaSet) Local(number uint32) *shard.Shard {
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	if s := rs.shards[number]; s != nil {
		return s.Shard
	}
	return nil
}

// openReplicas returns a copy of the table of open replicas, by shard.
func (rs *replicaSet) openReplicas() map[uint32]*shard.Shard {
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	all := make(map[uint32]*shard.Shard, len(rs.shards))
	for number, s := range rs.shards {
		all[number] = s.Shard
	}
	return all
}

// hosted is like openReplicas, but includes the scrubbers.
func (rs *replicaSet) hosted() map[uint32]*hostedShard {
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	return maps.Clone(rs.shards)
}

// add makes an open replica available to requests.
func (rs *replicaSet) add(number uint32, s *hostedShard) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.shards[number] = s
}

// closeReplica closes a replica. Appends and reads go to other nodes while it is closed.
func (rs *replicaSet) closeReplica(number uint32) error {
	rs.mu.Lock()
	s := rs.shards[number]
	delete(rs.shards, number)
	rs.mu.Unlock()
	if s == nil {
		return nil
	}
	s.stop()
	return s.Close()
}

// mayOpen reports whether to try opening a replica now: it has not failed to open within openRetryInterval.
func (rs *replicaSet) mayOpen(number uint32) bool {
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	s, ok := rs.stopped[number]
	return !ok || rs.o.Clock.Now().Sub(s.at) > openRetryInterval
}

// recordStopped records why a replica failed to open, and logs the reason if it has changed. A nil reason clears the
// record.
func (rs *replicaSet) recordStopped(number uint32, reason error) {
	rs.mu.Lock()
	previous := rs.stopped[number].reason
	delete(rs.stopped, number)
	if reason != nil {
		rs.stopped[number] = openFailure{reason, rs.o.Clock.Now()}
	}
	rs.mu.Unlock()
	if reason != nil && (previous == nil || previous.Error() != reason.Error()) {
		rs.o.Logger.Error("failed to open shard replica; it stays stopped while the rest of the node continues", "shard", number, "error", reason)
	}
}

// openFailures returns the replicas that failed to open, by shard.
func (rs *replicaSet) openFailures() map[uint32]openFailure {
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	return maps.Clone(rs.stopped)
}

// Stopped returns the reason why a replica assigned to this node is not running. It returns nil if the replica is
// running or none is assigned.
func (rs *replicaSet) Stopped(number uint32) error {
	if number == metaGroup {
		return rs.roster.meta.Stopped()
	}
	if s := rs.Local(number); s != nil {
		return s.Status().Stopped
	}
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	return rs.stopped[number].reason
}

// checkAnyShardOpen returns an error if nothing can be served, because this is the only node and none of its shards
// opens.
func (rs *replicaSet) checkAnyShardOpen() error {
	if !rs.roster.IsSingleNode() {
		return nil
	}
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	if len(rs.shards) > 0 {
		return nil
	}
	for _, s := range rs.stopped {
		return s.reason
	}
	return nil
}

// WaitServing waits until a shard's local replica is serving, has failed to open, or ctx is done.
func (rs *replicaSet) WaitServing(ctx context.Context, number uint32) error {
	tick := time.NewTicker(reconcileInterval / 20)
	defer tick.Stop()
	for rs.Local(number) == nil {
		if rs.Stopped(number) != nil {
			return rs.checkAnyShardOpen()
		}
		select {
		case <-ctx.Done():
			return errs.New(errs.Unavailable, "shard %d is not open: %w", number, ctx.Err())
		case <-tick.C:
		}
	}
	return rs.Local(number).Barrier(ctx)
}

// claim takes exclusive use of a shard's directory for a background operation that changes it as a whole: a repair, a
// catch-up or a deletion. It returns false if the directory is already claimed or the host is closing.
func (rs *replicaSet) claim(number uint32) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.claimed[number] || rs.life.ctx.Err() != nil {
		return false
	}
	rs.claimed[number] = true
	return true
}

// unclaim releases a shard's directory after a successful claim.
func (rs *replicaSet) unclaim(number uint32) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	delete(rs.claimed, number)
}

// isClaimed reports whether a repair, a catch-up or a deletion is using a shard's directory; see claim.
func (rs *replicaSet) isClaimed(number uint32) bool {
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	return rs.claimed[number]
}

// updateLineage passes a shard's history and forks to its local replica.
func (rs *replicaSet) updateLineage(s meta.Shard) {
	forks := make([]shard.Fork, len(s.Forks))
	for i, f := range s.Forks {
		forks[i] = shard.Fork(f)
	}
	rs.lineage(s.Number).Set(s.History, forks)
}

// lineage returns the object through which a shard's replica learns its history and forks. It outlives the replica, so
// that updates reach a reopened one.
func (rs *replicaSet) lineage(number uint32) *shard.Lineage {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	l := rs.lineages[number]
	if l == nil {
		l = &shard.Lineage{}
		rs.lineages[number] = l
	}
	return l
}

// Leader returns a shard's leader according to the local replica or, without one, the other nodes' health reports. It
// returns 0 if the leader is unknown.
func (rs *replicaSet) Leader(number uint32) uint64 {
	if s := rs.Local(number); s != nil && s.Running() {
		return s.Leader()
	}
	return rs.health.remoteLeader(number)
}

// leaderOf returns a group's leader according to the local replica, and whether that replica is open.
func (rs *replicaSet) leaderOf(number uint32) (leader uint64, open bool) {
	if number == metaGroup {
		return rs.roster.meta.Status().Leader, true
	}
	s := rs.Local(number)
	if s == nil {
		return 0, false
	}
	return s.Leader(), true
}

// diskLatency returns the write latency of this node's slowest shard.
func (rs *replicaSet) diskLatency() (slowest time.Duration) {
	for _, s := range rs.openReplicas() {
		if st := s.Status(); st.Stopped == nil {
			slowest = max(slowest, st.WriteLatency)
		}
	}
	return slowest
}

// groupProblems describes the problems of the local groups.
func (rs *replicaSet) groupProblems() (reason []string) {
	if err := rs.roster.meta.Stopped(); err != nil {
		reason = append(reason, fmt.Sprintf("meta group stopped: %v", err))
	}
	for _, s := range rs.openReplicas() {
		_, reasons := s.Ready()
		reason = append(reason, reasons...)
	}
	for number, s := range rs.openFailures() {
		reason = append(reason, fmt.Sprintf("shard %d stopped: %v", number, s.reason))
	}
	slices.Sort(reason)
	return slices.Compact(reason)
}
