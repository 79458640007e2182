package constraint_test

import (
	"path/filepath"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// Each node has a tag table with the hash, and the leader crashes before the files are rewritten.
func TestErasureOnAllNodes(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		names := []string{"n1", "n2", "n3"}
		c := testcluster.New(t, names...)
		for _, name := range names {
			n := c.Node(name)
			n.Options = append(n.Options, node.WithShards(func(o *shard.Options) { o.Limits.SegmentBytes = 1 << 20 }))
		}
		c.Start()
		x := fixture{t, c.Client()}
		x.apply(memberTopic, uniqueEmail)
		x.serve(x.db, members())
		x.accepts("a=ann@example.com")
		traces := x.traces(c.Node(c.Leader(1)), "a", "ann@example.com")
		x.fill()
		for _, n := range c.Running() {
			_, err := n.Host().Local(1).Holders("any", 1) // a search requests the tables
			x.must(err)
			n.Await("a tag table has the hash", func() bool {
				n.Settle()
				return len(filesWith(n.Config.Data, traces[2:3])) > 0
			})
		}
		erase := func(now bool) {
			_, err := x.db.Erase(t.Context(), "member", []string{"a"}, client.EraseOptions{Now: now})
			x.must(err)
		}
		erase(false)
		leader := c.Leader(1)
		c.Crash(leader)
		erase(true)
		c.Launch(leader)
		x.erase("a")
		c.Settle()
		for _, n := range c.Running() {
			if found := filesWith(n.Config.Data, traces); len(found) > 0 {
				t.Errorf("%v still contain the address or its hash", found)
			}
			// A segment's table stores the differences between hashes, so a search rarely finds an outdated one.
			tables, _ := filepath.Glob(filepath.Join(n.Config.Data, "index", "*", "*.sst"))
			if sealed := len(n.Host().Local(1).Segments()) - 1; len(tables) != sealed {
				t.Errorf("%d sealed segments have the index tables %v", sealed, tables)
			}
		}
		x.accepts("b=ann@example.com")
	})
}

// The claim that released an entity's values outlives its erasure, but the transaction that wrote it must not.
func TestErasureRemovesReleasingTransaction(t *testing.T) {
	onNode(t, func(x fixture, n *testcluster.Node) {
		x.serve(x.db, members())
		x.apply(uniqueEmail)
		x.accepts("a=ann")
		tx := client.Transaction{ID: "unsubscribe-ann", Commands: []client.Command{command("a", change{}), command("a", change{})}}
		_, err := x.db.Transact(x.Context(), tx)
		x.must(err)
		x.erase("a")
		if found := filesWith(n.Config.Data, [][]byte{[]byte(tx.ID)}); len(found) > 0 {
			x.Errorf("%v still contain the transaction", found)
		}
	})
}
