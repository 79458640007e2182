package cluster

import (
	"cmp"
	"slices"

	"github.com/gesta-db/gesta/internal/cluster/meta"
)

// Placement is computed on the meta group's leader, by pure functions of the meta group's state.

// placeReplicas chooses the nodes for a shard's replicas. Existing replicas stay unless their node was removed. Missing
// ones go to eligible nodes that are not draining, preferring zones without a replica of the shard and then nodes with
// few replicas.
func placeReplicas(s meta.Shard, members []meta.Member, shards []meta.Shard, removed, eligible func(uint64) bool) []uint64 {
	kept := slices.DeleteFunc(slices.Clone(s.Replicas), removed)
	for len(kept) < s.Factor {
		best, ok := bestNodeForReplica(kept, members, shards, eligible)
		if !ok {
			break
		}
		kept = append(kept, best)
	}
	slices.Sort(kept)
	return kept
}

// shrink chooses the replicas to keep when a shard has too many. It drops replicas on draining nodes first, and then
// silent ones. Among the rest it keeps a pinned leader and then the current leader, and drops from the most crowded
// zone and then from the most loaded node.
func shrink(s meta.Shard, leader uint64, members []meta.Member, shards []meta.Shard, silent func(uint64) bool) []uint64 {
	kept, load := slices.Clone(s.Replicas), replicaCounts(shards)
	for len(kept) > s.Factor {
		zones, byID := map[string]int{}, map[uint64]meta.Member{}
		for _, m := range members {
			if byID[m.Replica] = m; slices.Contains(kept, m.Replica) && m.Zone != "" {
				zones[m.Zone]++
			}
		}
		worst := slices.MaxFunc(kept, func(a, b uint64) int {
			return cmp.Or(
				compareBool(byID[a].Draining, byID[b].Draining), compareBool(silent(a), silent(b)),
				compareBool(s.Pinned && b == s.Leader, s.Pinned && a == s.Leader), compareBool(b == leader, a == leader),
				cmp.Compare(zones[byID[a].Zone], zones[byID[b].Zone]), cmp.Compare(load[a], load[b]), cmp.Compare(a, b),
			)
		})
		kept = slices.DeleteFunc(kept, func(id uint64) bool { return id == worst })
	}
	return kept
}

// compareBool orders true after false.
func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// replicaCounts returns the number of replicas placed on each node.
func replicaCounts(shards []meta.Shard) map[uint64]int {
	load := map[uint64]int{}
	for _, s := range shards {
		for _, r := range s.Replicas {
			load[r]++
		}
	}
	return load
}

// initialPlacement places a new shard on reachable nodes, and uses unreachable ones only if there are too few. If a
// majority of the initial voters is not reachable, it also returns the unreachable replicas.
func initialPlacement(s meta.Shard, members []meta.Member, shards []meta.Shard, reachable func(uint64) bool) (placed meta.Shard, missing []uint64) {
	none, all := func(uint64) bool { return false }, func(uint64) bool { return true }
	s.Replicas = placeReplicas(s, members, shards, none, reachable)
	alive := len(s.Replicas)
	order := slices.Clone(s.Replicas)
	s.Replicas = placeReplicas(s, members, shards, none, all)
	for _, id := range s.Replicas {
		if !slices.Contains(order, id) {
			order = append(order, id)
		}
	}
	// The number of initial voters is odd too. The remaining replicas start as learners.
	s.Initial = order[:min(len(order), voterCount(len(order), len(order)))]
	if alive <= len(s.Initial)/2 {
		missing = order[alive:]
	}
	return s, missing
}

// bestNodeForReplica returns the best node for one more replica, in addition to those already chosen.
func bestNodeForReplica(chosen []uint64, members []meta.Member, shards []meta.Shard, eligible func(uint64) bool) (uint64, bool) {
	zones, load := map[string]int{}, replicaCounts(shards)
	for _, m := range members {
		if slices.Contains(chosen, m.Replica) && m.Zone != "" {
			zones[m.Zone]++
		}
	}
	free := slices.DeleteFunc(slices.Clone(members), func(m meta.Member) bool {
		return m.Draining || !eligible(m.Replica) || slices.Contains(chosen, m.Replica)
	})
	if len(free) == 0 {
		return 0, false
	}
	best := slices.MinFunc(free, func(a, b meta.Member) int {
		return cmp.Or(cmp.Compare(zones[a.Zone], zones[b.Zone]), cmp.Compare(load[a.Replica], load[b.Replica]), cmp.Compare(a.Replica, b.Replica))
	})
	return best.Replica, true
}

// chooseLeaders returns the preferred leader of each shard. It spreads leaders over the nodes that are not draining and
// moves as few as possible. A pinned leader stays as long as it is able to lead.
func chooseLeaders(shards []meta.Shard, members []meta.Member) map[uint32]uint64 {
	eligible := map[uint64]bool{}
	for _, m := range members {
		eligible[m.Replica] = m.CanLead()
	}
	led, chosen := map[uint64]int{}, map[uint32]uint64{}
	for _, s := range shards {
		if s.Leader != 0 && eligible[s.Leader] && slices.Contains(s.Replicas, s.Leader) {
			chosen[s.Number] = s.Leader
			led[s.Leader]++
		}
	}
	for _, s := range shards {
		best, ok := replicaLeadingFewest(s, eligible, led)
		previous, settled := chosen[s.Number]
		switch {
		case !ok:
		case !settled:
			chosen[s.Number] = best
			led[best]++
		case led[previous] > led[best]+1 && !s.Pinned:
			chosen[s.Number] = best
			led[previous]--
			led[best]++
		}
	}
	return chosen
}

// replicaLeadingFewest returns the shard's replica whose node leads the fewest shards according to led, among the nodes
// that are able to lead. It returns false if there is none.
func replicaLeadingFewest(s meta.Shard, eligible map[uint64]bool, led map[uint64]int) (best uint64, ok bool) {
	for _, r := range s.Replicas {
		if eligible[r] && (!ok || led[r] < led[best] || led[r] == led[best] && r < best) {
			best, ok = r, true
		}
	}
	return best, ok
}

// voterCount returns how many of a group's replicas should vote. The number is odd, because an extra voter that makes
// it even tolerates no more failures and can itself fail.
func voterCount(replicas, maxVoters int) int {
	n := min(replicas, maxVoters)
	if n%2 == 0 {
		n--
	}
	return max(n, 1)
}
