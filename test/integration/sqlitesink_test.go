package integration

import (
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/internal/node"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlite"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// sqliteSinks returns the option that adds the SQLite sink.
func sqliteSinks(files *sqlite.Files) node.Option {
	return node.WithSinks(map[string]subscription.Factory{"sqlite": func(s *resource.Subscription) (subscription.OpenedSink, error) {
		l, err := files.Open(s)
		return subscription.OpenedSink{TxSink: l}, err
	}})
}

// A SQLite sink runs on a node that has no replica of one of the shards and leads none. It must receive only the
// matching events, and continue after leadership changes and after its node restarts.
func TestSQLiteSinkInCluster(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		dirs := map[string]*sqlite.Files{}
		for _, n := range c.Nodes() {
			dirs[n.Name] = &sqlite.Files{Dir: t.TempDir()}
			n.Options = []node.Option{sqliteSinks(dirs[n.Name])}
		}
		c.Start()
		c.addShards("n1", 3, 1)
		at := c.nodesWithout(2)[0]
		db := c.Client(at)
		if _, err := db.CreateTopic(testcluster.Context(t), "orders", client.Partitioned(3)); err != nil {
			t.Fatal(err)
		}
		applySubscription(t, c.Node(at), "order-table", fmt.Sprintf(`{"topics":["ord*"],"where":"data != 0","to":{"sqlite":{"file":"x.db","node_id":%q,"table":"orders",
		"upsert":{"id":"key","n":"data"}}}}`, at))
		if err := db.WaitForSubscription(testcluster.Context(t), "order-table", ""); err != nil {
			t.Fatalf("waiting immediately after the apply: %v", err)
		}
		written := 0
		write := func(n int) {
			t.Helper()
			for range n {
				appendTo(t, db, "others", "x", 1)
				appendTo(t, db, "orders", fmt.Sprint("left-out", written), 0)
				written++
				appendTo(t, db, "orders", fmt.Sprint("k", written%7), written)
			}
			if err := db.WaitForSubscription(testcluster.Context(t), "order-table", ""); err != nil {
				t.Fatal(err)
			}
			file, err := dirs[at].Reader("x.db")
			if err != nil {
				t.Fatal(err)
			}
			defer file.Close()
			var rows, right int
			if err := file.QueryRow("select count(*), count(*) filter (where id = 'k' || (n % 7)) from orders").Scan(&rows, &right); err != nil || rows != written || right != written {
				t.Fatalf("%d rows, %d of them correct, want %d: %v", rows, right, written, err)
			}
		}
		write(30)
		led := c.Leader(1)
		for _, name := range []string{"n1", "n2", "n3"} {
			if name != led {
				if err := c.Host(led).TransferShard(testcluster.Context(t), 1, name); err != nil {
					t.Fatal(err)
				}
				break
			}
		}
		write(10)
		c.Stop(at)
		c.Launch(at)
		db = c.Client(at)
		write(10)
	})
}
