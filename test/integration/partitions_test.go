package integration

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/api/partition"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// addShards adds shards until there are n, and waits until every node knows them and each has a leader.
func (c *testCluster) addShards(name string, n, factor int) {
	c.t.Helper()
	c.Await("enough nodes have joined", func() bool {
		return c.Host(name).Meta().MemberCount() >= factor && len(c.Host(name).Meta().Shards()) > 0
	})
	for len(c.Host(name).Meta().Shards()) < n {
		if _, err := c.Host(name).AddShard(testcluster.Context(c.t), factor); err != nil {
			c.t.Fatal(err)
		}
	}
	for _, member := range c.Running() {
		c.Await(member.Name+" has the new shards", func() bool { return member.HasShards(n) })
	}
	for number := range n {
		c.Leader(uint32(number) + 1)
	}
}

func appendTo(t *testing.T, c *client.Client, topic, key string, i int) client.Result {
	t.Helper()
	r, err := c.Append(testcluster.Context(t), client.Append{Topic: topic, Key: key, Events: []client.Event{{Type: "happened", Data: fmt.Appendf(nil, "%d", i)}}})
	if err != nil {
		t.Fatalf("append to %s/%s: %v", topic, key, err)
	}
	return r
}

// readAll reads a topic to its end. After each run of `every` events, it starts a new read from the current position.
func readAll(t *testing.T, c *client.Client, topic string, every int, o client.ReadOptions) (events []*client.Recorded, shards []uint32) {
	t.Helper()
	for {
		r := c.Read(testcluster.Context(t), client.TopicScope(topic), o)
		n := 0
		for {
			e, err := r.Next()
			if errors.Is(err, io.EOF) {
				_ = r.Close()
				return events, shards
			}
			if err != nil {
				t.Fatal(err)
			}
			events, shards = append(events, client.Clone(e)), append(shards, r.Shard())
			if n++; n == every {
				break
			}
		}
		o.From = "pos:" + r.Position()
		_ = r.Close()
	}
}

// TestPartitions checks that a four-shard topic is read completely, in order within each shard and without duplicates,
// however often the reader resumes from its position.
func TestPartitions(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t)
		c.Add("n1")
		c.Start("n1")
		c.addShards("n1", 4, 1)
		log := c.Client("n1")
		made, err := log.CreateTopic(testcluster.Context(t), "orders", client.Partitioned(4))
		if err != nil || !slices.Equal(made.Partitions, []uint32{1, 2, 3, 4}) || made.Shard != 1 {
			t.Fatalf("%+v %v", made, err)
		}
		const keys, each = 12, 5
		for i := range keys * each {
			appendTo(t, log, "orders", fmt.Sprintf("k%d", i%keys), i)
		}
		for _, o := range []client.ReadOptions{{}, {Backwards: true}, {ByTime: true}, {Backwards: true, ByTime: true}, {Where: "true"}} {
			for _, every := range []int{1000, 1, 3} {
				checkFullRead(t, log, every, o, keys, each)
			}
		}
		if info, err := log.Topic(testcluster.Context(t), "orders"); err != nil || info.Events != keys*each {
			t.Errorf("%+v %v", info, err)
		}
		var list []string
		for s, err := range log.Streams(testcluster.Context(t), "orders", "") {
			if err != nil || s.Revision != each {
				t.Fatalf("%+v %v", s, err)
			}
			list = append(list, s.Key)
		}
		if len(list) != keys || !slices.IsSorted(list) {
			t.Errorf("streams %v", list)
		}
		checkRejections(t, log)
		checkFollow(t, log, keys*each)
	})
}

func checkFullRead(t *testing.T, log *client.Client, every int, o client.ReadOptions, keys, each int) {
	t.Helper()
	events, shards := readAll(t, log, "orders", every, o)
	last, seen := map[uint32]uint64{}, map[string]int{}
	for i, e := range events {
		if want := uint32(partition.Of([]byte(e.Key), 4)) + 1; shards[i] != want {
			t.Fatalf("%s is on shard %d, want %d", e.Key, shards[i], want)
		}
		was, begun := last[shards[i]]
		if begun && (e.Offset > was) == o.Backwards {
			t.Fatalf("%+v, every %d: shard %d returned offset %d after %d", o, every, shards[i], e.Offset, was)
		}
		last[shards[i]] = e.Offset
		seen[e.Key]++
		if o.ByTime && every > len(events) && i > 0 && e.RecordedTime.After(events[i-1].RecordedTime) == o.Backwards && !e.RecordedTime.Equal(events[i-1].RecordedTime) {
			t.Fatalf("%+v: %v after %v", o, e.RecordedTime, events[i-1].RecordedTime)
		}
	}
	if len(events) != keys*each || len(seen) != keys {
		t.Fatalf("%+v, every %d: %d events of %d keys", o, every, len(events), len(seen))
	}
}

