package chaos

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testkit"
)

// clusterConfig describes the cluster to create.
type clusterConfig struct {
	flags  []string
	faulty bool // enable the injection of disk and clock faults
	secure bool // use TLS for clients and mutual TLS between nodes
	shards int  // 0 means one shard
}

func (w clusterConfig) String() string {
	text := []string{fmt.Sprint(max(1, w.shards), " shards")}
	if w.faulty {
		text = append(text, "faulty disks and clocks")
	}
	if w.secure {
		text = append(text, "mutual TLS")
	}
	return strings.Join(text, ", ")
}

// cluster consists of three member nodes and a spare node that can join.
type cluster struct {
	t        *testing.T
	config   clusterConfig
	network  *netSwitch
	nodes    []*node
	spare    *node
	timeline *timeline
	keys     *keyring // nil for plaintext

	shards         []uint32
	partitionedPos string // position in the partitioned topic at the end of the previous round
}

// requireNamespaces skips the test if namespaces or TUN devices are unavailable.
func requireNamespaces(t *testing.T) {
	t.Helper()
	testkit.Slow(t, "kills, freezes and partitions real nodes")
	if os.Geteuid() != 0 {
		t.Skip("SKIPPED: namespaces for nodes need root")
	}
	for _, program := range []string{"ip", "unshare", "nsenter"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("SKIPPED: %s is not installed", program)
		}
	}
	f, err := os.OpenFile("/dev/net/tun", os.O_RDWR, 0)
	if err != nil {
		t.Skipf("SKIPPED: no TUN devices: %v", err)
	}
	_ = f.Close()
	if out, err := exec.Command("unshare", "--net", "--mount", "true").CombinedOutput(); err != nil {
		t.Skipf("SKIPPED: no namespaces: %v: %s", err, out)
	}
}

// newCluster starts a three-node cluster and creates its shards and topics.
func newCluster(t *testing.T, w clusterConfig) *cluster {
	t.Helper()
	c := prepareCluster(t, w)
	c.start(c.nodes...)
	c.createTopics()
	return c
}

// prepareCluster creates the network and namespaces for three nodes and a spare, without starting any node.
func prepareCluster(t *testing.T, w clusterConfig) *cluster {
	t.Helper()
	requireNamespaces(t)
	binary(t, "faulty")
	c := &cluster{t: t, config: w, timeline: newTimeline(), shards: []uint32{1}, partitionedPos: "start"}
	dir := t.TempDir()
	var holders []int
	for number := 1; number < ports; number++ {
		n := &node{t: t, number: number, name: fmt.Sprint("n", number), namespacePID: holdNamespaces(t), flags: w.flags, timeline: c.timeline, faulty: w.faulty}
		n.data = filepath.Join(dir, n.name)
		if err := os.Mkdir(n.data, 0o700); err != nil {
			t.Fatal(err)
		}
		holders = append(holders, n.namespacePID)
		c.nodes = append(c.nodes, n)
	}
	c.network = newSwitch(t, holders, c.timeline)
	for _, n := range c.nodes {
		n.ip = fmt.Sprintf("%s.%d", c.network.net, n.number)
	}
	c.nodes, c.spare = c.nodes[:ports-2], c.nodes[ports-2]
	var list []string
	for _, n := range c.nodes {
		list = append(list, fmt.Sprintf("%s=%s:%d", n.name, n.ip, peerPort))
	}
	for _, n := range c.nodes {
		n.joinFlags = []string{"--initial-members", strings.Join(list, ",")}
	}
	if w.secure {
		c.keys = newKeyring(t, dir, c.network.net)
	}
	for _, n := range append(c.nodes, c.spare) {
		n.keys = c.keys
	}
	t.Cleanup(func() { c.close() })
	return c
}

// createTopics creates the additional shards and their topics. The topic on shard 1 is created by its first append.
func (c *cluster) createTopics() {
	c.t.Helper()
	if c.config.shards < 2 {
		return
	}
	cl := c.dial(c.addrs(0)...)
	ctx, cancel := context.WithTimeout(context.Background(), readyTimeout)
	defer cancel()
	// An election can interrupt any of these changes, before or after it takes effect.
	testkit.Eventually(c.t, "the shards exist", func() bool {
		shards, err := cl.Shards(ctx)
		if err == nil && len(shards) < c.config.shards {
			_, err = cl.AddShard(ctx, 3)
		}
		if err != nil {
			c.t.Logf("add a shard: %v", err)
		}
		return len(shards) >= c.config.shards
	})
	create := func(topic string, shards ...uint32) {
		testkit.Eventually(c.t, "topic "+topic+" exists", func() bool {
			_, err := cl.CreateTopic(ctx, topic, client.OnShards(shards...))
			if err != nil {
				c.t.Logf("create topic %s: %v", topic, err)
			}
			return err == nil || client.CodeOf(err) == client.CodeExists
		})
	}
	for shard := uint32(2); int(shard) <= c.config.shards; shard++ {
		c.shards = append(c.shards, shard)
		create(topicOn(shard), shard)
	}
	create(partitionedTopic, c.shards...)
}
