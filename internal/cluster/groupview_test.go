package cluster

import (
	"testing"

	"github.com/gesta-db/gesta/internal/cluster/meta"
)

// TestViewDuringJointConsensus checks that a group in joint consensus is reported as tolerating no failure.
func TestViewDuringJointConsensus(t *testing.T) {
	wanted := []string{"n1", "n2", "n3"}
	nodes := make([]Node, len(wanted))
	report := ShardHealth{Shard: 1, Role: "leader", Term: 3}
	for i, name := range wanted {
		nodes[i] = Node{Member: meta.Member{Node: name}, Self: true}
		report.Replicas = append(report.Replicas, ReplicaHealth{Node: name, Active: true})
	}
	for _, changing := range []bool{false, true} {
		report.Changing = changing
		nodes[0].Health.Shards = []ShardHealth{report}
		v := viewOf(1, nodes, wanted, len(wanted))
		if v.Converged == changing || (v.FailureTolerance == 1) == changing {
			t.Errorf("changing %v: settled %v, tolerates %d", changing, v.Converged, v.FailureTolerance)
		}
	}
}

// A replica that responds but stores nothing does not count toward fault tolerance.
func TestViewExcludesLaggingReplicas(t *testing.T) {
	wanted := []string{"n1", "n2", "n3"}
	nodes := make([]Node, len(wanted))
	for behind, tolerates := range []int{1, 0, -1} {
		report := ShardHealth{Shard: 1, Role: "leader", Term: 3}
		for i, name := range wanted {
			nodes[i] = Node{Member: meta.Member{Node: name}, Self: true}
			report.Replicas = append(report.Replicas, ReplicaHealth{Node: name, Active: true, Behind: i > 2-behind})
		}
		nodes[0].Health.Shards = []ShardHealth{report}
		if v := viewOf(1, nodes, wanted, len(wanted)); v.FailureTolerance != tolerates || len(v.Lagging) != behind {
			t.Errorf("with %d behind, tolerates = %d: %+v", behind, v.FailureTolerance, v)
		}
	}
}
