package queries

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/node/viewnode"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// roundTrip is the round-trip time of every link, also those of callers and handlers. Computation and syncs take no
// virtual time, so a call's duration counts its consecutive messages.
const roundTrip = 100 * time.Millisecond

// The leader of the shard, and the follower that the tests use.
const shardLeader, shardFollower = "n1", "n2"

// distantCluster is a cluster with long links. Only the fixture's size limits differ from the defaults.
type distantCluster struct {
	*testcluster.Cluster
	t *testing.T
}

func runDistant(t *testing.T, voters int, metaLeader string, test func(*distantCluster)) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		testkit.SetLatency(t, roundTrip/2)
		names := []string{"n1", "n2", "n3", "n4", "n5"}[:voters]
		c := &distantCluster{testcluster.New(t, names...), t}
		c.Options = []node.Option{node.WithViews(viewnode.Start)}
		for _, n := range c.Nodes() {
			n.Config.Cluster.Replication = int64(voters)
		}
		c.Start()
		c.AwaitVoters(1, names...)
		c.placeLeaders(metaLeader)
		test(c)
	})
}

func (c *distantCluster) placeLeaders(metaLeader string) {
	host := c.Host(shardLeader)
	c.Await("the shard's leader is pinned", func() bool { return host.TransferShard(c.t.Context(), 1, shardLeader) == nil })
	c.Await(shardLeader+" leads the shard", func() bool { return c.Leader(1) == shardLeader })
	c.Await(metaLeader+" leads the meta group", func() bool {
		err := host.TransferShard(c.t.Context(), 0, metaLeader)
		c.Settle()
		return err == nil && host.Name(host.Meta().Status().Leader) == metaLeader
	})
}

// serve attaches a handler of wallets, with default snapshots, and creates a view of their states.
func (c *distantCluster) serve(db *client.Client) {
	kind := wallets(1, 1, func() {})
	kind.SnapshotEvery = 0
	kind.Decide = func(_ wallet, p payment, _ *client.About) (client.Decision[paid], error) {
		if p.N < 0 {
			return client.Decision[paid]{}, client.Reject("negative", "the amount is negative")
		}
		return client.Decision[paid]{Events: []paid{paid(p)}}, nil
	}
	f := &fixture{db, c.t, c.Node(shardLeader)}
	f.serve(kind)
	f.apply("{kind: view, name: wallets, topic: wallet, with_state: true, columns: {n: state.sum}}")
	must(db.Execute(c.t.Context(), pay("0", 1)))(c.t)
	c.Settle()
}

// expect checks the number of round trips of a call on an idle cluster. The first calls are not counted, because they
// discover the leader, open connections and load entities.
func (c *distantCluster) expect(name string, want float64, call func()) {
	c.t.Helper()
	const warmups, samples = 2, 2
	for i := range warmups + samples {
		began := time.Now()
		call()
		got := float64(time.Since(began)) / float64(roundTrip)
		if i >= warmups && math.Abs(got-want) > 0.2 { // batching adds a few milliseconds
			c.t.Errorf("%s took %.2f round trips, want %v", name, got, want)
		}
		<-time.After(3*roundTrip + 17*time.Millisecond) // lets the views catch up, and varies the phase of the heartbeats
	}
}

func pay(key string, n int) client.Command {
	payload := client.Payload{ContentType: "application/json", Data: fmt.Appendf(nil, `{"n":%d}`, n)}
	return client.Command{Kind: "wallet", Key: key, Name: "Pay", Payload: payload}
}

// transact pays into several wallets in one transaction, and returns its position.
func (c *distantCluster) transact(db *client.Client, entities int) string {
	var tx client.Transaction
	for i := range entities {
		tx.Commands = append(tx.Commands, pay(fmt.Sprint(i), 1))
	}
	return must(db.Transact(c.t.Context(), tx))(c.t).Position
}

func (c *distantCluster) query(db *client.Client, after string) {
	q := client.Query{SQL: "select n from wallets where key = '0'", After: after}
	result := must(db.Query(c.t.Context(), q))(c.t)
	if len(result.Rows) != 1 || len(result.Warnings) > 0 {
		c.t.Fatalf("the query returned %v with the warnings %q, want one row and no warning", result.Rows, result.Warnings)
	}
}

