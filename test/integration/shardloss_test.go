package integration

import (
	"slices"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// shardVoters returns the voters of a shard, as seen by the node named at.
func (c *testCluster) shardVoters(at string, shard uint32) (names []string) {
	c.t.Helper()
	c.Await("the shard is served", func() bool {
		names = c.group(at, shard).Voters
		return len(names) > 0
	})
	return names
}

// Two of a shard's three replicas are lost permanently. Once both nodes are removed with data loss accepted, the shard
// continues from its last replica and is replicated again.
func TestShardContinuesFromLastReplica(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		names := []string{"n1", "n2", "n3", "n4", "n5"}
		c := newTestCluster(t, names...)
		c.Start()
		c.addShards("n1", 2, 3)
		c.awaitSettled("n1", 2, 1, c.shardVoters("n1", 2)...)
		holders := c.shardVoters("n1", 2)
		left, lost := holders[0], holders[1:]
		log := c.Client(left)
		if _, err := log.CreateTopic(testcluster.Context(t), "kept", client.OnShards(2)); err != nil {
			t.Fatal(err)
		}
		for i := range 5 {
			appendTo(t, log, "kept", "a", i)
		}
		c.Await("the surviving replica has all events", func() bool { return c.Host(left).Local(2).Status().LastOffset == 5 })
		if err := c.Host(left).Remove(testcluster.Context(t), lost[0], true); errs.CodeOf(err) != errs.Conflict {
			t.Fatalf("removed a reachable node with data loss: %v", err)
		}
		c.Crash(lost...)
		if c.Host(left).Remove(testcluster.Context(t), lost[0], false) == nil {
			t.Fatal("removed a node without accepting data loss")
		}
		for _, name := range lost {
			c.remove(left, name, true)
		}
		appendTo(t, log, "kept", "a", 5)
		if events, _ := readAll(t, log, "kept", 10, client.ReadOptions{}); len(events) != 6 {
			t.Errorf("%d events are left, want 6", len(events))
		}
		stay := slices.DeleteFunc(names, func(name string) bool { return slices.Contains(lost, name) })
		c.awaitSettled(left, 2, 1, stay...)
		c.Crash(left)
		rest := c.Client(slices.DeleteFunc(stay, func(name string) bool { return name == left })[0])
		appendTo(t, rest, "kept", "a", 6)
	})
}

// When a shard's only replica is lost with its node, the shard is recreated empty.
func TestLostShardIsRecreatedEmpty(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.addShards("n1", 2, 1)
		lost := c.shardVoters("n1", 2)[0]
		c.Crash(lost)
		left := "n1"
		if lost == left {
			left = "n2"
		}
		c.remove(left, lost, true)
		log := c.Client(left)
		if _, err := log.CreateTopic(testcluster.Context(t), "anew", client.OnShards(2)); err != nil {
			t.Fatal(err)
		}
		appendTo(t, log, "anew", "a", 1)
		if events, _ := readAll(t, log, "anew", 10, client.ReadOptions{}); len(events) != 1 {
			t.Errorf("%d events in the recreated shard, want 1", len(events))
		}
	})
}
