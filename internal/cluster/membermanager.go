package cluster

import (
	"slices"
	"sync"

	"github.com/gesta-db/gesta/internal/replica"
)

// memberManager changes the Raft configuration of locally led groups, in the steps that [Group.Next] chooses. It owns
// the removal locks, which freeze a configuration while a node removal is being checked.
type memberManager struct {
	o       *Options
	roster  *roster
	groups  *groupTracker
	leaders *leaderManager

	mu           sync.Mutex                     // held while changing or querying a group's membership
	removalLocks map[removalLockKey]removalLock // guarded by mu
}

// reconcileMembers moves the membership of a locally led group one step toward the desired state.
func (mm *memberManager) reconcileMembers(g *group) error {
	mm.mu.Lock()
	defer mm.mu.Unlock()
	wanted, maxVoters := mm.desiredReplicas(g)
	frozen, departing := mm.pendingRemoval(g.number, g.status.Term)
	// A replica on a removed node is about to be reassigned, so wait for the new placement.
	if frozen || slices.ContainsFunc(wanted, mm.roster.isRemoved) {
		return nil
	}
	step := g.Next(g.without(wanted, departing), maxVoters)
	if step.Transfer != 0 {
		if !mm.leaders.prepareTransfer(g) {
			return nil
		}
		return g.control.Transfer(step.Transfer)
	}
	if len(step.Changes) == 0 {
		return nil
	}
	mm.logChanges(g, step.Changes)
	return g.control.ChangeConf(step.Changes...)
}

// logChanges logs the configuration changes that are about to be proposed, one line per type of change.
func (mm *memberManager) logChanges(g *group, changes []replica.ConfChange) {
	names := map[replica.Change][]string{}
	for _, c := range changes {
		names[c.Change] = append(names[c.Change], mm.roster.displayName(c.ID))
	}
	for _, entry := range []struct {
		change replica.Change
		what   string
	}{
		{replica.AddLearner, "adding a replica"}, {replica.AddVoter, "promoting caught-up replicas to voters"}, {replica.Remove, "removing a replica"},
	} {
		if names := names[entry.change]; len(names) > 0 {
			mm.o.Logger.Info(entry.what, "group", g.number, "replicas", names)
		}
	}
}

// desiredReplicas returns a group's desired replicas and the maximum number of voters among them.
func (mm *memberManager) desiredReplicas(g *group) (ids []uint64, maxVoters int) {
	if g.number != metaGroup {
		s, _ := mm.roster.meta.Shard(g.number)
		return s.Replicas, len(s.Replicas)
	}
	for _, m := range g.Members { // keep founders that have not registered yet
		if _, removed := mm.roster.meta.RemovedReplica(m.ID); !removed {
			ids = append(ids, m.ID)
		}
	}
	for _, m := range mm.roster.meta.Members() {
		if !slices.Contains(ids, m.Replica) {
			ids = append(ids, m.Replica)
		}
	}
	return ids, maxMetaVoters
}
