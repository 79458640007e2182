package cluster

import (
	"encoding/json"
	"fmt"
	"runtime"
	"time"

	"github.com/gesta-db/gesta/internal/meta"
	"github.com/gesta-db/gesta/internal/replica"
)

// Health is the report that a node sends to all other nodes once a second.
type Health struct {
	Node    string `json:"node"`
	Version string `json:"version"`
	Ready   bool   `json:"ready"`
	// Reasons explains why the node is not ready. It also lists problems with the shards of a ready node.
	Reasons []string  `json:"reasons,omitempty"`
	Started time.Time `json:"started"`
	Disk    Disk      `json:"disk"`
	// Pace is the disk write latency of the slowest shard.
	Pace   time.Duration `json:"pace_nanos,omitempty"`
	Memory uint64        `json:"memory_bytes"`
	Load   Load          `json:"load"`
	// Serving lists the entity kinds that the node's handlers serve.
	Serving []Serving `json:"serving,omitempty"`
	// Stopping is set when the node is shutting down and accepts no new work.
	Stopping bool          `json:"stopping,omitempty"`
	Shards   []ShardHealth `json:"shards,omitempty"` // the meta group is number 0
}

// Serving describes the handlers of one service for one entity kind on a node.
type Serving struct {
	Kind    string `json:"kind"`
	Service string `json:"service"`
	// Processes is the number of processes that accept commands, which excludes draining ones.
	Processes int `json:"processes,omitempty"`
	// Since is when the service started to serve the kind on this node.
	Since time.Time `json:"since"`
	// NewLife is set if deleted entities may be recreated.
	NewLife bool `json:"new_life,omitempty"`
	// State and Version identify the states that the handlers write. Reads lists the versions that all of them can
	// read; older nodes leave it nil.
	State   string   `json:"state,omitempty"`
	Version uint32   `json:"version,omitempty"`
	Reads   []uint32 `json:"reads,omitzero"`
}

// Load is a node's load, averaged over the last few seconds.
type Load struct {
	// Appends is the rate of successful appends per second. Processors is the number of CPUs kept busy.
	Appends    float64 `json:"appends_per_second"`
	Processors float64 `json:"processors"`
}

// Disk describes the volume of a node's data directory, in bytes.
type Disk struct {
	Free  uint64 `json:"free_bytes"`
	Floor uint64 `json:"floor_bytes"`
}

// ShardHealth is the state of one replica, as reported by its own node.
type ShardHealth struct {
	Shard   uint32 `json:"shard"`
	Role    string `json:"role"`
	Term    uint64 `json:"term"`
	Leader  string `json:"leader,omitempty"`
	Last    uint64 `json:"last_index"`
	Applied uint64 `json:"applied_index"`
	Offset  uint64 `json:"last_offset,omitempty"`
	Stopped string `json:"stopped,omitempty"`
	// Changing is set during joint consensus, when a commit needs a quorum of both the old and the new voters.
	Changing bool `json:"changing,omitempty"`
	// Replicas is reported only by the leader.
	Replicas []ReplicaHealth `json:"replicas,omitempty"`
}

// ReplicaHealth is the state of a replica, as reported by its group's leader.
type ReplicaHealth struct {
	Node    string `json:"node"`
	Learner bool   `json:"learner,omitempty"`
	Active  bool   `json:"active"`
	Match   uint64 `json:"match_index"`
	// Behind is set if the replica lacks entries that the leader had a second or two ago, because its disk is full,
	// hung or slow, or because it was down.
	Behind bool `json:"behind,omitempty"`
}

// Node is a cluster member with its latest health report.
type Node struct {
	Member meta.Member
	Health Health
	// Self is set for this node. For other nodes, HeardAt is when the latest report arrived, or zero if none has.
	Self    bool
	HeardAt time.Time
	// Silent is set if the node is unreachable or has not reported recently.
	Silent bool
	Link   Link
}

