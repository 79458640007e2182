package cluster

import (
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/replica"
)

// GroupView is the state of a group, as last reported by its leader.
type GroupView struct {
	Number uint32 // 0 is the meta group
	// Leader is the leading node. If it is empty, no leader is known and there is no report on the group.
	Leader           string
	Voters, Learners []string // node names
	// Unresponsive lists the unresponsive voters.
	Unresponsive []string
	// Lagging lists the responsive voters that lag behind the leader. They cannot help to commit until they catch up.
	Lagging []string
	// FailureTolerance is the number of arbitrary node failures that the group can survive, or -1 if it has no quorum
	// now.
	FailureTolerance int
	// Converged is set if the replicas and the number of voters match the desired state.
	Converged bool
}

// Groups returns this node's view of every group, with the meta group first.
func (t *healthTracker) Groups() []GroupView {
	m, err := t.roster.openedMeta()
	if err != nil {
		return nil
	}
	nodes := t.Nodes()
	var members []string
	for _, n := range nodes {
		members = append(members, n.Member.Node)
	}
	views := []GroupView{viewOf(metaGroup, nodes, members, maxMetaVoters)}
	for _, s := range m.Shards() {
		views = append(views, t.viewShard(s, nodes))
	}
	return views
}

// viewShard returns the state of a shard according to the nodes' health reports, compared with its desired placement.
func (t *healthTracker) viewShard(s meta.Shard, nodes []Node) GroupView {
	wanted := make([]string, len(s.Replicas))
	for i, id := range s.Replicas {
		wanted[i] = t.roster.Name(id)
	}
	return viewOf(s.Number, nodes, wanted, len(wanted))
}

// checkChangeable rejects a placement change while the previous one is in progress or the shard has no quorum.
func (v *GroupView) checkChangeable() error {
	if err := v.checkQuorum(); err != nil || v.Converged {
		return err
	}
	return errs.New(errs.Conflict, "a membership change of shard %d is in progress; retry when it completes, or cancel a move with gesta shards cancel %[1]d", v.Number)
}

// checkQuorum returns an error if the shard cannot commit now.
func (v *GroupView) checkQuorum() error {
	if v.FailureTolerance < 0 {
		return errs.New(errs.Conflict, "shard %d cannot commit, because voters are unreachable or not storing new entries; restore their nodes, or free disk space on them", v.Number)
	}
	return nil
}

// viewOf finds the newest leader's report on a group and compares it with the desired state.
func viewOf(number uint32, nodes []Node, wanted []string, maxVoters int) GroupView {
	v, term := GroupView{Number: number, FailureTolerance: -1}, uint64(0)
	lost := map[string]bool{}
	var reported []ReplicaHealth
	changing := false
	for i := range nodes {
		n := &nodes[i]
		if lost[n.Member.Node] = n.Unresponsive; lost[n.Member.Node] {
			continue
		}
		for _, s := range n.Health.Shards {
			if s.Shard == number && s.Role == replica.Leader.String() && s.Term >= term && len(s.Replicas) > 0 {
				v.Leader, term, reported, changing = n.Member.Node, s.Term, s.Replicas, s.Changing
			}
		}
	}
	for _, r := range reported {
		if r.Learner {
			v.Learners = append(v.Learners, r.Node)
			continue
		}
		v.Voters = append(v.Voters, r.Node)
		switch {
		case !r.Active || lost[r.Node]:
			v.Unresponsive = append(v.Unresponsive, r.Node)
		case r.Behind:
			v.Lagging = append(v.Lagging, r.Node)
		}
	}
	if v.Leader == "" {
		return v
	}
	v.FailureTolerance = max(len(v.Voters)-len(v.Unresponsive)-len(v.Lagging)-(len(v.Voters)/2+1), -1)
	if changing { // The outgoing voters must also agree, and the report does not include their number.
		v.FailureTolerance = min(v.FailureTolerance, 0)
	}
	v.Converged = !changing && len(reported) == len(wanted) && len(v.Voters) >= voterCount(len(wanted), maxVoters) &&
		!slices.ContainsFunc(reported, func(r ReplicaHealth) bool { return !slices.Contains(wanted, r.Node) })
	slices.Sort(v.Voters)
	slices.Sort(v.Learners)
	return v
}
