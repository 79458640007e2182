package cluster

import (
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

// maxClockSkew is how far a node's clock may differ from the majority's before the node gives up leadership. It matters
// because the leader assigns recorded times.
const clockApart = time.Second

// LowDisk reports that this node's disk is nearly full or, if the error is nil, that it has space again. The node
// transfers its leadership. Shards that no other node can lead reject appends with the error.
func (h *Host) LowDisk(why *errs.Error) {
	h.low.Store(why)
	h.nudge()
}

// stepDownReason returns the reason why this node should not lead any group, or "" if there is none.
func (h *Host) reluctant() string {
	self, _ := h.meta.Member(h.id.Replica)
	nodes := h.Nodes()
	switch {
	case self.Draining:
		return "the node is draining"
	case self.Stopping || h.stopping.Load():
		return "the node is stopping"
	case h.meta.Stopped() != nil: // a topic's first event needs the meta group
		return "the meta group has stopped on this node"
	case h.low.Load() != nil:
		return "the disk is nearly full"
	case slices.ContainsFunc(nodes, func(n Node) bool { return n.Self && clockWrong(&n, nodes) }):
		return "the clock differs from most nodes by more than one second"
	case slow(h.diskPace()):
		return diskSlow
	}
	return ""
}

// slowDiskLatency is the highest write latency expected of a healthy disk, even under load. Every append waits for the
// leader's disk, so a slow leader delays all clients, whereas a slow follower delays none.
const slowDisk = 250 * time.Millisecond

const diskSlow = "the disk is slower than another node's"

// minDiskSpeedup is how many times faster another disk must be to justify a leadership transfer.
const quicker = 4

func slow(pace time.Duration) bool { return pace > slowDisk }

// diskLatency returns the write latency of this node's slowest shard.
func (h *Host) diskPace() (slowest time.Duration) {
	for _, s := range h.locals() {
		if st := s.Status(); st.Stopped == nil {
			slowest = max(slowest, st.Pace)
		}
	}
	return slowest
}

// isClockSkewed reports whether a majority of members disagree with a node's clock. That majority must agree among
// itself: if all clocks differ, none is known to be right, and leadership would move forever.
func clockWrong(of *Node, members []Node) bool {
	if !of.timed() {
		return false
	}
	var others []time.Duration
	for i := range members {
		if o := &members[i]; o.timed() && apart(of, o) {
			others = append(others, o.Link.ClockOffset)
		}
	}
	slices.Sort(others)
	most := len(members)/2 + 1
	for i := most - 1; i < len(others); i++ {
		if others[i]-others[i-most+1] <= clockApart {
			return true
		}
	}
	return false
}

// hasClockOffset reports whether the node's clock offset from this node is known.
func (n *Node) timed() bool { return n.Self || n.Link.Connected && n.Link.RoundTrip > 0 }

// clocksDiffer reports whether the clocks of two nodes differ by more than maxClockSkew. Each offset may be wrong by
// half a round trip.
func apart(a, b *Node) bool {
	return (a.Link.ClockOffset-b.Link.ClockOffset).Abs()-(a.Link.RoundTrip+b.Link.RoundTrip)/2 > clockApart
}

// refuseAppends makes a local shard reject appends while the disk is nearly full and no other node can lead it.
func (h *Host) refuseAppends(g *group, heir uint64) {
	s := h.Local(g.number)
	if s == nil || g.number == metaGroup {
		return
	}
	why := h.low.Load()
	if why != nil && g.leads() && heir != 0 {
		return // leadership is about to move to the successor
	}
	s.Refuse("disk", why)
}

// isDiskFull reports whether the node's reported free disk space is below its minimum.
func (n *Node) full() bool {
	return n.Health.Disk.Floor > 0 && n.Health.Disk.Free < n.Health.Disk.Floor
}

// isMetaStopped reports whether the node has reported its meta group replica as stopped.
func (n *Node) estranged() bool {
	return slices.ContainsFunc(n.Health.Shards, func(s ShardHealth) bool { return s.Shard == metaGroup && s.Stopped != "" })
}

// unfitLeaders returns the replicas that should not receive leadership now. If must is set, this node has to step down
// regardless of disk speed, so the speed of the other disks is ignored.
func (h *Host) unfit(must bool) map[uint64]bool {
	ids, nodes, own := map[uint64]bool{}, h.Nodes(), h.diskPace()
	for _, n := range nodes {
		slower := slow(n.Health.Pace) || slow(own) && n.Health.Pace > own/quicker
		ids[n.Member.Replica] = !n.Member.Leads() || n.full() || n.estranged() || !n.Self && (slower && !must || clockWrong(&n, nodes))
	}
	return ids
}