func checkRejections(t *testing.T, log *client.Client) {
	t.Helper()
	ctx := testcluster.Context(t)
	a, b := "k0", ""
	for i := 1; b == ""; i++ {
		if k := fmt.Sprintf("k%d", i); partition.Of([]byte(k), 4) != partition.Of([]byte(a), 4) {
			b = k
		}
	}
	event := []client.Event{{Type: "happened"}}
	_, err := log.Commit(ctx, []client.Append{{Topic: "orders", Key: a, Events: event}, {Topic: "orders", Key: b, Events: event}})
	if client.CodeOf(err) != client.CodeInvalid || !strings.Contains(fmt.Sprint(err), "in shard") {
		t.Errorf("two shards: %v", err)
	}
	if _, err = log.Append(ctx, client.Append{Topic: "orders", Events: event}); client.CodeOf(err) != client.CodeInvalid {
		t.Errorf("without a key: %v", err)
	}
	if _, err = log.CreateTopic(ctx, "invoices", client.ColocatedWith("orders")); err != nil {
		t.Error(err)
	}
	if _, err = log.Commit(ctx, []client.Append{{Topic: "orders", Key: "both", Events: event}, {Topic: "invoices", Key: "both", Events: event}}); err != nil {
		t.Errorf("one key in two colocated topics: %v", err)
	}
	one := appendTo(t, log, "orders", "both", 0)
	r := log.Read(ctx, client.TopicScope("orders"), client.ReadOptions{From: "pos:" + one.Position})
	if _, err = r.Next(); client.CodeOf(err) != client.CodeInvalid || !strings.Contains(fmt.Sprint(err), "1, 2, 3 and 4") {
		t.Errorf("a position of one shard: %v", err)
	}
	if err = log.DeleteTopic(ctx, "invoices"); client.CodeOf(err) != client.CodeConflict {
		t.Errorf("deleting: %v", err)
	}
}

// checkFollow checks that a following read returns existing and new events, and reports once that it has caught up.
func checkFollow(t *testing.T, log *client.Client, stored int) {
	t.Helper()
	ctx, cancel := context.WithCancel(testcluster.Context(t))
	defer cancel()
	lives := 0
	r := log.Read(ctx, client.TopicScope("orders"), client.ReadOptions{Follow: true, OnLive: func() {
		lives++
		for i := range 8 {
			appendTo(t, log, "orders", fmt.Sprintf("k%d", i), i)
		}
	}})
	defer r.Close()
	for range stored + 2 + 8 {
		if _, err := r.Next(); err != nil {
			t.Fatal(err)
		}
	}
	if lives != 1 {
		t.Errorf("OnLive was called %d times", lives)
	}
}

// The leaders of four shards are spread over three nodes, and no event is lost when a node fails.
func TestShardsOnThreeNodes(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.addShards("n1", 4, 3)
		log := c.Client("n1")
		if _, err := log.CreateTopic(testcluster.Context(t), "orders", client.Partitioned(4)); err != nil {
			t.Fatal(err)
		}
		c.Await("leaders on all nodes", func() bool {
			leads := map[string]bool{}
			for number := range uint32(4) {
				leads[c.Leader(number+1)] = true
			}
			return len(leads) == 3
		})
		for i := range 24 {
			appendTo(t, log, "orders", fmt.Sprintf("k%d", i), i)
		}
		lost := c.Leader(2)
		c.Crash(lost)
		for _, n := range c.Running() {
			other := n.PinnedClient()
			for i := range 24 {
				appendTo(t, other, "orders", fmt.Sprintf("k%d", i), i)
			}
		}
		for _, n := range c.Running() {
			events, _ := readAll(t, n.PinnedClient(), "orders", 7, client.ReadOptions{})
			if len(events) != 72 {
				t.Errorf("%s reads %d events, want 72", n.Name, len(events))
			}
		}
	})
}

// TestFilterOnRemoteShard reads with a filter expression through a node that has no replica of the shard.
func TestFilterOnRemoteShard(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3", "n4")
		c.Start()
		var bare []string
		c.Await("three replicas", func() bool { bare = c.nodesWithout(1); return len(bare) == 1 })
		log := c.Node(bare[0]).PinnedClient()
		for i := range 5 {
			appendTo(t, log, "orders", "a", i)
		}
		if events, _ := readAll(t, log, "orders", 10, client.ReadOptions{Where: "revision > 3"}); len(events) != 2 || events[0].Revision != 4 {
			t.Errorf("%+v", events)
		}
	})
}
