package integration

import (
	"fmt"
	"sync"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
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

// handler attaches the account handler to a node until the test ends or stop is called.
func handler(t *testing.T, n *testcluster.Node) (stop func()) {
	t.Helper()
	return attachService(t, n, client.Service{Name: "accounts", Kinds: []client.Kind{account()}})
}

// attachService attaches a service to a node until the test ends or stop is called. It returns once that node has
// accepted the service.
func attachService(t *testing.T, n *testcluster.Node, s client.Service) (stop func()) {
	t.Helper()
	return testcluster.Serve(t, n.PinnedClient(), s)
}

// deposits sends one deposit to each of the given number of entities, and checks the resulting revisions.
func deposits(t *testing.T, c *client.Client, round, entities int) {
	t.Helper()
	a := account()
	var all sync.WaitGroup
	for i := range entities {
		all.Go(func() {
			o, err := a.Send(testcluster.Context(t), c, fmt.Sprintf("a%d", i), deposit{1}, fmt.Sprintf("round-%d", round))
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
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		handler(t, c.Node("n1"))
		const entities = 20
		serving := func(node string, count int) func() bool {
			return func() bool {
				here := 0
				for i := range entities {
					if _, id := c.Host(node).EntityOwner("account", fmt.Sprintf("a%d", i)); id != 0 {
						here++
					}
				}
				return here == count
			}
		}
		c.Await("all nodes see the handler", func() bool { return serving("n2", entities)() && serving("n3", entities)() })
		deposits(t, c.Node("n2").PinnedClient(), 1, entities)
		deposits(t, c.Node("n3").PinnedClient(), 2, entities)

		stop := handler(t, c.Node("n3"))
		c.Await("n3 has a share", func() bool {
			for i := range entities {
				if local, _ := c.Host("n3").EntityOwner("account", fmt.Sprintf("a%d", i)); local {
					return true
				}
			}
			return false
		})
		for round := 3; round < 6; round++ {
			deposits(t, c.Node("n2").PinnedClient(), round, entities)
		}
		state, err := c.Node("n2").PinnedClient().State(testcluster.Context(t), "account", "a7")
		if err != nil || state.Revision != 5 {
			t.Errorf("state of a7: %+v %v", state, err)
		}

		stop() // it could not reconnect to n3
		c.Crash("n3")
		deposits(t, c.Node("n2").PinnedClient(), 6, entities)
		deposits(t, c.Node("n1").PinnedClient(), 6, entities) // duplicates have no effect
	})
}
