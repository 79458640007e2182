package cluster

import (
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/cluster/meta"
)

// Leaders are spread over the nodes, but pinned leaders stay as long as they can lead.
func TestPinnedLeadersAreNotMoved(t *testing.T) {
	all := []uint64{1, 2, 3}
	members := []meta.Member{{Replica: 1, Node: "n1"}, {Replica: 2, Node: "n2"}, {Replica: 3, Node: "n3"}}
	shards := func(pinned bool) (s []meta.Shard) {
		for n := range uint32(3) {
			s = append(s, meta.Shard{Number: n + 1, Replicas: all, Leader: 1, Pinned: pinned})
		}
		return s
	}
	count := func(leaders map[uint32]uint64) (maxVoters int) {
		led := map[uint64]int{}
		for _, l := range leaders {
			led[l]++
			maxVoters = max(maxVoters, led[l])
		}
		return maxVoters
	}
	if got := chooseLeaders(shards(false), members); count(got) != 1 {
		t.Errorf("not spread: %v", got)
	}
	if got := chooseLeaders(shards(true), members); got[1] != 1 || got[2] != 1 || got[3] != 1 {
		t.Errorf("pinned leaders moved: %v", got)
	}
	members[0].Draining = true
	for shard, leader := range chooseLeaders(shards(true), members) {
		if leader == 1 {
			t.Errorf("shard %d is still led by a draining node", shard)
		}
	}
}

// A new shard is placed on reachable nodes in as many zones as possible, and a majority of its initial voters must be
// reachable.
func TestNewShardsArePlacedOnReachableNodes(t *testing.T) {
	in := func(zones ...string) (members []meta.Member) {
		for i, zone := range zones {
			members = append(members, meta.Member{Replica: uint64(i + 1), Zone: zone})
		}
		return members
	}
	for _, c := range []struct {
		what                   string
		members                []meta.Member
		factor                 int
		silent                 []uint64
		want, initial, missing []uint64
	}{
		{"zones", in("a", "a", "b", "b", "c"), 3, nil, []uint64{1, 3, 5}, []uint64{1, 3, 5}, nil},
		{"a silent node", in("a", "a", "b", "b", "c"), 3, []uint64{1}, []uint64{2, 3, 5}, []uint64{2, 3, 5}, nil},
		{"one too few", in("", "", ""), 3, []uint64{1}, []uint64{1, 2, 3}, []uint64{2, 3, 1}, nil},
		{"silent node is a learner", in("", ""), 3, []uint64{1}, []uint64{1, 2}, []uint64{2}, nil},
		{"two too few", in("", "", ""), 3, []uint64{1, 3}, []uint64{1, 2, 3}, []uint64{2, 1, 3}, []uint64{1, 3}},
	} {
		s, missing := initialPlacement(meta.Shard{Factor: c.factor}, c.members, nil, func(id uint64) bool { return !slices.Contains(c.silent, id) })
		if !slices.Equal(s.Replicas, c.want) || !slices.Equal(s.Initial, c.initial) || !slices.Equal(missing, c.missing) {
			t.Errorf("%s: on %v, first voters %v, missing %v", c.what, s.Replicas, s.Initial, missing)
		}
	}
}

// A removed node's replica is reassigned to a reachable node, or waits for one.
func TestLostReplicasAreNotPlacedOnUnresponsiveNodes(t *testing.T) {
	members := []meta.Member{{Replica: 1}, {Replica: 2}, {Replica: 4}}
	s := meta.Shard{Factor: 3, Replicas: []uint64{1, 2, 3}}
	removed := func(id uint64) bool { return id == 3 }
	if got := placeReplicas(s, members, nil, removed, func(id uint64) bool { return id != 4 }); !slices.Equal(got, []uint64{1, 2}) {
		t.Errorf("placed on %v", got)
	}
	if got := placeReplicas(s, members, nil, removed, func(uint64) bool { return true }); !slices.Equal(got, []uint64{1, 2, 4}) {
		t.Errorf("placed on %v", got)
	}
}

// A shrinking shard drops replicas on draining or lost nodes first, and then those that add the least diversity. The
// leader stays if possible.
func TestShrinkChoosesReplicas(t *testing.T) {
	all := []uint64{1, 2, 3, 4, 5}
	zones := []string{"a", "a", "b", "b", "c"}
	for _, c := range []struct {
		what             string
		factor           int
		leader, pinned   uint64
		draining, silent []uint64
		busy             []uint64 // nodes with a replica of another shard
		want             []uint64
	}{
		{"one of each zone", 3, 1, 0, nil, nil, nil, []uint64{1, 3, 5}},
		{"only the leader stays", 1, 4, 0, nil, nil, nil, []uint64{4}},
		{"pinned leader beats current leader", 1, 4, 2, nil, nil, nil, []uint64{2}},
		{"draining node is dropped", 1, 4, 4, []uint64{4}, nil, []uint64{1, 2, 3}, []uint64{5}},
		{"silent nodes are dropped", 3, 1, 0, nil, []uint64{3, 5}, nil, []uint64{1, 2, 4}},
		{"silent node beats draining node", 1, 0, 0, []uint64{1, 2, 3, 4}, []uint64{5}, nil, []uint64{5}},
		{"the least loaded", 3, 5, 0, nil, nil, []uint64{1, 3}, []uint64{2, 4, 5}},
		{"enough already", 5, 1, 0, []uint64{1}, []uint64{2}, nil, all},
	} {
		var members []meta.Member
		for i, id := range all {
			members = append(members, meta.Member{Replica: id, Zone: zones[i], Draining: slices.Contains(c.draining, id)})
		}
		s := meta.Shard{Number: 1, Factor: c.factor, Replicas: all, Leader: c.pinned, Pinned: c.pinned != 0}
		got := shrink(s, c.leader, members, []meta.Shard{s, {Number: 2, Replicas: c.busy}}, func(id uint64) bool { return slices.Contains(c.silent, id) })
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: kept %v, want %v", c.what, got, c.want)
		}
	}
}
