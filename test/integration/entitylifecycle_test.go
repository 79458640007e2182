package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestPartitionedEntities runs an entity kind on four shards and three nodes. It covers commands, current and past
// states, events, and failover.
func TestPartitionedEntities(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.addShards("n1", 4, 3)
		anyNode := c.Client()
		if _, err := anyNode.CreateTopic(testcluster.Context(t), "account", client.Partitioned(4)); err != nil {
			t.Fatal(err)
		}
		handler(t, c.Node("n1"))
		stop := handler(t, c.Node("n2"))
		c.awaitServed("account", 2)
		const entities, rounds = 16, 9
		var noon time.Time
		for round := 1; round <= rounds; round++ {
			deposits(t, c.Client(fmt.Sprint("n", round%3+1)), round, entities)
			if round == 5 {
				noon = lastRecorded(t, anyNode, entities)
			}
		}
		shards := map[uint32]bool{}
		for i := range entities {
			key := fmt.Sprint("a", i)
			checkEntity(t, anyNode, key, rounds)
			s, err := anyNode.State(testcluster.Context(t), "account", key, client.AtPoint("time:"+noon.Format(time.RFC3339Nano)))
			if err != nil || s.Revision != 5 {
				t.Errorf("%s at noon: %+v %v", key, s, err)
			}
			shards[eventsOf(t, anyNode, key, rounds)] = true
		}
		if len(shards) != 4 {
			t.Errorf("the entities are in %d shards", len(shards))
		}

		stop()
		c.Crash("n2")
		deposits(t, c.Client("n3"), rounds+1, entities)
		deposits(t, c.Client("n1"), rounds+1, entities) // duplicates have no effect
		checkEntity(t, c.Client("n3"), "a5", rounds+1)
	})
}

// lastRecorded returns a time just after the latest event of any account.
func lastRecorded(t *testing.T, c *client.Client, entities int) (last time.Time) {
	t.Helper()
	for i := range entities {
		r := c.Read(testcluster.Context(t), client.StreamScope("account", fmt.Sprint("a", i)), client.ReadOptions{From: "end", Backwards: true, Limit: 1})
		e, err := r.Next()
		if err != nil {
			t.Fatal(err)
		}
		if last.Before(e.RecordedTime) {
			last = e.RecordedTime
		}
		_ = r.Close()
	}
	return last.Add(time.Nanosecond)
}

// eventsOf checks an entity's events and returns the shard that stores them.
func eventsOf(t *testing.T, c *client.Client, key string, want int) (shard uint32) {
	t.Helper()
	r := c.Read(testcluster.Context(t), client.StreamScope("account", key), client.ReadOptions{})
	defer r.Close()
	for i := 1; i <= want; i++ {
		e, err := r.Next()
		if err != nil || e.Revision != uint64(i) || e.Type != "Deposited" || e.Metadata["causation_id"] != fmt.Sprintf("round-%d", i) {
			t.Fatalf("%s: event %d: %+v %v", key, i, e, err)
		}
		shard = r.Shard()
	}
	return shard
}

// Entities are deleted through one node and queried through the others. They must be gone, keep their past states, and
// be recreated only if their kind allows it.
func TestDeleteAndRecreateEntitiesInCluster(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		mortal, phoenix := account(), account()
		phoenix.Kind, phoenix.NewLife = "phoenix", true
		stop := attachService(t, c.Node("n1"), client.Service{Name: "lives", Kinds: []client.Kind{mortal, phoenix}})
		attachService(t, c.Node("n2"), client.Service{Name: "lives", Kinds: []client.Kind{mortal, phoenix}})
		c.awaitServed("phoenix", 2)
		ctx, n3 := testcluster.Context(t), c.Client("n3")
		const entities = 6
		for _, kind := range []*client.Entity[balance, deposit, deposited]{mortal, phoenix} {
			for i := range entities {
				createAndDelete(t, c, kind, fmt.Sprint("e", i))
			}
		}

		stop()
		c.Crash("n1")
		for i := range entities {
			key := fmt.Sprint("e", i)
			_, err := mortal.Send(ctx, n3, key, deposit{1}, "late")
			wantCode(t, err, client.CodeGone)
			_, err = n3.State(ctx, "account", key)
			wantCode(t, err, client.CodeGone)
			if s, err := n3.State(ctx, "account", key, client.AtRevision(2)); err != nil || string(s.Data) != `{"Sum":3}` {
				t.Fatalf("%s before its deletion: %+v %v", key, s, err)
			}
			_, err = n3.State(ctx, "account", key, client.AtRevision(3))
			wantCode(t, err, client.CodeGone)
			o, err := n3.DeleteEntity(ctx, client.Deletion{Kind: "account", Key: key, ID: "end"})
			if err != nil || o.Revision != 3 || !o.Repeated {
				t.Fatalf("a deletion again: %+v %v", o, err)
			}
			s, err := n3.State(ctx, "phoenix", key)
			if err != nil || s.Revision != 4 || string(s.Data) != `{"Sum":7}` {
				t.Fatalf("%s after its recreation: %+v %v", key, s, err)
			}
		}
	})
}

