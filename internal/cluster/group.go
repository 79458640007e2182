package cluster

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/replica"
)

// group is a point-in-time view of a Raft group that has a local replica.
type group struct {
	Group
	number  uint32
	status  replica.Status
	conf    replica.Conf
	control groupControl
}

// groupControl changes a group's membership or leadership. It works only on the leader.
type groupControl interface {
	ChangeConf(...replica.ConfChange) error
	Transfer(to uint64) error
	// StableMembers returns the group's replicas, provided that no configuration change is in progress. Otherwise it
	// returns an error.
	StableMembers() ([]replica.Member, error)
}

// isLeader reports whether the local replica is the group's leader.
func (g *group) isLeader() bool { return g.status.Role == replica.Leader }

// groupName returns "the meta group" or "shard N", for use in messages.
func groupName(number uint32) string {
	if number == metaGroup {
		return "the meta group"
	}
	return fmt.Sprintf("shard %d", number)
}

// groupTracker provides views of the Raft groups that have a local replica. It owns their recent history (terms, log
// growth and follower activity), from which it computes replication lag. The reconciler samples the groups; any
// goroutine may read the results.
type groupTracker struct {
	o        *Options
	roster   *roster
	replicas *replicaSet

	mu     sync.RWMutex
	stats  map[uint32]*groupStats   // by group
	active map[replicaKey]time.Time // when each replica of a locally led group was last active
}

// local returns the local groups, with the meta group first.
func (gt *groupTracker) local() []group {
	m := gt.roster.meta.Status()
	gs := []group{gt.view(metaGroup, m.Status, m.Commit, m.Members, m.Conf, gt.roster.meta)}
	for number, s := range gt.replicas.openReplicas() {
		st := s.Status()
		if st.Stopped == nil {
			gs = append(gs, gt.view(number, st.Status, st.Committed, st.Members, st.Conf, s))
		}
	}
	slices.SortFunc(gs, func(a, b group) int { return int(a.number) - int(b.number) })
	return gs
}

// view builds the view of a group from its local replica's status and commit index.
func (gt *groupTracker) view(number uint32, st replica.Status, committed uint64, members []replica.Member, conf replica.Conf, c groupControl) group {
	return group{Group: Group{Self: gt.roster.self, CatchUpIndex: gt.catchUpIndex(number, committed), Members: members}, number: number, status: st, conf: conf, control: c}
}

// OtherVoters returns the other nodes that vote in the local groups. This node cannot commit without a quorum of them.
func (gt *groupTracker) OtherVoters() (nodes []string) {
	for _, g := range gt.local() {
		for _, id := range g.conf.Voters {
			if id != gt.roster.self {
				nodes = append(nodes, gt.roster.displayName(id))
			}
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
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

// recordActive records the current time for every replica that has recently responded to the local leader.
func (gt *groupTracker) recordActive(g *group) {
	now := gt.o.Clock.Now()
	gt.mu.Lock()
	defer gt.mu.Unlock()
	for _, m := range g.Members {
		if m.Active {
			gt.active[replicaKey{g.number, m.ID}] = now
		}
	}
}

// isActive reports whether a replica of a locally led group has responded to the leader within activeGrace.
func (gt *groupTracker) isActive(number uint32, m replica.Member) bool {
	gt.mu.RLock()
	defer gt.mu.RUnlock()
	return m.Active || gt.o.Clock.Now().Sub(gt.active[replicaKey{number, m.ID}]) < activeGrace
}
