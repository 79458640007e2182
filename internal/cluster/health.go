package cluster

import (
	"encoding/json"
	"fmt"
	"runtime"
	"time"

	"github.com/gesta-db/gesta/internal/meta"
	"github.com/gesta-db/gesta/internal/replica"
)

// Health is what a node tells all others of itself, once a second.
type Health struct {
	Node    string `json:"node"`
	Version string `json:"version"`
	Ready   bool   `json:"ready"`
	// Reasons tell why it is not ready, and what is wrong with its shards even if it is.
	Reasons []string  `json:"reasons,omitempty"`
	Started time.Time `json:"started"`
	Disk    Disk      `json:"disk"`
	// Pace is what a write to the disk takes, in the slowest of the shards.
	Pace   time.Duration `json:"pace_nanos,omitempty"`
	Memory uint64        `json:"memory_bytes"`
	Load   Load          `json:"load"`
	// Serving are the kinds of entities that handlers here serve.
	Serving []Serving `json:"serving,omitempty"`
	// Stopping: it takes on nothing more.
	Stopping bool          `json:"stopping,omitempty"`
	Shards   []ShardHealth `json:"shards,omitempty"` // the meta group is number 0
}

// Serving is a kind of entities that handlers of one service serve at a node.
type Serving struct {
	Kind    string `json:"kind"`
	Service string `json:"service"`
	// Processes is how many take commands: those that drain do not.
	Processes int `json:"processes,omitempty"`
	// Since is when the service came to serve the kind at this node.
	Since time.Time `json:"since"`
	// NewLife: deleted entities may begin anew.
	NewLife bool `json:"new_life,omitempty"`
	// State and Version are how states are written, and Reads are the versions that all handlers read; nil: an older node does not say.
	State   string   `json:"state,omitempty"`
	Version uint32   `json:"version,omitempty"`
	Reads   []uint32 `json:"reads,omitzero"`
}

// Load is what a node does, on the average of the last seconds.
type Load struct {
	// Appends are those that it answered well each second, Processors how many it kept busy.
	Appends    float64 `json:"appends_per_second"`
	Processors float64 `json:"processors"`
}

// Disk is the volume of a node's data folder, in bytes.
type Disk struct {
	Free  uint64 `json:"free_bytes"`
	Floor uint64 `json:"floor_bytes"`
}

// ShardHealth is one replica as its node sees it.
type ShardHealth struct {
	Shard   uint32 `json:"shard"`
	Role    string `json:"role"`
	Term    uint64 `json:"term"`
	Leader  string `json:"leader,omitempty"`
	Last    uint64 `json:"last_index"`
	Applied uint64 `json:"applied_index"`
	Offset  uint64 `json:"last_offset,omitempty"`
	Stopped string `json:"stopped,omitempty"`
	// Changing: the group is between two sets of voters, and both must decide.
	Changing bool `json:"changing,omitempty"`
	// Replicas are told by the leader only.
	Replicas []ReplicaHealth `json:"replicas,omitempty"`
}

// ReplicaHealth is a replica as its group's leader sees it.
type ReplicaHealth struct {
	Node    string `json:"node"`
	Learner bool   `json:"learner,omitempty"`
	Active  bool   `json:"active"`
	Match   uint64 `json:"match_index"`
	// Behind: it lacks what the leader had a second or two ago, because its disk is full, hangs, or is slow, or it has been away.
	Behind bool `json:"behind,omitempty"`
}

// Node is a member of the cluster and what was last heard of it.
type Node struct {
	Member meta.Member
	Health Health
	// Self: it is this node. Otherwise HeardAt is when its health came, zero for never.
	Self    bool
	HeardAt time.Time
	// Silent: it cannot be reached, or has said nothing of itself for a while.
	Silent bool
	Link   Link
}

// Troubles are what is wrong with a node. What one that is silent last said of itself is true no more.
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

// Link is the way to another node.
type Link struct {
	Connected bool
	// Addr is where the other is looked for; Reason is why it cannot be reached there, with what to do.
	Addr, Reason string
	// RoundTrip is the shortest of the newest; ClockOffset how far its clock is ahead of this node's.
	RoundTrip, ClockOffset time.Duration
}

