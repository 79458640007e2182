package cluster

import (
	"slices"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/meta"
	"github.com/gesta-db/gesta/internal/replica"
)

// GroupView is a group as its leader last told.
type GroupView struct {
	Number uint32 // 0 is the meta group
	// Leader is the node that leads; empty: nobody is known to, and nothing else is known.
	Leader           string
	Voters, Learners []string // nodes
	// Lost are the voters that do not answer.
	Lost []string
	// Behind are voters that answer and lack what the leader has: until they have it, nothing is stored with their help.
	Behind []string
	// Tolerates is how many nodes may fail, whichever they are, and the group still decides; -1: it does not now.
	Tolerates int
	// Settled: the replicas are where they shall be, and as many vote as shall.
	Settled bool
}

// Groups tells of every group what is known here, the meta group first.
func (h *Host) Groups() []GroupView {
	m, err := h.ready()
	if err != nil {
		return nil
	}
	nodes := h.Nodes()
	var members []string
	for _, n := range nodes {
		members = append(members, n.Member.Node)
	}
	views := []GroupView{viewOf(metaGroup, nodes, members, mostVoters)}
	for _, s := range m.Shards() {
		views = append(views, h.viewShard(s, nodes))
	}
	return views
}

func (h *Host) viewShard(s meta.Shard, nodes []Node) GroupView {
	wanted := make([]string, len(s.Replicas))
	for i, id := range s.Replicas {
		wanted[i] = h.Name(id)
	}
	return viewOf(s.Number, nodes, wanted, len(wanted))
}

// changeable refuses a change of a shard's places while the last one is under way, or nothing can be decided.
func (v *GroupView) changeable() error {
	if err := v.decides(); err != nil || v.Settled {
		return err
	}
	return errs.New(errs.Conflict, "a membership change of shard %d is in progress; retry when it completes", v.Number)
}

func (v *GroupView) decides() error {
	if v.Tolerates < 0 {
		return errs.New(errs.Conflict, "a majority of the replicas of shard %d is unreachable or not storing new entries; restore their nodes, or free disk space on them", v.Number)
	}
	return nil
}

// viewOf finds the newest leader's word on a group, and holds it against what shall be.
func viewOf(number uint32, nodes []Node, wanted []string, most int) GroupView {
	v, term := GroupView{Number: number, Tolerates: -1}, uint64(0)
	lost := map[string]bool{}
	var told []ReplicaHealth
	changing := false
	for i := range nodes {
		n := &nodes[i]
		if lost[n.Member.Node] = n.Silent; lost[n.Member.Node] {
			continue
		}
		for _, s := range n.Health.Shards {
			if s.Shard == number && s.Role == replica.Leader.String() && s.Term >= term && len(s.Replicas) > 0 {
				v.Leader, term, told, changing = n.Member.Node, s.Term, s.Replicas, s.Changing
			}
		}
	}
	for _, r := range told {
		if r.Learner {
			v.Learners = append(v.Learners, r.Node)
			continue
		}
		v.Voters = append(v.Voters, r.Node)
		switch {
		case !r.Active || lost[r.Node]:
			v.Lost = append(v.Lost, r.Node)
		case r.Behind:
			v.Behind = append(v.Behind, r.Node)
		}
	}
	if v.Leader == "" {
		return v
	}
	v.Tolerates = max(len(v.Voters)-len(v.Lost)-len(v.Behind)-(len(v.Voters)/2+1), -1)
	if changing { // those before decide as well, and nobody says how many they were
		v.Tolerates = min(v.Tolerates, 0)
	}
	v.Settled = !changing && len(told) == len(wanted) && len(v.Voters) >= voters(len(wanted), most) &&
		!slices.ContainsFunc(told, func(r ReplicaHealth) bool { return !slices.Contains(wanted, r.Node) })
	slices.Sort(v.Voters)
	slices.Sort(v.Learners)
	return v
}
