package client

import (
	"fmt"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/api/partition"
	"github.com/gesta-db/gesta/test/testkit"
)

// routeOf returns the address of the node to which c routes a stream's appends, or "" for the default lane.
func (c *Client) routeOf(topic, key string) string {
	n := c.appends.pick([]Append{{Topic: topic, Key: key}}).preferred.Load()
	if n == nil {
		return ""
	}
	return n.addr
}

// spreadTopic creates a topic with three partitions, each led by a different node. It returns a function that finds the
// leader for a key.
func (c *testCluster) spreadTopic(cl *Client, name string) (leaderOf func(key string) string) {
	t := c.t
	t.Helper()
	c.leader(cl)
	c.change("add two shards", func() error {
		shards, err := cl.Shards(t.Context())
		for n := len(shards); err == nil && n < 3; n++ {
			_, err = cl.AddShard(t.Context(), 3)
		}
		return err
	})
	var made Topic
	c.change("create the topic", func() (err error) {
		if made, err = cl.CreateTopic(t.Context(), name, OnShards(1, 2, 3)); CodeOf(err) == CodeExists {
			made, err = cl.Topic(t.Context(), name)
		}
		return err
	})
	leaderOf = func(key string) string {
		shards, err := cl.Shards(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		at := made.Partitions[partition.Of([]byte(key), 3)]
		for _, s := range shards {
			if s.Shard == at && s.Leader != "" {
				return c.nodes[s.Leader].addr
			}
		}
		return "nobody"
	}
	pinned := map[uint32]bool{} // otherwise, a shard that happens to have the right leader may move to its preferred one
	testkit.Eventually(t, "n1 leads shard 1, n2 shard 2, and n3 shard 3", func() bool {
		shards, err := cl.Shards(t.Context())
		all := err == nil && len(shards) == 3
		for _, s := range shards {
			if node := fmt.Sprint("n", s.Shard); s.Leader != node || !pinned[s.Shard] {
				all = false
				pinned[s.Shard] = cl.TransferShard(t.Context(), s.Shard, node) == nil // retried until it takes effect
			}
		}
		return all
	})
	return leaderOf
}

// Appends to a partitioned topic go directly to each partition's leader and follow leader changes, while started
// appends keep their order.
func TestAppendsAreRoutedToPartitionLeaders(t *testing.T) {
	t.Parallel()
	c := startTestCluster(t)
	cl := newClient(t, Options{Addrs: []string{c.nodes["n1"].addr}, Timeout: longTimeout})
	leaderOf := c.spreadTopic(cl, "orders")
	var keys []string
	for i := range 8 {
		keys = append(keys, fmt.Sprint("k", i))
	}
	want := map[string][]string{}
	var started []*Pending
	n := 0
	start := func() {
		for _, key := range keys {
			n++
			id := fmt.Sprintf("%s-%06d", key, n)
			want[key] = append(want[key], id)
			started = append(started, cl.Start(t.Context(), []Append{{Topic: "orders", Key: key, Events: []Event{{ID: id, Type: "T"}}}}))
		}
	}
	straight := func() {
		t.Helper()
		testkit.Eventually(t, "each partition's appends go to its leader, with a lane for each node", func() bool {
			start()
			for _, p := range started[len(started)-len(keys)/2:] { // leave the others in flight
				if _, err := p.Wait(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			if len(*cl.appends.all.Load()) < 4 { // a node may have given up its shard for a while, for example after a slow fsync
				return false
			}
			return !slices.ContainsFunc(keys, func(key string) bool { return cl.routeOf("orders", key) != leaderOf(key) })
		})
	}
	straight()
	if lanes := len(*cl.appends.all.Load()); lanes != 4 {
		t.Errorf("%d lanes, want one for each node and one for all", lanes)
	}
	c.change("transfer shard 1", func() error { return cl.TransferShard(t.Context(), 1, "n2") })
	straight()
	for _, p := range started {
		if _, err := p.Wait(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	for key, ids := range want {
		var found []string
		for e, err := range cl.Read(t.Context(), StreamScope("orders", key), ReadOptions{}).All() {
			if err != nil {
				t.Fatal(err)
			}
			found = append(found, Clone(e).ID)
		}
		if !slices.Equal(found, ids) {
			t.Errorf("stream %s has %d events, want %d, in the order in which they were started", key, len(found), len(ids))
		}
	}
}
