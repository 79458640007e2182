package integration

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testkit"

	"github.com/gesta-db/gesta/client"
)

type balance struct{ Sum int }

type deposit struct{ N int }

type deposited struct{ N int }

// account returns an entity kind that sums deposits.
func account() *client.Entity[balance, deposit, deposited] {
	return &client.Entity[balance, deposit, deposited]{
		Kind: "account",
		Decide: func(s balance, c deposit, _ *client.About) (client.Decision[deposited], error) {
			if s.Sum+c.N < 0 {
				return client.Decision[deposited]{}, client.Reject("overdrawn", "there is only %d", s.Sum)
			}
			return client.Decision[deposited]{Events: []deposited{deposited(c)}, Reply: s.Sum + c.N}, nil
		},
		SnapshotEvery: 4,
		Fold:          func(s balance, e deposited) balance { s.Sum += e.N; return s },
		Commands:      client.Commands[deposit]{"Deposit": deposit{}}, Events: client.Events[deposited]{"Deposited": {0: deposited{}}},
	}
}

func clientOf(t *testing.T, nodes ...*node.Node) *client.Client {
	t.Helper()
	var addrs []string
	for _, n := range nodes {
		addrs = append(addrs, n.Addr())
	}
	c, err := client.New(client.Options{Addrs: addrs, Timeout: testTimeout, Dial: testkit.Dialer(t)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// handler attaches the account handler to a node until the test ends or stop is called.
func handler(t *testing.T, n *node.Node) (stop func()) {
	t.Helper()
	return attachService(t, n, client.Service{Name: "accounts", Kinds: []client.Kind{account()}})
}

// attachService attaches a service to a node until the test ends or stop is called. It returns once that node has
// accepted the service. A client that is rejected temporarily moves on to other nodes, in which case attachService
// retries with a new client.
func attachService(t *testing.T, n *node.Node, s client.Service) (stop func()) {
	t.Helper()
	for {
		taken := make(chan string, 64)
		s.OnAttach = func(node string) { taken <- node }
		ctx, cancel := context.WithCancel(context.Background())
		c := clientOf(t, n)
		var served sync.WaitGroup
		served.Go(func() {
			if err := c.Serve(ctx, s); err != nil {
				t.Errorf("serve: %v", err)
			}
		})
		var once sync.Once
		stop = func() { once.Do(func() { cancel(); served.Wait() }) }
		t.Cleanup(stop)
		select {
		case node := <-taken:
			if node == n.ID() {
				return stop
			}
			stop()
		case <-time.After(testTimeout):
			t.Fatal("no node accepted the handler")
		}
	}
}

// deposits sends one deposit to each of the given number of entities, and checks the resulting revisions.
func deposits(t *testing.T, c *client.Client, round, entities int) {
	t.Helper()
	a := account()
	var all sync.WaitGroup
	for i := range entities {
		all.Go(func() {
			o, err := a.Send(testContext(t), c, fmt.Sprintf("a%d", i), deposit{1}, fmt.Sprintf("round-%d", round))
			if err != nil {
				t.Errorf("round %d, a%d: %v", round, i, err)
			} else if o.Revision != uint64(round) {
				t.Errorf("round %d, a%d: revision %d", round, i, o.Revision)
			}
		})
	}
	all.Wait()
}

// A handler on one node serves the whole cluster. Entities are spread over a second handler, and move back when its
// node is lost.
func TestClusterEntities(t *testing.T) {
	c := newTestCluster(t, "n1", "n2", "n3")
	c.start("n1", "n2", "n3")
	c.leader(1)
	handler(t, c.nodes["n1"])
	const entities = 20
	serving := func(node string, count int) func() bool {
		return func() bool {
			here := 0
			for i := range entities {
				if _, id := c.host(node).EntityOwner("account", fmt.Sprintf("a%d", i)); id != 0 {
					here++
				}
			}
			return here == count
		}
	}
	c.waitUntil("all nodes see the handler", func() bool { return serving("n2", entities)() && serving("n3", entities)() })
	deposits(t, clientOf(t, c.nodes["n2"]), 1, entities)
	deposits(t, clientOf(t, c.nodes["n3"]), 2, entities)

	stop := handler(t, c.nodes["n3"])
	c.waitUntil("n3 has a share", func() bool {
		for i := range entities {
			if local, _ := c.host("n3").EntityOwner("account", fmt.Sprintf("a%d", i)); local {
				return true
			}
		}
		return false
	})
	for round := 3; round < 6; round++ {
		deposits(t, clientOf(t, c.nodes["n2"]), round, entities)
	}
	state, err := clientOf(t, c.nodes["n2"]).State(testContext(t), "account", "a7")
	if err != nil || state.Revision != 5 {
		t.Errorf("state of a7: %+v %v", state, err)
	}

	stop() // it could not reconnect to n3
	c.kill("n3")
	deposits(t, clientOf(t, c.nodes["n2"]), 6, entities)
	deposits(t, clientOf(t, c.nodes["n1"]), 6, entities) // duplicates have no effect
}
