package cluster

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/replica"
)

// reportTimeout is how long a node may go without a health report before it counts as down. Nodes report once a
// second.
const reportTimeout = 3 * time.Second

// healthTracker stores the latest health report of every node, and derives from them which nodes are alive, which node
// leads each group and which nodes have handlers for each entity kind. It is safe for concurrent use.
type healthTracker struct {
	o      *Options
	roster *roster

	mu          sync.RWMutex
	ownHealth   Health
	peerReports map[uint64]peerReport // by replica ID

	// reportsMu serializes recomputeFromReports and guards the two maps below. Acquire it before mu.
	reportsMu     sync.Mutex
	placements    map[uint32]placementRecord // by shard
	leaderReports map[uint32]leaderReport    // by group; the latest report of its newest leader, however old

	// recomputeFromReports replaces these maps, so that appends and commands can read them without a lock.
	serving atomic.Pointer[map[string]kindInfo] // by entity kind
	leaders atomic.Pointer[map[uint32]uint64]   // by group, as reported by the other nodes

	leaderSeenAt atomic.Pointer[time.Time] // the last contact with the meta group's leader
}

// peerReport is another node's latest health report, the time at which it arrived, and the state of the connection to
// that node.
type peerReport struct {
	health Health
	at     time.Time
	link   Link
}

// leaderReport is a leader's report on its group, with the time at which it arrived.
type leaderReport struct {
	ShardHealth
	at time.Time
}

// placementRecord is a shard's desired replica set and the time at which this node first saw it.
type placementRecord struct {
	replicas []uint64
	at       time.Time
}

// Node is a cluster member with its latest health report.
type Node struct {
	Member meta.Member
	Health Health
	// Self is set for this node. For other nodes, ReportedAt is when the latest report arrived, or zero.
	Self       bool
	ReportedAt time.Time
	// Unresponsive is set if the node is unreachable or has not reported recently.
	Unresponsive bool
	Link         Link
}

// Problems returns a node's problems. It ignores the last report of a silent node, which is stale.
func (n *Node) Problems() []string {
	switch {
	case !n.Unresponsive:
		return n.Health.Reasons
	case n.Link.Reason != "":
		return []string{fmt.Sprintf("unreachable at %s: %s", n.Link.Addr, n.Link.Reason)}
	case n.Link.Connected:
		return []string{fmt.Sprintf("accepts connections at %s but sends no heartbeats: it cannot reach this node, or rejects it; check its log and /ready", n.Link.Addr)}
	}
	return nil
}

// Link describes the connection to another node.
type Link struct {
	Connected bool
	// Addr is the address being dialed. Reason explains why it is unreachable and suggests a remedy.
	Addr, Reason string
	// RoundTrip is the shortest recent round-trip time. ClockOffset is how far the peer's clock is ahead of this
	// node's.
	RoundTrip, ClockOffset time.Duration
}

// recordOwn completes this node's own health report with the handlers from SetServing, records it and returns it.
func (t *healthTracker) recordOwn(own Health) Health {
	t.mu.Lock()
	own.Serving = t.ownHealth.Serving
	t.ownHealth = own
	t.mu.Unlock()
	t.recomputeFromReports()
	return own
}

// SetServing records the handlers that are attached to this node. It must be called whenever they change.
func (t *healthTracker) SetServing(serving []ServiceHandlers) {
	t.mu.Lock()
	t.ownHealth.Serving = serving
	t.mu.Unlock()
	t.recomputeFromReports()
}

// RecordReport records a peer's encoded health report and its time of arrival. It ignores a malformed report.
func (t *healthTracker) RecordReport(replica uint64, body []byte, at time.Time) {
	var got Health
	if json.Unmarshal(body, &got) != nil {
		return
	}
	t.mu.Lock()
	t.peerReports[replica] = peerReport{got, at, t.peerReports[replica].link}
	t.mu.Unlock()
	t.recomputeFromReports()
}

// RecordLink records the state of the connection to a peer.
func (t *healthTracker) RecordLink(replica uint64, link Link) {
	t.mu.Lock()
	defer t.mu.Unlock()
	previous := t.peerReports[replica]
	previous.link = link
	t.peerReports[replica] = previous
}

// Nodes returns the cluster's members with their latest health reports.
func (t *healthTracker) Nodes() []Node {
	m, err := t.roster.openedMeta()
	if err != nil {
		return nil
	}
	members, now := m.Members(), t.o.Clock.Now()
	nodes := make([]Node, len(members))
	t.mu.RLock()
	for i, o := range members {
		nodes[i] = Node{Member: o, Self: o.Replica == t.roster.self}
		if nodes[i].Self {
			nodes[i].Health = t.ownHealth
		} else if got, ok := t.peerReports[o.Replica]; ok {
			nodes[i].Health, nodes[i].ReportedAt, nodes[i].Link = got.health, got.at, got.link
		}
	}
	t.mu.RUnlock()
	for i := range nodes {
		n := &nodes[i]
		n.Unresponsive = !n.Self && (now.Sub(n.ReportedAt) > reportTimeout || !t.o.Transport.Connected(n.Member.Replica))
	}
	return nodes
}

// inContact reports whether a node is reachable and sends health reports. A node that has removed this one stops
// sending them, although the connection stays up.
func (t *healthTracker) inContact(id uint64) bool {
	t.mu.RLock()
	at := t.peerReports[id].at
	t.mu.RUnlock()
	return t.roster.isReachable(id) && (id == t.roster.self || t.o.Clock.Now().Sub(at) <= reportTimeout)
}

