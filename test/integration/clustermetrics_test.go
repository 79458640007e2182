package integration

import (
	"os"
	"regexp"
	"strings"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// hasMetrics reports whether a node's metrics include a line that starts with each of the given prefixes.
func hasMetrics(t *testing.T, n *testcluster.Node, lines ...string) bool {
	t.Helper()
	_, body := get(t, n, "/metrics")
	for _, line := range lines {
		if !strings.Contains(body, "\n"+line) {
			return false
		}
	}
	return true
}

// Every node exports its view of the cluster, and leaders also export the lag of their replicas.
func TestClusterMetrics(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		for _, n := range c.Running() {
			c.appendN(n.Name, "a", 2) // some of these are forwarded
		}
		leader := c.PinLeader(1)
		other := map[string]string{"n1": "n2", "n2": "n3", "n3": "n1"}[leader]
		lost := map[string]string{"n1": "n3", "n2": "n1", "n3": "n2"}[leader]
		c.Settle()
		c.Await("all cluster metrics are exported", func() bool {
			return hasMetrics(t, c.Node(leader), `gesta_cluster_nodes{state="ready"} 3`, `gesta_shard_tolerates{shard="0"} 1`, `gesta_shard_tolerates{shard="1"} 1`, `gesta_shard_voters{shard="1"} 3`,
				`gesta_replica_lag_entries{node="`+other+`",shard="1"} 0`, `gesta_replica_lag_seconds{node="`+lost+`",shard="1"} 0`, `gesta_peer_connected{node="`+other+`"} 1`,
				`gesta_peer_messages_sent_total{class="log",node="`+other+`"} `, `gesta_peer_clock_offset_seconds{node="`+other+`"} `, "gesta_cluster_feature_level 12")
		})
		if !hasMetrics(t, c.Node(other), `gesta_forwarded_total{code="ok"} `) && !hasMetrics(t, c.Node(lost), `gesta_forwarded_total{code="ok"} `) {
			t.Error("no append was forwarded")
		}
		if hasMetrics(t, c.Node(other), `gesta_replica_lag_entries{node="`+lost+`",shard="1"} `) {
			t.Error("a follower exports another replica's lag")
		}
		c.Crash(lost)
		c.Settle()
		c.Await("the lost node is reported and its lag grows", func() bool {
			if now := c.Leader(1); now != leader { // leadership was rebalanced
				leader, other = now, leader
			}
			c.appendN(leader, "a", 1)
			_, body := get(t, c.Node(leader), "/metrics")
			lag := `gesta_replica_lag_seconds{node="` + lost + `",shard="1"} `
			return hasMetrics(t, c.Node(leader), `gesta_cluster_nodes{state="silent"} 1`, `gesta_shard_tolerates{shard="1"} 0`) && strings.Contains(body, lag) && !strings.Contains(body, lag+"0\n")
		})
		outsider := testcluster.DefaultConfig(t)
		outsider.Cluster.NodeID, outsider.Cluster.PeerListen, outsider.Cluster.Join = other, testkit.Addr(t), c.Node(leader).Config.Cluster.PeerListen
		if err := testcluster.NewNode(t, outsider).TryStart(testcluster.Context(t)); errs.CodeOf(err) != errs.Exists {
			t.Errorf("a second %s: %v", other, err)
		}
		c.Crash(leader)
		if !hasMetrics(t, c.Node(other), `gesta_elections_total{shard="1"} `) && !hasMetrics(t, c.Node(other), `gesta_elections_total{shard="0"} `) {
			c.Await("the loss of quorum is reported", func() bool {
				return hasMetrics(t, c.Node(other), `gesta_cluster_nodes{state="silent"} 2`, `gesta_shard_tolerates{shard="1"} -1`)
			})
		}
	})
}

// Every metric on the reference page is exported in a cluster, including those that describe peers.
func TestClusterExportsDocumentedMetrics(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		directory := t.TempDir() // created first, so that it is removed after the nodes have stopped
		c := newTestCluster(t, "n1", "n2")
		page, err := os.ReadFile("../../docs/reference/metrics.md")
		if err != nil {
			t.Fatal(err)
		}
		rows := regexp.MustCompile("(?m)^\\| `(gesta_\\w+)`").FindAllStringSubmatch(string(page), -1)
		if len(rows) == 0 {
			t.Fatal("found no metrics on the reference page")
		}
		c.Start()
		c.appendN("n1", "a", 1)
		c.appendN("n2", "a", 1)
		backup := []*gestav1.ResourceFile{{Text: []byte("{kind: backup, name: local, every: 1s, to: {directory: '" + directory + "'}}")}}
		c.Await("a backup is declared, because its metrics do not exist before", func() bool {
			_, err := gestav1.NewResourcesClient(c.Node("n1").Gateway().AdminConn(serverCaller)).ApplyResources(testcluster.Context(t), &gestav1.ApplyResourcesRequest{Files: backup})
			return err == nil
		})
		var exported string
		for _, row := range rows {
			line := "\n# TYPE " + row[1] + " "
			c.Await(row[1]+" is exported", func() bool {
				if strings.Contains(exported, line) {
					return true
				}
				_, first := get(t, c.Node("n1"), "/metrics")
				_, second := get(t, c.Node("n2"), "/metrics")
				exported = first + second
				return false
			})
		}
	})
}
