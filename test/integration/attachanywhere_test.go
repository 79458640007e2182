package integration

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// wantCode fails the test unless err has the given code.
func wantCode(t *testing.T, err error, code client.Code) *client.Error {
	t.Helper()
	var e *client.Error
	if !errors.As(err, &e) || e.Code != code {
		t.Fatalf("%v, want %s", err, code)
	}
	return e
}

// nodesWithout returns the nodes that have no replica of a shard.
func (c *testCluster) nodesWithout(shard uint32) (names []string) {
	for _, n := range c.Running() {
		if n.Host().Local(shard) == nil {
			names = append(names, n.Name)
		}
	}
	return names
}

// awaitServed waits until every node sees a kind's handlers on the given number of nodes.
func (c *testCluster) awaitServed(kind string, nodes int) {
	c.t.Helper()
	c.Await(fmt.Sprintf("every node sees %s served on %d nodes", kind, nodes), func() bool {
		for _, n := range c.Running() {
			at := map[uint64]bool{}
			for i := range 64 {
				if _, node := n.Host().EntityOwner(kind, fmt.Sprint("probe", i)); node != 0 {
					at[node] = true
				}
			}
			if len(at) != nodes {
				return false
			}
		}
		return true
	})
}

// TestAttachToNodeWithoutReplica attaches handlers to nodes that have no replica of their kind's shard. They must serve every type
// of entity request for the whole cluster.
func TestAttachToNodeWithoutReplica(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3", "n4", "n5")
		c.Start()
		var bare []string
		c.Await("three replicas", func() bool { bare = c.nodesWithout(1); return len(bare) == 2 })
		handler(t, c.Node(bare[0]))
		c.awaitServed("account", 1)
		const entities, rounds = 8, 10 // more than the snapshot interval
		for round := 1; round <= rounds; round++ {
			names := []string{"n1", "n2", "n3", "n4", "n5"}
			deposits(t, c.Node(names[round%5]).PinnedClient(), round, entities)
		}
		anyNode := c.Client()
		checkEntity(t, anyNode, "a3", rounds)

		handler(t, c.Node(bare[1])) // half of the entities move and are reloaded remotely
		c.awaitServed("account", 2)
		c.Await("both handlers are listed", func() bool {
			kinds, _, err := anyNode.Kinds(testcluster.Context(t), "")
			return err == nil && len(kinds) == 1 && len(kinds[0].Handlers) == 2 && kinds[0].Handlers[0].Node != kinds[0].Handlers[1].Node
		})
		deposits(t, anyNode, rounds+1, entities)
		deposits(t, anyNode, rounds+1, entities)
		for i := range entities {
			checkEntity(t, anyNode, fmt.Sprintf("a%d", i), rounds+1)
		}
	})
}

// checkEntity makes every type of request to an account that has received the given number of deposits.
func checkEntity(t *testing.T, c *client.Client, key string, deposits int) {
	t.Helper()
	ctx := testcluster.Context(t)
	s, err := c.State(ctx, "account", key)
	if err != nil || s.Revision != uint64(deposits) || string(s.Data) != fmt.Sprintf(`{"Sum":%d}`, deposits) {
		t.Fatalf("%s: %+v %s %v", key, s, s.Data, err)
	}
	for _, at := range []uint64{1, 4, 7} {
		if s, err := c.State(ctx, "account", key, client.AtRevision(at)); err != nil || s.Revision != at || string(s.Data) != fmt.Sprintf(`{"Sum":%d}`, at) {
			t.Fatalf("%s at %d: %+v %v", key, at, s, err)
		}
	}
	_, err = account().Send(ctx, c, key, deposit{-1000}, "too-much")
	if wantCode(t, err, client.CodeRejected); client.RejectionOf(err).Code != "overdrawn" {
		t.Fatal(err)
	}
	_, err = c.State(ctx, "account", "nobody")
	wantCode(t, err, client.CodeNotFound)
	_, err = c.State(ctx, "account", key, client.AtRevision(1000))
	wantCode(t, err, client.CodeNotFound)
	o, err := c.Execute(ctx, client.Command{Kind: "account", Key: key, Name: "Deposit", ID: "round-1", Payload: client.Payload{ContentType: "application/json", Data: []byte(`{"N":1}`)}})
	if err != nil || !o.Repeated || o.Revision != 1 {
		t.Fatalf("%s: a repeat: %+v %v", key, o, err)
	}
	_, err = c.Execute(ctx, client.Command{Kind: "account", Key: key, Name: "Deposit", Expect: client.Revision(1), Payload: client.Payload{ContentType: "application/json", Data: []byte(`{"N":1}`)}})
	wantCode(t, err, client.CodeConflict)
}

// TestOneServicePerKindInCluster checks that only one service can serve a kind, wherever its handlers attach. Another service
// is rejected until the first has detached.
func TestOneServicePerKindInCluster(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		stop := handler(t, c.Node("n1"))
		c.awaitServed("account", 1)
		other := client.Service{Name: "others", Kinds: []client.Kind{account()}}
		err := c.Node("n2").PinnedClient().Serve(testcluster.Context(t), other)
		if e := wantCode(t, err, client.CodeExists); e.Details["service"] != "accounts" || e.Details["kind"] != "account" {
			t.Errorf("%+v", e)
		}
		handler(t, c.Node("n3"))() // another instance of the same service can attach and detach
		stop()
		c.awaitServed("account", 0)
		attachService(t, c.Node("n2"), other)
		deposits(t, c.Node("n3").PinnedClient(), 1, 4)
	})
}

// TestConcurrentServicesConflict attaches two services concurrently to different nodes. The later one must be detached once the
// nodes learn of the conflict.
func TestConcurrentServicesConflict(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		ended := make(chan error, 2)
		taken := make(chan string, 2)
		ctx, cancel := context.WithCancel(testcluster.Context(t))
		defer cancel()
		for node, name := range map[string]string{"n1": "accounts", "n2": "others"} {
			s := client.Service{Name: name, Kinds: []client.Kind{account()}, OnAttach: func(string) { taken <- name }}
			from := c.Node(node).PinnedClient()
			go func() { ended <- from.Serve(ctx, s) }()
		}
		select {
		case err := <-ended: // rejected immediately, or detached later
			if e := wantCode(t, err, client.CodeExists); !strings.Contains(e.Message, "accounts") || !strings.Contains(e.Message, "others") {
				t.Error(err)
			}
		case <-time.After(testkit.Timeout):
			t.Fatal("two services serve one kind")
		}
		c.awaitServed("account", 1)
		deposits(t, c.Node("n3").PinnedClient(), 1, 4)
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("the remaining service: %v", err)
		}
	})
}
