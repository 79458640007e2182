package cluster

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/replica"
)

// unreadableAfter is how long a replica may fail to apply committed entries before its node is no longer ready. Reads
// through the node wait for those entries.
const unreadableAfter = 3 * time.Second

// stallTracker detects the local replicas that have entries to apply and do not advance, whatever the reason. It is
// safe for concurrent use.
type stallTracker struct {
	o        *Options
	health   *healthTracker
	replicas *replicaSet
	groups   *groupTracker
	leaders  *leaderManager

	mu      sync.Mutex
	waiting map[uint32]stall // by group, as of the last call to stalled
}

// stall describes a local replica that has entries to apply.
type stall struct {
	group   uint32
	applied uint64
	since   time.Time // when the replica was first seen waiting at applied
	cause   string
	// blocksReads is set if the group commits without this replica, so that reads fail only on this node.
	blocksReads bool
}

// stalled returns the local replicas that have entries to apply. A replica without a leader has none, so the loss of a
// quorum stalls no follower.
func (t *stallTracker) stalled() (stalls []stall) {
	t.mu.Lock()
	defer t.mu.Unlock()
	nodes, now, previous := t.health.Nodes(), t.o.Clock.Now(), t.waiting
	t.waiting = map[uint32]stall{}
	for _, g := range t.groups.local() {
		s := stall{group: g.number, applied: g.status.Applied, since: now}
		if g.isLeader() {
			if g.status.Last <= s.applied {
				continue
			}
			s.cause = t.cause(g.number, "a voter is slow to store them, or is unreachable")
		} else {
			applied, self := leaderProgress(nodes, g.number, t.o.Self.Node)
			if applied <= s.applied {
				continue
			}
			s.cause = t.cause(g.number, fmt.Sprintf("it is at entry %d and its leader at %d", s.applied, applied))
			// A learner is expected to be behind while it joins. A node fetches metadata from the leader if necessary.
			s.blocksReads = g.number != metaGroup && (!self.Learner || t.leaders.lowDisk.Load() != nil)
		}
		if p, ok := previous[g.number]; ok && p.applied == s.applied {
			s.since = p.since
		}
		t.waiting[g.number], stalls = s, append(stalls, s)
	}
	return stalls
}

// leaderProgress returns the applied index of a group's leader on another node, and its view of the replica on this
// node. The index is 0 if no responsive leader counts that replica as a member.
func leaderProgress(nodes []Node, number uint32, self string) (applied uint64, member ReplicaHealth) {
	for i := range nodes {
		if nodes[i].Self || nodes[i].Unresponsive {
			continue
		}
		for _, s := range nodes[i].Health.Shards {
			if s.Shard != number || s.Role != replica.Leader.String() {
				continue
			}
			if j := slices.IndexFunc(s.Replicas, func(r ReplicaHealth) bool { return r.Node == self }); j >= 0 && s.Applied > applied {
				applied, member = s.Applied, s.Replicas[j]
			}
		}
	}
	return applied, member
}

// cause returns the local reason why a replica does not advance, or otherwise if it knows of none.
func (t *stallTracker) cause(number uint32, otherwise string) string {
	if full := t.leaders.lowDisk.Load(); full != nil {
		return "the disk is full: " + full.Message
	}
	if s := t.replicas.Local(number); s != nil {
		switch st := s.Status(); {
		case st.Rejection != nil:
			return st.Rejection.Message
		case isSlowDisk(st.WriteLatency):
			return fmt.Sprintf("the disk is slow or hangs; a write takes %s", st.WriteLatency.Round(100*time.Millisecond))
		}
	}
	return otherwise
}

// unreadableReasons describes the shards that other nodes can read and this one cannot.
func (t *stallTracker) unreadableReasons() (reason []string) {
	for _, s := range t.stalled() {
		if s.blocksReads && t.o.Clock.Now().Sub(s.since) >= unreadableAfter {
			reason = append(reason, fmt.Sprintf("this node cannot serve reads of %s, because its replica applies no entries: %s", groupName(s.group), s.cause))
		}
	}
	return reason
}