func (c *distantCluster) readStream(db *client.Client) {
	for _, err := range db.Read(c.t.Context(), client.StreamScope("wallet", "0"), client.ReadOptions{}).All() {
		if err != nil {
			c.t.Fatal(err)
		}
	}
}

func TestRoundTrips(t *testing.T) {
	for _, first := range []string{shardLeader, shardFollower} {
		for _, metaLeader := range []string{shardLeader, "n3"} {
			t.Run(fmt.Sprintf("address=%s,meta=%s", first, metaLeader), func(t *testing.T) {
				runDistant(t, 3, metaLeader, func(c *distantCluster) {
					c.serve(c.Client(first))
					c.expectShortestPaths(first)
				})
			})
		}
	}
}

// expectShortestPaths checks every type of call. Each takes one round trip to a node, one to replicate or confirm its
// result, and one to the handler if it needs that.
func (c *distantCluster) expectShortestPaths(first string) {
	t, ctx, db := c.t, c.t.Context(), c.Client(first)
	c.expect("an append", 2, func() {
		must(db.Append(ctx, client.Append{Topic: "notes", Key: "a", Events: []client.Event{{Type: "Noted"}}}))(t)
	})
	c.expect("a stream read", 2, func() { c.readStream(db) })
	c.expect("a command", 3, func() { must(db.Execute(ctx, pay("0", 1)))(t) })
	c.expect("a rejected command", 3, func() {
		if _, err := db.Execute(ctx, pay("0", -1)); client.RejectionOf(err) == nil {
			t.Fatalf("got %v, want a rejection", err)
		}
	})
	stateRead := 3.0
	if first != shardLeader {
		stateRead++ // reads go to the first address, which forwards this one to the entity's owner
	}
	c.expect("a state read", stateRead, func() { must(db.State(ctx, "wallet", "0"))(t) })
	var position string
	for _, entities := range []int{2, 16} {
		c.expect(fmt.Sprintf("a transaction of %d entities", entities), 3, func() { position = c.transact(db, entities) })
	}
	c.expect("a query", 2, func() { c.query(db, "") })
	c.expect("a query with after", 1, func() { c.query(db, position) })

	follower := c.Node(shardFollower).PinnedClient()
	c.expect("a stream read on a follower", 2, func() { c.readStream(follower) })
	c.expect("a query on a follower", 2, func() { c.query(follower, "") })
	// The follower is notified of the commit when the caller is. It fetches all states in one round trip, during which
	// the query arrives, and the result takes half of another.
	c.expect("a transaction and its states on a follower", 3+1+0.5, func() { c.query(follower, c.transact(db, 16)) })
}

// A handler that reaches only a follower runs its entities there.
func TestRoundTripsBehindProxy(t *testing.T) {
	runDistant(t, 3, shardLeader, func(c *distantCluster) {
		c.serve(c.Node(shardFollower).PinnedClient())
		db := c.Client(shardLeader)
		c.expect("a command", 5, func() { must(db.Execute(c.t.Context(), pay("0", 1)))(c.t) })
		for _, entities := range []int{2, 3} {
			name := fmt.Sprintf("a transaction of %d entities", entities)
			c.expect(name, float64(2+2*entities), func() { c.transact(db, entities) })
		}
	})
}

// The leader and one follower are not a majority of five, so the follower's reads wait for a round of heartbeats.
func TestRoundTripsWithFiveVoters(t *testing.T) {
	runDistant(t, 5, shardLeader, func(c *distantCluster) {
		c.serve(c.Client(shardFollower))
		leader, follower := c.Client(shardLeader), c.Node(shardFollower).PinnedClient()
		c.expect("a command", 3, func() { must(leader.Execute(c.t.Context(), pay("0", 1)))(c.t) })
		c.expect("a query on the leader", 2, func() { c.query(leader, "") })
		c.expect("a query on a follower", 3, func() { c.query(follower, "") })
		c.expect("a stream read on a follower", 3, func() { c.readStream(follower) })
	})
}
