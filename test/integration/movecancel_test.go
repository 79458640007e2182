package integration

import (
	"fmt"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/client"
)

// A move whose destination has failed is cancelled, and the shard can be changed again.
func TestCancelMoveToFailedNode(t *testing.T) {
	c := newTestCluster(t, "n1", "n2", "n3")
	c.start("n1", "n2", "n3")
	c.appendN("n1", "a", 1)
	c.awaitSettled("n1", 1, 1, "n1", "n2", "n3")
	conf := c.config("n4")
	conf.Cluster.Join = c.conf["n1"].Cluster.PeerListen
	c.conf["n4"] = conf
	c.start("n4")
	c.awaitMembers("n1", 4)
	db := clientOf(t, c.nodes["n1"])
	if _, _, err := db.CancelShardMove(testContext(t), 1); client.CodeOf(err) != client.CodeConflict {
		t.Errorf("without a move: %v", err)
	}

	handler(t, c.nodes["n3"])
	dependents := func(node string) (names []string) {
		all, err := db.NodeDependents(testContext(t), node)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range all {
			names = append(names, fmt.Sprintf("%s %s %t", d.Kind, d.Name, d.Remedy != ""))
		}
		return names
	}
	c.waitUntil("the dependents of n3 are known", func() bool { return slices.Equal(dependents("n3"), []string{"shard 1 false", "topic account true"}) })
	if got := dependents("n4"); got != nil {
		t.Errorf("%q depend on n4", got)
	}
	if _, err := db.NodeDependents(testContext(t), "n9"); client.CodeOf(err) != client.CodeNotFound {
		t.Errorf("unknown node: %v", err)
	}

	// The destination fails just after MoveShard has checked it.
	m := c.host("n1").Meta()
	source, _ := c.memberOf(c.nodes["n1"], "n3")
	destination, _ := c.memberOf(c.nodes["n1"], "n4")
	c.kill("n4")
	c.waitUntil("the move is recorded", func() bool {
		s, _ := m.Shard(1)
		was := s.Replicas
		s.Replicas = slices.DeleteFunc(slices.Clone(was), func(id uint64) bool { return id == source || id == destination })
		s.Replicas = append(s.Replicas, destination)
		slices.Sort(s.Replicas)
		return m.PlaceShard(testContext(t), s, was) == nil
	})
	c.waitUntil("the move waits for n4", func() bool { return slices.Contains(c.group("n1", 1).Learners, "n4") })
	if from, to, err := db.CancelShardMove(testContext(t), 1); err != nil || from != "n3" || to != "n4" {
		t.Fatal(from, to, err)
	}
	c.awaitSettled("n1", 1, 1, "n1", "n2", "n3")
	c.appendN("n2", "a", 1)

	c.start("n4")
	c.waitUntil("another move is accepted", func() bool {
		s, _ := m.Shard(1) // an attempt with an unknown outcome may have succeeded
		return slices.Contains(s.Replicas, destination) || db.MoveShard(testContext(t), 1, "n2", "n4") == nil
	})
	c.awaitSettled("n1", 1, 1, "n1", "n3", "n4")
	c.checkHeads("a", 2)

	c.kill("n4")
	c.waitUntil("the quorum of shard 1 needs n3", func() bool {
		got := dependents("n3")
		return slices.Contains(got, "quorum 1 true") && !slices.ContainsFunc(got, func(d string) bool { return d == "shard 1 true" || d == "shard 1 false" })
	})
	if err := db.RemoveNode(testContext(t), "n3"); err == nil {
		t.Error("n3 was removed")
	}
}
