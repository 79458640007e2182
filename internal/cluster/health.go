package cluster

import (
	"encoding/json"
	"runtime"
	"time"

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
	// DiskLatency is the disk write latency of the slowest shard.
	DiskLatency time.Duration `json:"pace_nanos,omitempty"`
	Memory      uint64        `json:"memory_bytes"`
	Load        Load          `json:"load"`
	// Serving lists the entity kinds that the node's handlers serve.
	Serving []ServiceHandlers `json:"serving,omitempty"`
	// HandlerOrigin and HandlerRevision identify the node's detailed report on its handlers, which the other nodes
	// fetch.
	HandlerOrigin   string `json:"handler_origin,omitempty"`
	HandlerRevision uint64 `json:"handler_revision,omitempty"`
	// Stopping is set when the node is shutting down and accepts no new work.
	Stopping bool          `json:"stopping,omitempty"`
	Shards   []ShardHealth `json:"shards,omitempty"` // the meta group is number 0
}

// ServiceHandlers describes the handlers of one service for one entity kind on a node.
type ServiceHandlers struct {
	Kind    string `json:"kind"`
	Service string `json:"service"`
	// Processes is the number of processes that accept commands, which excludes draining ones.
	Processes int `json:"processes,omitempty"`
	// Since is when the service started to serve the kind on this node.
	Since time.Time `json:"since"`
	// AllowsRecreate is set if deleted entities may be recreated.
	AllowsRecreate bool `json:"new_life,omitempty"`
	// State and Version identify the states that the handlers write. ReadableStates lists the versions that all of them
	// can read.
	State            string   `json:"state,omitempty"`
	Version          uint32   `json:"version,omitempty"`
	ReadableVersions []uint32 `json:"reads,omitzero"`
}

// Load is a node's load, averaged over the last few seconds.
type Load struct {
	// Appends is the rate of successful appends per second. CPUs is the number of CPUs kept busy.
	Appends float64 `json:"appends_per_second"`
	CPUs    float64 `json:"processors"`
	// AppendLatency is the mean duration of those appends, or 0 if there were none.
	AppendLatency time.Duration `json:"append_nanos,omitempty"`
}

// Disk describes the volume of a node's data directory, in bytes.
type Disk struct {
	Free    uint64 `json:"free_bytes"`
	MinFree uint64 `json:"floor_bytes"`           // the free space below which the disk counts as nearly full
	Total   uint64 `json:"total_bytes,omitempty"` // 0 if unknown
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

// markStopped marks a replica that is out of service until its node restarts, and clears its stale Raft state.
func (s *ShardHealth) markStopped(reason string) {
	s.Role, s.Leader, s.Replicas, s.Stopped = replica.Follower.String(), "", nil, reason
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

// Health returns this node's encoded health report. The caller supplies the fields that the host does not know in base,
// such as readiness, disk space and start time.
func (h *Host) Health(base Health) []byte {
	own := h.collectHealth()
	own.Ready, own.Reasons, own.Disk, own.Started, own.Load = base.Ready, base.Reasons, base.Disk, base.Started, base.Load
	own.HandlerOrigin, own.HandlerRevision = base.HandlerOrigin, base.HandlerRevision
	own.Stopping = h.life.stopping.Load()
	// On a single node, these are already among the readiness reasons.
	if _, err := h.roster.openedMeta(); err == nil && !h.roster.IsSingleNode() {
		own.Reasons = append(own.Reasons, h.replicaSet.groupProblems()...)
	}
	own = h.healthTracker.recordOwn(own)
	b, err := json.Marshal(own)
	if err != nil {
		return nil
	}
	return b
}

// collectHealth returns the parts of this node's health report that the host knows.
func (h *Host) collectHealth() Health {
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	out := Health{Node: h.o.Self.Node, Version: h.o.Self.Version, Memory: memory.Sys - memory.HeapReleased, DiskLatency: h.replicaSet.diskLatency()}
	if _, err := h.roster.openedMeta(); err != nil {
		return out
	}
	for _, g := range h.groupTracker.local() {
		s := ShardHealth{
			Shard: g.number, Role: g.status.Role.String(), Term: g.status.Term, Leader: h.roster.displayName(g.status.Leader), Last: g.status.Last, Applied: g.status.Applied,
			Changing: len(g.conf.VotersOutgoing) > 0,
		}
		if local := h.replicaSet.Local(g.number); local != nil && g.number != metaGroup {
			s.Offset = local.Status().LastOffset
		}
		for _, m := range g.Members {
			s.Replicas = append(s.Replicas, ReplicaHealth{Node: h.roster.displayName(m.ID), Learner: m.Learner, Active: h.groupTracker.isActive(g.number, m), Match: m.Match, Behind: m.Match < h.groupTracker.recentIndex(g.number)})
		}
		if ok, reason := h.roster.meta.Ready(); !ok && g.number == metaGroup {
			s.markStopped(reason)
		}
		out.Shards = append(out.Shards, s)
	}
	for number, local := range h.replicaSet.openReplicas() {
		if st := local.Status(); st.Stopped != nil {
			s := ShardHealth{Shard: number, Term: st.Term, Last: st.Last, Applied: st.Applied, Offset: st.LastOffset}
			s.markStopped(st.Stopped.Error())
			out.Shards = append(out.Shards, s)
		}
	}
	for number, closed := range h.replicaSet.openFailures() {
		s := ShardHealth{Shard: number}
		s.markStopped(closed.reason.Error())
		out.Shards = append(out.Shards, s)
	}
	return out
}
