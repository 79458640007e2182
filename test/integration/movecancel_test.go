package integration

import (
	"fmt"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// A move whose destination has failed is cancelled, and the shard can be changed again.
func TestCancelMoveToFailedNode(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.appendN("n1", "a", 1)
		c.awaitSettled("n1", 1, 1, "n1", "n2", "n3")
		c.joining("n4", "n1").Start()
		c.awaitMembers("n1", 4)
		db := c.Client("n1")
		if _, _, err := db.CancelShardMove(testcluster.Context(t), 1); client.CodeOf(err) != client.CodeConflict {
			t.Errorf("without a move: %v", err)
		}

		handler(t, c.Node("n3"))
		dependents := func(node string) (names []string) {
			all, err := db.NodeDependents(testcluster.Context(t), node)
			if err != nil {
				t.Fatal(err)
			}
			for _, d := range all {
				names = append(names, fmt.Sprintf("%s %s %t", d.Kind, d.Name, d.Remedy != ""))
			}
			return names
		}
		c.Await("the dependents of n3 are known", func() bool { return slices.Equal(dependents("n3"), []string{"shard 1 false", "topic account true"}) })
		if got := dependents("n4"); got != nil {
			t.Errorf("%q depend on n4", got)
		}
		if _, err := db.NodeDependents(testcluster.Context(t), "n9"); client.CodeOf(err) != client.CodeNotFound {
			t.Errorf("unknown node: %v", err)
		}

		// The destination fails just after MoveShard has checked it.
		m := c.Host("n1").Meta()
		source, _ := c.memberOf(c.Node("n1"), "n3")
		destination, _ := c.memberOf(c.Node("n1"), "n4")
		c.Crash("n4")
		c.Await("the move is recorded", func() bool {
			s, _ := m.Shard(1)
			was := s.Replicas
			s.Replicas = slices.DeleteFunc(slices.Clone(was), func(id uint64) bool { return id == source || id == destination })
			s.Replicas = append(s.Replicas, destination)
			slices.Sort(s.Replicas)
			return m.PlaceShard(testcluster.Context(t), s, was) == nil
		})
		c.Await("the move waits for n4", func() bool { return slices.Contains(c.group("n1", 1).Learners, "n4") })
		if from, to, err := db.CancelShardMove(testcluster.Context(t), 1); err != nil || from != "n3" || to != "n4" {
			t.Fatal(from, to, err)
		}
		c.awaitSettled("n1", 1, 1, "n1", "n2", "n3")
		c.appendN("n2", "a", 1)

		c.Start("n4")
		c.Await("another move is accepted", func() bool {
			s, _ := m.Shard(1) // an attempt with an unknown outcome may have succeeded
			return slices.Contains(s.Replicas, destination) || db.MoveShard(testcluster.Context(t), 1, "n2", "n4") == nil
		})
		c.awaitSettled("n1", 1, 1, "n1", "n3", "n4")
		c.checkHeads("a", 2)

		c.Crash("n4")
		c.Await("the quorum of shard 1 needs n3", func() bool {
			got := dependents("n3")
			return slices.Contains(got, "quorum 1 true") && !slices.ContainsFunc(got, func(d string) bool { return d == "shard 1 true" || d == "shard 1 false" })
		})
		if err := db.RemoveNode(testcluster.Context(t), "n3"); err == nil {
			t.Error("n3 was removed")
		}
	})
}
