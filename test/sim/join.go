package sim

import (
	"slices"

	"github.com/gesta-db/gesta/internal/replica"
)

// join advances the joining node: it is added as a learner, and promoted once it has caught up with the leader.
func (w *simulation) join() {
	n := w.joiner
	if n == nil || n.shard == nil || w.joined() {
		return
	}
	for _, leader := range w.nodes {
		if leader.shard == nil || leader.shard.Status().Role != replica.Leader {
			continue
		}
		change := replica.ConfChange{Change: replica.AddLearner, ID: n.id}
		if slices.Contains(leader.shard.Conf().Learners, n.id) {
			if n.shard.Status().Applied+5 < leader.shard.Status().Applied {
				continue
			}
			change.Change = replica.AddVoter
		}
		if leader.shard.ChangeConf(change) == nil {
			w.trace("node %d proposes change %d of node %d", leader.id, change.Change, n.id)
			w.stats.Changes++
		}
	}
}

// joined reports whether every node lists the joining node as a voter.
func (w *simulation) joined() bool {
	for _, n := range w.nodes {
		if n.shard == nil || !slices.Contains(n.shard.Conf().Voters, w.joiner.id) {
			return false
		}
	}
	return true
}
