package clustercmd

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
)

func TestClusterSummaryNamesLimitingShard(t *testing.T) {
	three := []string{"n1", "n2", "n3"}
	s := client.ClusterStatus{Feature: 2, Groups: []client.ClusterGroup{
		{Shard: 0, Leader: "n1", Voters: three, Tolerates: 1, Settled: true},
		{Shard: 1, Leader: "n1", Voters: three, Tolerates: 1, Settled: true},
		{Shard: 2, Leader: "n2", Voters: three[1:2], Tolerates: 0, Settled: true},
	}}
	if got, want := strings.Join(clusterSummary(s), "\n"), "tolerates: 0 nodes\n  limited by shard 2: voters n2\nfeature level: 2"; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	s.Groups[2].Leader, s.Groups[2].Voters, s.Groups[2].Tolerates, s.Tolerates = "", nil, -1, -1
	if got := strings.Join(clusterSummary(s), "\n"); !strings.Contains(got, "  limited by shard 2\n") || strings.Contains(got, "shard 1") {
		t.Error(got)
	}
	if got := ledGroups("n1", s.Groups); got != "meta, 1" {
		t.Errorf("n1 leads %s", got)
	}
	if got := ledGroups("n3", s.Groups); got != "-" {
		t.Errorf("n3 leads %s", got)
	}
}

func TestDrainWithoutSuccessorHint(t *testing.T) {
	s := client.ClusterStatus{
		Nodes:  []client.ClusterNode{{NodeID: "n1", State: "draining"}, {NodeID: "n2", State: "ready"}, {NodeID: "n3", State: "draining"}},
		Groups: []client.ClusterGroup{{Shard: 1, Leader: "n3", Voters: []string{"n1", "n2", "n3"}}},
	}
	for state, want := range map[string]string{
		"ready":    "shard 1 is led by n3",
		"draining": "shard 1 is led by n3, and no other node can take over: n1 is draining, n2 is draining; to make one eligible, run: gesta cluster undrain n1",
		"silent":   "shard 1 is led by n3, and no other node can take over: n1 is draining, n2 is silent; to make one eligible, run: gesta cluster undrain n1",
	} {
		s.Nodes[1].State = state
		if done, what, _ := hasNoLeadership("n3")(s); done || what != want {
			t.Errorf("%s: %v, %s", state, done, what)
		}
	}
	s.Nodes[0].State, s.Nodes[1].State = "silent", "silent"
	if _, what, _ := hasNoLeadership("n3")(s); !strings.HasSuffix(what, "restart one of these nodes") {
		t.Error(what)
	}
}

func TestTooFewNodesLeft(t *testing.T) {
	shards := []client.Shard{{Shard: 1, Factor: 3}, {Shard: 2, Factor: 1}, {Shard: 3, Factor: 5}}
	for left, want := range map[int]string{
		5: "",
		4: "4 nodes left, which is too few for all replicas of shard 3. The cluster tolerates the failure of at most 1 node until you add a node",
		2: "2 nodes left, which is too few for all replicas of shard 1, shard 3. The cluster tolerates no failures until you add a node",
	} {
		if got := underReplicationWarning(left, shards); got != want {
			t.Errorf("%d: %s", left, got)
		}
	}
}

// A waiting gesta shards move must end if the move is cancelled, but not on a status from before the move.
func TestMoveNoticesCancellation(t *testing.T) {
	moved := movedTo(1, "a", "b")
	status := func(learners ...string) client.ClusterStatus {
		return client.ClusterStatus{
			Nodes:  []client.ClusterNode{{NodeID: "b", State: "silent"}},
			Groups: []client.ClusterGroup{{Shard: 1, Leader: "a", Voters: []string{"a"}, Learners: learners, Settled: learners == nil}},
		}
	}
	for _, s := range []client.ClusterStatus{status(), status("b")} {
		if done, pending, err := moved(s); done || err != nil || !strings.Contains(pending, "gesta shards cancel 1") {
			t.Fatal(done, pending, err)
		}
	}
	if _, _, err := moved(status()); err == nil {
		t.Error("the cancellation was not noticed")
	}
}
