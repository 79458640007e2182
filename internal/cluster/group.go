package cluster

import (
	"slices"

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
	// Settled returns the members, or an error while a membership change is in progress.
	Settled() ([]replica.Member, error)
}

// groups returns the local groups, with the meta group first.
func (h *Host) groups() []group {
	m := h.meta.Status()
	gs := []group{h.group(metaGroup, m.Status, m.Commit, m.Members, m.Conf, h.meta)}
	for number, s := range h.locals() {
		st := s.Status()
		if st.Stopped == nil {
			gs = append(gs, h.group(number, st.Status, st.Committed, st.Members, st.Conf, s))
		}
	}
	slices.SortFunc(gs, func(a, b group) int { return int(a.number) - int(b.number) })
	return gs
}

func (h *Host) group(number uint32, st replica.Status, committed uint64, members []replica.Member, conf replica.Conf, c groupControl) group {
	return group{Group: Group{Self: h.id.Replica, Due: h.catchUpIndex(number, committed), Members: members}, number: number, status: st, conf: conf, control: c}
}

func (g *group) leads() bool { return g.status.Role == replica.Leader }

// OtherVoters returns the other nodes that vote in the local groups. This node cannot commit without a quorum of them.
func (h *Host) OtherVoters() (nodes []string) {
	for _, g := range h.groups() {
		for _, id := range g.conf.Voters {
			if id != h.id.Replica {
				nodes = append(nodes, h.name(id))
			}
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}