// createAndDelete creates and deletes an entity, using a different node for each step. It recreates the entity if the
// kind allows that.
func createAndDelete(t *testing.T, c *testCluster, kind *client.Entity[balance, deposit, deposited], key string) {
	t.Helper()
	ctx := testcluster.Context(t)
	for i, name := range []string{"n1", "n2"} {
		if o, err := kind.Send(ctx, c.Client(name), key, deposit{i + 1}, fmt.Sprint(i)); err != nil || o.Revision != uint64(i+1) {
			t.Fatalf("%s: %+v %v", key, o, err)
		}
	}
	if o, err := c.Client("n3").DeleteEntity(ctx, client.Deletion{Kind: kind.Kind, Key: key, ID: "end"}); err != nil || o.Revision != 3 {
		t.Fatalf("%s: %+v %v", key, o, err)
	}
	o, err := kind.Send(ctx, c.Client("n1"), key, deposit{7}, "again")
	if kind.NewLife {
		if err != nil || o.Revision != 4 {
			t.Fatalf("%s: a new life: %+v %v", key, o, err)
		}
	} else if e := wantCode(t, err, client.CodeGone); !strings.Contains(e.Message, key) {
		t.Error(e)
	}
}

// maxMoveDelay is how long an entity may be unavailable when a node or handler joins, leaves or crashes. The aim is to
// detect waits for timeouts of several seconds.
const maxMoveDelay = 2 * time.Second

// TestEntitiesMovePromptly measures how long commands wait for entities that are moving between nodes.
func TestEntitiesMovePromptly(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, testEntitiesMovePromptly)
}

func testEntitiesMovePromptly(t *testing.T) {
	c := newTestCluster(t, "n1", "n2", "n3")
	c.Start()
	c.Await("n1 leads, so that no election is measured", func() bool {
		return c.Host("n1").TransferShard(testcluster.Context(t), 1, "n1") == nil && c.Leader(1) == "n1"
	})
	handler(t, c.Node("n1"))
	stop2 := handler(t, c.Node("n2"))
	c.awaitServed("account", 2)
	const entities = 12
	round := 0
	n1 := c.Client("n1")
	longest := func(what string, change func()) {
		round++
		deposits(t, n1, round, entities) // loads every entity into a handler
		change()
		began := time.Now()
		round++
		deposits(t, n1, round, entities)
		took := time.Since(began)
		t.Logf("%s: all entities answer again after %v", what, took.Round(time.Millisecond))
		if took > maxMoveDelay {
			t.Errorf("%s: entities took %v to move", what, took)
		}
	}
	longest("a handler joins", func() { handler(t, c.Node("n3")) })
	longest("a handler leaves", stop2)
	handler(t, c.Node("n2"))
	c.awaitServed("account", 3)
	longest("a node dies", func() { c.Crash("n3") })
	longest("a node joins", func() { c.Launch("n3") })
}

// TestEntityCatchesUp appends directly to an entity's stream. The handler must then receive only the events that it
// lacks.
func TestEntityCatchesUp(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.PinLeader(1)
		handler(t, c.Node("n2"))
		c.awaitServed("account", 1)
		n3 := c.Client("n3")
		deposits(t, n3, 1, 1)
		for revision := 2; revision < 12; revision += 2 {
			if _, err := n3.Append(testcluster.Context(t), client.Append{Topic: "account", Key: "a0", Events: []client.Event{{Type: "Deposited", Data: []byte(`{"N":1}`)}}}); err != nil {
				t.Fatal(err)
			}
			if s, err := n3.State(testcluster.Context(t), "account", "a0"); err != nil || string(s.Data) != fmt.Sprintf(`{"Sum":%d}`, revision) {
				t.Fatalf("at %d: %+v %s %v", revision, s, s.Data, err)
			}
			deposits(t, n3, revision+1, 1)
		}
		// A cold load would read every event since the last snapshot.
		if n := metricValue(t, c.Node("n2"), "gesta_entity_load_events_total"); n != "5" {
			t.Errorf("%s events were read, want 5", n)
		}
	})
}

// metricValue returns the value of a metric that has no labels.
func metricValue(t *testing.T, n *testcluster.Node, name string) string {
	t.Helper()
	_, text := get(t, n, "/metrics")
	for line := range strings.Lines(text) {
		if value, ok := strings.CutPrefix(strings.TrimSpace(line), name+" "); ok {
			return value
		}
	}
	t.Fatalf("no metric %s", name)
	return ""
}