// unresponsivePeers returns the nodes that are reachable but send no health reports. They may still be dialing a
// previous address of this node.
func (t *healthTracker) unresponsivePeers() (ids []uint64) {
	for _, id := range t.roster.others() {
		if t.roster.isReachable(id) && !t.inContact(id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// recomputeFromReports recomputes everything that is derived from the nodes' health reports: each group's leader and
// latest leader report, and the handlers of each entity kind. It also notes when a shard's desired placement changes.
func (t *healthTracker) recomputeFromReports() {
	t.reportsMu.Lock()
	defer t.reportsMu.Unlock()
	nodes := t.Nodes()
	leaders, serving := remoteLeaders(nodes), handlersByKind(nodes)
	t.leaders.Store(&leaders)
	t.serving.Store(&serving)
	for _, n := range nodes {
		at := n.ReportedAt
		if n.Self {
			at = t.o.Clock.Now()
		}
		for _, s := range n.Health.Shards {
			if s.Role == replica.Leader.String() && len(s.Replicas) > 0 && s.Term >= t.leaderReports[s.Shard].Term {
				t.leaderReports[s.Shard] = leaderReport{s, at}
			}
		}
	}
	m, err := t.roster.openedMeta()
	if err != nil {
		return
	}
	for _, s := range m.Shards() {
		if p, known := t.placements[s.Number]; !known || !slices.Equal(p.replicas, s.Replicas) {
			t.placements[s.Number] = placementRecord{s.Replicas, t.o.Clock.Now()}
		}
	}
}

// remoteLeader returns a shard's leader according to the other nodes' health reports.
func (t *healthTracker) remoteLeader(number uint32) uint64 { return (*t.leaders.Load())[number] }

// reportedLeaders returns each group's leader according to the other nodes' health reports. The caller must not modify
// the map.
func (t *healthTracker) reportedLeaders() map[uint32]uint64 { return *t.leaders.Load() }

// remoteLeaders returns the leader of each shard according to the other nodes' latest reports. It ignores this node's
// own report, which may describe a replica that has since been closed.
func remoteLeaders(nodes []Node) map[uint32]uint64 {
	leaders, terms := map[uint32]uint64{}, map[uint32]uint64{}
	for i := range nodes {
		n := &nodes[i]
		if n.Self {
			continue
		}
		for _, s := range n.Health.Shards {
			if s.Role == replica.Leader.String() && s.Term >= terms[s.Shard] {
				leaders[s.Shard], terms[s.Shard] = n.Member.Replica, s.Term
			}
		}
	}
	return leaders
}

// reportedReplicas returns a group's replicas as reported by its newest leader, and whether that report is recent.
func (t *healthTracker) reportedReplicas(number uint32) (rs []ReplicaHealth, known bool) {
	t.recomputeFromReports()
	t.reportsMu.Lock()
	defer t.reportsMu.Unlock()
	w := t.leaderReports[number]
	return w.Replicas, len(w.Replicas) > 0 && t.o.Clock.Now().Sub(w.at) <= reportTimeout
}

// shardsWith returns the shards that may include a node's replica: those that are placed on it, those whose last
// leader listed it, and those whose placement changed too recently for the reports to reflect it.
func (t *healthTracker) shardsWith(member meta.Member) (numbers []uint32) {
	t.recomputeFromReports()
	t.reportsMu.Lock()
	defer t.reportsMu.Unlock()
	for _, s := range t.roster.meta.Shards() {
		recent := t.o.Clock.Now().Sub(t.placements[s.Number].at) < 2*reportTimeout
		if slices.Contains(s.Replicas, member.Replica) || recent ||
			slices.ContainsFunc(t.leaderReports[s.Number].Replicas, func(r ReplicaHealth) bool { return r.Node == member.Node }) {
			numbers = append(numbers, s.Number)
		}
	}
	return numbers
}

// othersMayServe reports whether another node may be in contact with a shard's leader: either it says so, or the
// replicas whose state is unknown could have elected one. The latter is a guess, so it is not made while another shard
// has a reachable leader. A read of several partitions would lose that shard's events if no node could resume it.
func (t *healthTracker) othersMayServe(number uint32) bool {
	self := t.roster.displayName(t.roster.self)
	hasOtherLeader := func(s ShardHealth) bool { return s.Shard == number && s.Leader != "" && s.Leader != self }
	others := t.roster.OtherReplicas(number)
	unknown := 0
	for _, n := range t.Nodes() {
		switch id := n.Member.Replica; {
		case !slices.Contains(others, id) || t.o.Transport.PeerStopped(id):
		case !t.inContact(id):
			unknown++
		case slices.ContainsFunc(n.Health.Shards, hasOtherLeader):
			return true
		}
	}
	return 2*unknown > len(others)+1 && !t.reachesOtherLeader(number)
}

// reachesOtherLeader reports whether this node, or one in contact with it, leads any shard but the given one.
func (t *healthTracker) reachesOtherLeader(number uint32) bool {
	leads := func(s ShardHealth) bool {
		return s.Shard != number && s.Shard != metaGroup && s.Role == replica.Leader.String()
	}
	return slices.ContainsFunc(t.Nodes(), func(n Node) bool {
		return t.inContact(n.Member.Replica) && slices.ContainsFunc(n.Health.Shards, leads)
	})
}

// recordLeaderContact records when this node was last in contact with the meta group's leader.
func (t *healthTracker) recordLeaderContact(at time.Time) { t.leaderSeenAt.Store(&at) }

// IsolatedFor returns how long this node has been out of contact with the meta group's leader, or 0 if it is in
// contact.
func (t *healthTracker) IsolatedFor() time.Duration {
	at := t.leaderSeenAt.Load()
	if at == nil || t.inContact(t.roster.meta.Status().Leader) {
		return 0
	}
	if elapsed := t.o.Clock.Now().Sub(*at); elapsed > reportTimeout {
		return elapsed
	}
	return 0
}
