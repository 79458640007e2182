package cluster

import (
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// maxClockSkew is how far a node's clock may differ from the majority's before the node gives up leadership. It matters
// because the leader assigns recorded times.
const maxClockSkew = time.Second

// SetLowDisk reports that this node's disk is nearly full or, if the error is nil, that it has space again. The node
// transfers its leadership. Shards that no other node can lead reject appends with the error.
func (lm *leaderManager) SetLowDisk(reason *errs.Error) {
	lm.lowDisk.Store(reason)
	lm.life.wake()
}

// stepDownReason returns the reason why this node should not lead any group, or "" if there is none.
func (lm *leaderManager) stepDownReason() string {
	self, _ := lm.roster.meta.Member(lm.roster.self)
	nodes := lm.health.Nodes()
	switch {
	case self.Draining:
		return "the node is draining"
	case self.Stopping || lm.life.stopping.Load():
		return "the node is stopping"
	case lm.roster.meta.Stopped() != nil: // a topic's first event needs the meta group
		return "the meta group has stopped on this node"
	case lm.lowDisk.Load() != nil:
		return "the disk is nearly full"
	case slices.ContainsFunc(nodes, func(n Node) bool { return n.Self && isClockSkewed(&n, nodes) }):
		return "the clock differs from most nodes by more than one second"
	case isSlowDisk(lm.replicas.diskLatency()):
		return reasonSlowDisk
	}
	return ""
}

// slowDiskLatency is the highest write latency expected of a healthy disk, even under load. Every append waits for the
// leader's disk, so a slow leader delays all clients, whereas a slow follower delays none.
const slowDiskLatency = 250 * time.Millisecond

// reasonSlowDisk is the only reason to step down that applies just if another node has a faster disk.
const reasonSlowDisk = "the disk is slower than another node's"

// minDiskSpeedup is how many times faster another disk must be to justify a leadership transfer.
const minDiskSpeedup = 4

// isSlowDisk reports whether a disk's write latency is too high for a leader.
func isSlowDisk(latency time.Duration) bool { return latency > slowDiskLatency }

// isClockSkewed reports whether a majority of members disagree with a node's clock. That majority must agree among
// itself: if all clocks differ, none is known to be right, and leadership would move forever.
func isClockSkewed(node *Node, members []Node) bool {
	if !node.hasClockOffset() {
		return false
	}
	var others []time.Duration
	for i := range members {
		if o := &members[i]; o.hasClockOffset() && clocksDiffer(node, o) {
			others = append(others, o.Link.ClockOffset)
		}
	}
	slices.Sort(others)
	majority := len(members)/2 + 1
	for i := majority - 1; i < len(others); i++ {
		if others[i]-others[i-majority+1] <= maxClockSkew {
			return true
		}
	}
	return false
}

// hasClockOffset reports whether the node's clock offset from this node is known.
func (n *Node) hasClockOffset() bool { return n.Self || n.Link.Connected && n.Link.RoundTrip > 0 }

// clocksDiffer reports whether the clocks of two nodes differ by more than maxClockSkew. Each offset may be wrong by
// half a round trip.
func clocksDiffer(a, b *Node) bool {
	return (a.Link.ClockOffset-b.Link.ClockOffset).Abs()-(a.Link.RoundTrip+b.Link.RoundTrip)/2 > maxClockSkew
}

// rejectAppends makes a local shard reject appends while the disk is nearly full, unless this node is about to transfer
// its leadership to successor. It accepts them again once there is space.
func (lm *leaderManager) rejectAppends(g *group, successor uint64) {
	s := lm.replicas.Local(g.number)
	if s == nil || g.number == metaGroup {
		return
	}
	reason := lm.lowDisk.Load()
	if reason != nil && g.isLeader() && successor != 0 {
		return // leadership is about to move to the successor
	}
	s.RejectAppends("disk", reason)
}

// isDiskFull reports whether the node's reported free disk space is below its minimum.
func (n *Node) isDiskFull() bool {
	return n.Health.Disk.MinFree > 0 && n.Health.Disk.Free < n.Health.Disk.MinFree
}

// isMetaStopped reports whether the node has reported its meta group replica as stopped.
func (n *Node) isMetaStopped() bool {
	return slices.ContainsFunc(n.Health.Shards, func(s ShardHealth) bool { return s.Shard == metaGroup && s.Stopped != "" })
}

// unfitLeaders returns the replicas that should not receive leadership now. If mustStepDown is set, this node has to
// step down regardless of disk speed, so the speed of the other disks is ignored.
func (lm *leaderManager) unfitLeaders(mustStepDown bool) map[uint64]bool {
	ids, nodes, own := map[uint64]bool{}, lm.health.Nodes(), lm.replicas.diskLatency()
	for _, n := range nodes {
		slower := isSlowDisk(n.Health.DiskLatency) || isSlowDisk(own) && n.Health.DiskLatency > own/minDiskSpeedup
		ids[n.Member.Replica] = !n.Member.CanLead() || n.isDiskFull() || n.isMetaStopped() || !n.Self && (slower && !mustStepDown || isClockSkewed(&n, nodes))
	}
	return ids
}