// Troubles returns a node's problems. It ignores the last report of a silent node, which is stale.
func (n *Node) Troubles() []string {
	switch {
	case !n.Silent:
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

// health returns the parts of this node's health report that the host knows.
func (h *Host) health() Health {
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	out := Health{Node: h.o.Self.Node, Version: h.o.Self.Version, Memory: memory.Sys - memory.HeapReleased, Pace: h.diskLatency()}
	if _, err := h.openedMeta(); err != nil {
		return out
	}
	for _, g := range h.groups() {
		s := ShardHealth{
			Shard: g.number, Role: g.status.Role.String(), Term: g.status.Term, Leader: h.name(g.status.Leader), Last: g.status.Last, Applied: g.status.Applied,
			Changing: len(g.conf.VotersOutgoing) > 0,
		}
		if local := h.Local(g.number); local != nil && g.number != metaGroup {
			s.Offset = local.Status().LastOffset
		}
		for _, m := range g.Members {
			s.Replicas = append(s.Replicas, ReplicaHealth{Node: h.name(m.ID), Learner: m.Learner, Active: h.isActive(g.number, m), Match: m.Match, Behind: m.Match < h.recentIndex(g.number)})
		}
		if ok, reason := h.meta.Ready(); !ok && g.number == metaGroup {
			s.markStopped(reason)
		}
		out.Shards = append(out.Shards, s)
	}
	for number, local := range h.locals() {
		if st := local.Status(); st.Stopped != nil {
			s := ShardHealth{Shard: number, Term: st.Term, Last: st.Last, Applied: st.Applied, Offset: st.LastOffset}
			s.markStopped(st.Stopped.Error())
			out.Shards = append(out.Shards, s)
		}
	}
	h.mu.RLock()
	defer h.mu.RUnlock()
	for number, closed := range h.stopped {
		s := ShardHealth{Shard: number}
		s.markStopped(closed.reason.Error())
		out.Shards = append(out.Shards, s)
	}
	return out
}

// markStopped marks a replica that is out of service until its node restarts, and clears its stale Raft state.
func (s *ShardHealth) markStopped(reason string) {
	s.Role, s.Leader, s.Replicas, s.Stopped = replica.Follower.String(), "", nil, reason
}

// replicaKey identifies one replica of one group.
type replicaKey struct {
	group   uint32
	replica uint64
}

// activeGrace is how long a replica still counts as active after it was last seen. Raft clears the active flag at the
// end of every election timeout and sets it again on the next response, so a check in between would see all replicas as
// lost.
const activeGrace = 6 * reconcileInterval

func (h *Host) recordActive(g *group) {
	now := h.o.Clock.Now()
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, m := range g.Members {
		if m.Active {
			h.active[replicaKey{g.number, m.ID}] = now
		}
	}
}

func (h *Host) isActive(number uint32, m replica.Member) bool {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return m.Active || h.o.Clock.Now().Sub(h.active[replicaKey{number, m.ID}]) < activeGrace
}

// Health returns this node's encoded health report. The caller supplies the fields that the host does not know in base,
// such as readiness, disk space and start time.
func (h *Host) Health(base Health) []byte {
	own := h.health()
	own.Ready, own.Reasons, own.Disk, own.Started, own.Serving, own.Load = base.Ready, base.Reasons, base.Disk, base.Started, base.Serving, base.Load
	own.Stopping = h.stopping.Load()
	// On a single node, these are already among the readiness reasons.
	if _, err := h.openedMeta(); err == nil && !h.Alone() {
		own.Reasons = append(own.Reasons, h.groupProblems()...)
	}
	h.mu.Lock()
	h.ownHealth = own
	h.mu.Unlock()
	h.digestReports()
	b, err := json.Marshal(own)
	if err != nil {
		return nil
	}
	return b
}

// Heard records a health report received from a peer.
func (h *Host) Heard(replica uint64, body []byte, at time.Time) {
	var got Health
	if json.Unmarshal(body, &got) != nil {
		return
	}
	h.mu.Lock()
	h.peerReports[replica] = peerReport{got, at, h.peerReports[replica].link}
	h.mu.Unlock()
	h.digestReports()
}

// Linked records the state of the connection to a peer.
func (h *Host) Linked(replica uint64, link Link) {
	h.mu.Lock()
	defer h.mu.Unlock()
	was := h.peerReports[replica]
	was.link = link
	h.peerReports[replica] = was
}

type peerReport struct {
	health Health
	at     time.Time
	link   Link
}

// Nodes returns the cluster's members with their latest health reports.
func (h *Host) Nodes() []Node {
	m, err := h.openedMeta()
	if err != nil {
		return nil
	}
	members, now := m.Members(), h.o.Clock.Now()
	nodes := make([]Node, len(members))
	h.mu.RLock()
	for i, o := range members {
		nodes[i] = Node{Member: o, Self: o.Replica == h.id.Replica}
		if nodes[i].Self {
			nodes[i].Health = h.ownHealth
		} else if got, ok := h.peerReports[o.Replica]; ok {
			nodes[i].Health, nodes[i].HeardAt, nodes[i].Link = got.health, got.at, got.link
		}
	}
	h.mu.RUnlock()
	for i := range nodes {
		n := &nodes[i]
		n.Silent = !n.Self && (now.Sub(n.HeardAt) > silenceTimeout || !h.o.Transport.Connected(n.Member.Replica))
	}
	return nodes
}
