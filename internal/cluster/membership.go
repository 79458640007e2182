package cluster

import (
	"slices"

	"github.com/gesta-db/gesta/internal/replica"
)

// Group is a leader's view of its Raft group. Membership changes are pure functions of this view and the desired state,
// so the simulator uses the same logic as a Host.
type Group struct {
	// Self is the local replica. CatchUpIndex is the index that a replica must have reached to count as caught up.
	Self, CatchUpIndex uint64
	// Members is the leader's view of the group's replicas. It is empty if Self is not the leader.
	Members []replica.Member
}

// Step is a leader's next action: an atomic set of configuration changes, a leadership transfer, or nothing.
type Step struct {
	Changes  []replica.ConfChange
	Transfer uint64
}

// isCaughtUp reports whether a replica is active and nearly up to date. Raft marks a new replica active before it has
// responded, but its match index is 0.
func (g *Group) isCaughtUp(m replica.Member) bool {
	return m.Active && !m.Snapshot && m.Match > 0 && m.Match >= g.CatchUpIndex
}

// Next returns the next step from the group's current membership toward the wanted replicas, of which at most maxVoters
// vote. New replicas are added as learners, promoted once they have caught up, and only then are old ones removed.
func (g *Group) Next(wanted []uint64, maxVoters int) Step {
	if len(wanted) == 0 || len(g.Members) == 0 {
		return Step{}
	}
	for _, id := range wanted {
		if !slices.ContainsFunc(g.Members, func(m replica.Member) bool { return m.ID == id }) {
			return Step{Changes: []replica.ConfChange{{Change: replica.AddLearner, ID: id}}}
		}
	}
	if ready := g.promotable(wanted, maxVoters); len(ready) > 0 {
		return Step{Changes: g.swapVoters(wanted, ready)}
	}
	if step, shrinks := g.shrink(wanted, maxVoters); shrinks {
		return step
	}
	return g.removeUnwanted(wanted, maxVoters)
}

// shrink removes several voters in one step, for example when the replication factor is reduced. An intermediate group
// of two voters would lose its quorum if either failed, even the departing one. A remaining voter must lead first, and
// a majority of the remaining voters must be caught up. Until then, no voter is removed. The result shrinks reports
// whether such a removal is pending, even if the step is empty.
func (g *Group) shrink(wanted []uint64, maxVoters int) (step Step, shrinks bool) {
	out, departing := []replica.ConfChange(nil), map[uint64]bool{}
	remaining, caughtUp := 0, 0
	for _, m := range g.Members {
		switch {
		case m.Learner:
		case !slices.Contains(wanted, m.ID):
			out, departing[m.ID] = append(out, replica.ConfChange{Change: replica.Remove, ID: m.ID}), true
		default:
			if remaining++; g.isCaughtUp(m) {
				caughtUp++
			}
		}
	}
	switch {
	case len(out) < 2 || remaining < voterCount(len(wanted), maxVoters):
		return Step{}, false
	case caughtUp <= remaining/2:
		return Step{}, true
	case departing[g.Self]:
		return Step{Transfer: g.Successor(departing)}, true
	}
	return Step{Changes: out}, true
}

// swapVoters promotes learners and removes the voters that they replace, in one step. If both counted for a while and
// the old voter were already dead, the next failure would cost the group its quorum. A departing leader is not removed
// here; it transfers leadership first.
func (g *Group) swapVoters(wanted, ready []uint64) (changes []replica.ConfChange) {
	for _, id := range ready {
		changes = append(changes, replica.ConfChange{Change: replica.AddVoter, ID: id})
	}
	var out []replica.ConfChange
	voters, active := len(ready), len(ready)
	for _, m := range g.Members {
		switch {
		case m.Learner:
		case m.ID != g.Self && !slices.Contains(wanted, m.ID):
			out = append(out, replica.ConfChange{Change: replica.Remove, ID: m.ID})
		default:
			if voters++; m.Active {
				active++
			}
		}
	}
	if active > voters/2 {
		changes = append(changes, out...)
	}
	return changes
}

// promotable returns the learners to promote now. It returns either enough to reach the desired number of voters, or
// none.
func (g *Group) promotable(wanted []uint64, maxVoters int) (ready []uint64) {
	for _, m := range g.Members {
		if m.Learner && slices.Contains(wanted, m.ID) && g.isCaughtUp(m) {
			ready = append(ready, m.ID)
		}
	}
	missing := voterCount(len(wanted), maxVoters) - g.countVoters(wanted)
	if missing <= 0 || len(ready) < missing {
		return nil
	}
	return ready[:missing]
}

// countVoters returns how many of the wanted replicas are voters.
func (g *Group) countVoters(wanted []uint64) (n int) {
	for _, m := range g.Members {
		if !m.Learner && slices.Contains(wanted, m.ID) {
			n++
		}
	}
	return n
}

// removeUnwanted removes an unwanted replica once the others can do without it. An unwanted leader transfers leadership
// first.
func (g *Group) removeUnwanted(wanted []uint64, maxVoters int) Step {
	for _, m := range g.Members {
		if slices.Contains(wanted, m.ID) || !m.Learner && !g.canRemoveVoter(wanted, maxVoters, m) {
			continue
		}
		if m.ID != g.Self {
			return Step{Changes: []replica.ConfChange{{Change: replica.Remove, ID: m.ID}}}
		}
		if next := g.Successor(nil); next != 0 {
			return Step{Transfer: next}
		}
	}
	return Step{}
}

// canRemoveVoter reports whether a voter can be removed: the remaining voters have a quorum, and no replacement is
// still catching up. An inactive replacement may be restarting, so an active voter waits for it. An inactive voter is
// of no use meanwhile and does not wait.
func (g *Group) canRemoveVoter(wanted []uint64, maxVoters int, old replica.Member) bool {
	awaited := slices.ContainsFunc(g.Members, func(m replica.Member) bool {
		return m.Learner && (m.Active || old.Active) && slices.Contains(wanted, m.ID)
	})
	return g.QuorumWithout(old.ID) && (!awaited || g.countVoters(wanted) >= voterCount(len(wanted), maxVoters))
}

// QuorumWithout reports whether the active voters would form a quorum if the given replica were removed.
func (g *Group) QuorumWithout(id uint64) bool {
	voters, active := 0, 0
	for _, m := range g.Members {
		if m.Learner || m.ID == id {
			continue
		}
		if voters++; m.Active {
			active++
		}
	}
	return voters > 0 && active > voters/2
}

// Successor returns the best voter to take over leadership, excluding unfit ones, or 0 if there is none.
func (g *Group) Successor(unfit map[uint64]bool) (best uint64) {
	match := uint64(0)
	for _, m := range g.Members {
		if g.canLead(m, unfit) && (best == 0 || m.Match > match) {
			best, match = m.ID, m.Match
		}
	}
	return best
}

// Leader returns the replica that should take over leadership: the preferred one or, if stepDown is set, any eligible
// voter. It returns 0 if this replica should remain the leader.
func (g *Group) Leader(preferred uint64, unfit map[uint64]bool, stepDown bool) uint64 {
	for _, m := range g.Members {
		if m.ID == preferred && g.canLead(m, unfit) {
			return preferred
		}
	}
	if stepDown {
		return g.Successor(unfit)
	}
	return 0
}

// canLead reports whether m can take over leadership: it is another voter, is caught up, and is not listed in unfit.
func (g *Group) canLead(m replica.Member, unfit map[uint64]bool) bool {
	return m.ID != g.Self && !m.Learner && !unfit[m.ID] && g.isCaughtUp(m)
}
