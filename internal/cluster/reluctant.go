package cluster

import (
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

// clockApart is how far a node's clock may be from that of most others before it leads nothing: recorded times are the leader's.
const clockApart = time.Second

// LowDisk tells that this node's disk is nearly full, or by nil that it has space again. What is led here is handed over; where nobody
// else can lead, appends are refused with the error.
func (h *Host) LowDisk(why *errs.Error) {
	h.low.Store(why)
	h.nudge()
}

// reluctant tells why this node should lead nothing, if there is a reason.
func (h *Host) reluctant() string {
	self, _ := h.meta.Member(h.id.Replica)
	nodes := h.Nodes()
	switch {
	case self.Draining:
		return "the node is draining"
	case self.Stopping || h.stopping.Load():
		return "the node is stopping"
	case h.meta.Stopped() != nil: // the first event of a topic waits for it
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

// slowDisk is what a write may take on a disk that keeps up, however loaded. What is appended waits for the leader's disk, so a leader
// with a slow one holds up everybody; a follower with one holds up nobody.
const slowDisk = 250 * time.Millisecond

const diskSlow = "the disk is slower than another node's"

// quicker is how many times quicker another disk must be to be worth a change of the leader.
const quicker = 4

func slow(pace time.Duration) bool { return pace > slowDisk }

// diskPace is what a write takes on this node's disk.
func (h *Host) diskPace() (slowest time.Duration) {
	for _, s := range h.locals() {
		if st := s.Status(); st.Stopped == nil {
			slowest = max(slowest, st.Pace)
		}
	}
	return slowest
}

// clockWrong tells that a majority of the members have another time than this node. They must agree with each other: where all clocks are
// apart, none is known to be right, and the leadership would go round for ever.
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

// timed tells that the time of a node is known here, as an offset from this one's.
func (n *Node) timed() bool { return n.Self || n.Link.Connected && n.Link.RoundTrip > 0 }

// apart tells that two nodes have different times. Half the way of a message may be part of each offset.
func apart(a, b *Node) bool {
	return (a.Link.ClockOffset-b.Link.ClockOffset).Abs()-(a.Link.RoundTrip+b.Link.RoundTrip)/2 > clockApart
}

// refuseAppends lets the shards here refuse appends while the disk is nearly full and nobody else can lead them.
func (h *Host) refuseAppends(g *group, heir uint64) {
	s := h.Local(g.number)
	if s == nil || g.number == metaGroup {
		return
	}
	why := h.low.Load()
	if why != nil && g.leads() && heir != 0 {
		return // it goes to the heir
	}
	s.Refuse("disk", why)
}

// full tells that a node says its disk is below the floor.
func (n *Node) full() bool {
	return n.Health.Disk.Floor > 0 && n.Health.Disk.Free < n.Health.Disk.Floor
}

// estranged tells that a node says its replica of the meta group has stopped.
func (n *Node) estranged() bool {
	return slices.ContainsFunc(n.Health.Shards, func(s ShardHealth) bool { return s.Shard == metaGroup && s.Stopped != "" })
}

// unfit are the replicas that should not be given the leadership now. Whoever must give it away, whatever its disk is like, does not look
// at theirs.
func (h *Host) unfit(must bool) map[uint64]bool {
	ids, nodes, own := map[uint64]bool{}, h.Nodes(), h.diskPace()
	for _, n := range nodes {
		slower := slow(n.Health.Pace) || slow(own) && n.Health.Pace > own/quicker
		ids[n.Member.Replica] = !n.Member.Leads() || n.full() || n.estranged() || !n.Self && (slower && !must || clockWrong(&n, nodes))
	}
	return ids
}
