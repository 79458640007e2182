package client

import (
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/test/testkit"
)

// A forced recovery splits one of three nodes into its own cluster. The client stays with the other two, even after
// trying the recovered node. Once they are gone, one call reports the switch and the client uses the recovered node.
func TestClientDoesNotMixClusters(t *testing.T) {
	t.Parallel()
	c := startTestCluster(t)
	cl := newClient(t, Options{Addrs: []string{c.nodes["n3"].addr, c.nodes["n1"].addr, c.nodes["n2"].addr}, Timeout: longTimeout})
	c.leader(cl)
	put := func() error {
		_, err := cl.Append(t.Context(), Append{Topic: "orders", Key: "a", Events: []Event{{Type: "T"}}})
		return err
	}
	testkit.Eventually(t, "the client knows its cluster", func() bool { return put() == nil && cl.affinity.cluster.Load() != nil })

	c.kill("n3")
	// If n3 was the leader, a slow election could otherwise outlast clusterSwitchTimeout.
	testkit.Eventually(t, "the other two have a leader", func() bool { return put() == nil })
	c.forceRecovery("n3")
	c.start("n3")
	alone := newClient(t, Options{Addrs: []string{c.nodes["n3"].addr}})
	before, err := alone.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for range 5 {
		for _, name := range []string{"n1", "n2"} { // simulate failures of these nodes
			cl.nodes.mu.Lock()
			n := cl.nodes.find(c.nodes[name].addr)
			cl.nodes.mu.Unlock()
			cl.nodes.stopUsing(n)
		}
		if err := put(); err != nil {
			t.Fatal(err)
		}
		if s, err := cl.Status(t.Context()); err != nil || s.NodeID == "n3" {
			t.Fatalf("%s answered a client of the other cluster: %v", s.NodeID, err)
		}
	}
	if after, err := alone.Status(t.Context()); err != nil || after.Shards[0].LastOffset != before.Shards[0].LastOffset {
		t.Fatalf("the recovered node accepted %d events from the other cluster's client, %v", after.Shards[0].LastOffset-before.Shards[0].LastOffset, err)
	}

	c.kill("n1")
	c.kill("n2")
	// rejections that no caller sees must not cause a switch
	for end := time.Now().Add(clusterSwitchTimeout + time.Second); time.Now().Before(end); {
		s, err := cl.appends.defaultLane.open(&call{})
		if err != nil {
			continue
		}
		select {
		case <-s.ended:
		case <-time.After(longTimeout):
			t.Fatal("the client switched clusters without failing a call")
		}
	}
	began := time.Now()
	if err := put(); CodeOf(err) != CodeUnavailable || !strings.Contains(err.Error(), "has switched") {
		t.Fatalf("got %v, want an error that reports the cluster switch", err)
	}
	t.Logf("after %v", time.Since(began))
	if err := put(); err != nil {
		t.Fatal(err)
	}
}
