package integration

import (
	"os"
	"regexp"
	"strings"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testkit"
)

// hasMetrics reports whether a node's metrics include a line that starts with each of the given prefixes.
func hasMetrics(t *testing.T, n *node.Node, lines ...string) bool {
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
	c := newTestCluster(t, "n1", "n2", "n3")
	c.start("n1", "n2", "n3")
	for name := range c.nodes {
		c.appendN(name, "a", 2) // some of these are forwarded
	}
	leader := c.pinLeader(1)
	other := map[string]string{"n1": "n2", "n2": "n3", "n3": "n1"}[leader]
	lost := map[string]string{"n1": "n3", "n2": "n1", "n3": "n2"}[leader]
	c.waitUntil("all cluster metrics are exported", func() bool {
		return hasMetrics(t, c.nodes[leader], `gesta_cluster_nodes{state="ready"} 3`, `gesta_shard_tolerates{shard="0"} 1`, `gesta_shard_tolerates{shard="1"} 1`, `gesta_shard_voters{shard="1"} 3`,
			`gesta_replica_lag_entries{node="`+other+`",shard="1"} 0`, `gesta_replica_lag_seconds{node="`+lost+`",shard="1"} 0`, `gesta_peer_connected{node="`+other+`"} 1`,
			`gesta_peer_messages_sent_total{class="log",node="`+other+`"} `, `gesta_peer_clock_offset_seconds{node="`+other+`"} `, "gesta_cluster_feature_level 2")
	})
	if !hasMetrics(t, c.nodes[other], `gesta_forwarded_total{code="ok"} `) && !hasMetrics(t, c.nodes[lost], `gesta_forwarded_total{code="ok"} `) {
		t.Error("no append was forwarded")
	}
	if hasMetrics(t, c.nodes[other], `gesta_replica_lag_entries{node="`+lost+`",shard="1"} `) {
		t.Error("a follower exports another replica's lag")
	}
	c.kill(lost)
	c.waitUntil("the lost node is reported and its lag grows", func() bool {
		if now := c.leader(1); now != leader { // leadership was rebalanced
			leader, other = now, leader
		}
		c.appendN(leader, "a", 1)
		_, body := get(t, c.nodes[leader], "/metrics")
		lag := `gesta_replica_lag_seconds{node="` + lost + `",shard="1"} `
		return hasMetrics(t, c.nodes[leader], `gesta_cluster_nodes{state="silent"} 1`, `gesta_shard_tolerates{shard="1"} 0`) && strings.Contains(body, lag) && !strings.Contains(body, lag+"0\n")
	})
	outsider := testConfig(t, t.TempDir())
	outsider.Cluster.NodeID, outsider.Cluster.PeerListen, outsider.Cluster.Join = other, testkit.FreeAddr(t), c.conf[leader].Cluster.PeerListen
	if _, err := node.Start(testContext(t), outsider); errs.CodeOf(err) != errs.Exists {
		t.Errorf("a second %s: %v", other, err)
	}
	c.kill(leader)
	if !hasMetrics(t, c.nodes[other], `gesta_elections_total{shard="1"} `) && !hasMetrics(t, c.nodes[other], `gesta_elections_total{shard="0"} `) {
		c.waitUntil("the loss of quorum is reported", func() bool {
			return hasMetrics(t, c.nodes[other], `gesta_cluster_nodes{state="silent"} 2`, `gesta_shard_tolerates{shard="1"} -1`)
		})
	}
}

// Every metric on the reference page is exported in a cluster, including those that describe peers.
func TestClusterExportsDocumentedMetrics(t *testing.T) {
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
	c.start("n1", "n2")
	c.appendN("n1", "a", 1)
	c.appendN("n2", "a", 1)
	backup := []*gestav1.ResourceFile{{Text: []byte("{kind: backup, name: local, every: 1s, to: {directory: '" + directory + "'}}")}}
	c.waitUntil("a backup is declared, because its metrics do not exist before", func() bool {
		_, err := gestav1.NewResourcesClient(c.nodes["n1"].Gateway().AdminConn(serverCaller)).ApplyResources(testContext(t), &gestav1.ApplyResourcesRequest{Files: backup})
		return err == nil
	})
	for _, row := range rows {
		line := "# TYPE " + row[1] + " "
		c.waitUntil(row[1]+" is exported", func() bool { return hasMetrics(t, c.nodes["n1"], line) || hasMetrics(t, c.nodes["n2"], line) })
	}
}