// health tells how this node is; base has what the host does not know.
func (h *Host) health() Health {
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	out := Health{Node: h.o.Self.Node, Version: h.o.Self.Version, Memory: memory.Sys - memory.HeapReleased, Pace: h.diskPace()}
	if _, err := h.ready(); err != nil {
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
			s.Replicas = append(s.Replicas, ReplicaHealth{Node: h.name(m.ID), Learner: m.Learner, Active: h.isActive(g.number, m), Match: m.Match, Behind: m.Match < h.lately(g.number)})
		}
		if ok, why := h.meta.Ready(); !ok && g.number == metaGroup {
			s.stop(why)
		}
		out.Shards = append(out.Shards, s)
	}
	for number, local := range h.locals() {
		if st := local.Status(); st.Stopped != nil {
			s := ShardHealth{Shard: number, Term: st.Term, Last: st.Last, Applied: st.Applied, Offset: st.LastOffset}
			s.stop(st.Stopped.Error())
			out.Shards = append(out.Shards, s)
		}
	}
	h.mu.RLock()
	defer h.mu.RUnlock()
	for number, closed := range h.stopped {
		s := ShardHealth{Shard: number}
		s.stop(closed.why.Error())
		out.Shards = append(out.Shards, s)
	}
	return out
}

// stop marks a replica that takes part in nothing until its node is restarted: what it was last, it is no more.
func (s *ShardHealth) stop(why string) {
	s.Role, s.Leader, s.Replicas, s.Stopped = replica.Follower.String(), "", nil, why
}

// seat is a replica of a group.
type seat struct {
	group   uint32
	replica uint64
}

// activeFor is how long a replica counts as heard of. Raft forgets it at the end of each election timeout, and knows it again only with
// the next answer: who looks at such a moment would take all to be lost.
const activeFor = 6 * lookEvery

func (h *Host) noteActive(g *group) {
	now := h.o.Clock.Now()
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, m := range g.Members {
		if m.Active {
			h.active[seat{g.number, m.ID}] = now
		}
	}
}

func (h *Host) isActive(number uint32, m replica.Member) bool {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return m.Active || h.o.Clock.Now().Sub(h.active[seat{number, m.ID}]) < activeFor
}

// Health is this node's health as the others get it. Base tells what only the house knows: readiness, disk, start.
func (h *Host) Health(base Health) []byte {
	own := h.health()
	own.Ready, own.Reasons, own.Disk, own.Started, own.Serving, own.Load = base.Ready, base.Reasons, base.Disk, base.Started, base.Serving, base.Load
	own.Stopping = h.stopping.Load()
	if _, err := h.ready(); err == nil && !h.Alone() { // a node alone is not ready for these reasons
		own.Reasons = append(own.Reasons, h.troubles()...)
	}
	h.mu.Lock()
	h.own = own
	h.mu.Unlock()
	h.noteSaid()
	b, err := json.Marshal(own)
	if err != nil {
		return nil
	}
	return b
}

// Heard notes what a peer tells of itself, as it comes.
func (h *Host) Heard(replica uint64, body []byte, at time.Time) {
	var got Health
	if json.Unmarshal(body, &got) != nil {
		return
	}
	h.mu.Lock()
	h.heard[replica] = heard{got, at, h.heard[replica].link}
	h.mu.Unlock()
	h.noteSaid()
}

// Linked notes how the way to a peer is.
func (h *Host) Linked(replica uint64, link Link) {
	h.mu.Lock()
	defer h.mu.Unlock()
	was := h.heard[replica]
	was.link = link
	h.heard[replica] = was
}

type heard struct {
	health Health
	at     time.Time
	link   Link
}

// Nodes lists the members of the cluster with what was last heard of each.
func (h *Host) Nodes() []Node {
	m, err := h.ready()
	if err != nil {
		return nil
	}
	members, now := m.Members(), h.o.Clock.Now()
	nodes := make([]Node, len(members))
	h.mu.RLock()
	for i, o := range members {
		nodes[i] = Node{Member: o, Self: o.Replica == h.id.Replica}
		if nodes[i].Self {
			nodes[i].Health = h.own
		} else if got, ok := h.heard[o.Replica]; ok {
			nodes[i].Health, nodes[i].HeardAt, nodes[i].Link = got.health, got.at, got.link
		}
	}
	h.mu.RUnlock()
	for i := range nodes {
		n := &nodes[i]
		n.Silent = !n.Self && (now.Sub(n.HeardAt) > silentAfter || !h.o.Transport.Connected(n.Member.Replica))
	}
	return nodes
}
