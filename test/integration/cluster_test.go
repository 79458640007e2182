package integration

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/node"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/test/testkit"
)

// testCluster is a cluster of in-process nodes, each with its own data directory and a fixed peer port.
type testCluster struct {
	t        *testing.T
	conf     map[string]node.Config
	nodeOpts map[string]node.Option
	nodes    map[string]*node.Node

	launched bool // a node has been started
}

// newTestCluster configures nodes that bootstrap a cluster when started. It marks the test as parallel, because cluster
// tests mostly wait.
func newTestCluster(t *testing.T, names ...string) *testCluster {
	t.Parallel()
	return newSecondaryCluster(t, names...)
}

// newSecondaryCluster is like newTestCluster, for a test that is already parallel.
func newSecondaryCluster(t *testing.T, names ...string) *testCluster {
	testkit.Slow(t, "starts a cluster")
	return unstartedCluster(t, names...)
}

// unstartedCluster configures the nodes of a new cluster. Unlike newTestCluster, it also runs in the quick tier.
func unstartedCluster(t *testing.T, names ...string) *testCluster {
	c := &testCluster{t: t, conf: map[string]node.Config{}, nodeOpts: map[string]node.Option{}, nodes: map[string]*node.Node{}}
	var list []string
	for _, name := range names {
		conf := c.config(name)
		list = append(list, name+"="+conf.Cluster.PeerListen)
	}
	for _, name := range names {
		conf := c.conf[name]
		conf.Cluster.Initial = strings.Join(list, ",")
		c.conf[name] = conf
	}
	return c
}

// config creates and returns the configuration of an additional node.
func (c *testCluster) config(name string) node.Config {
	conf := testConfig(c.t, c.t.TempDir())
	conf.Cluster.NodeID, conf.Cluster.PeerListen = name, testkit.Addr(c.t)
	c.conf[name] = conf
	return conf
}

// start starts the named nodes concurrently. If they are the first nodes and include all initial members, it waits until
// the cluster has formed: the members have registered and are in contact, and the first shard's replicas are open.
func (c *testCluster) start(names ...string) {
	c.t.Helper()
	first := !c.launched
	c.launch(names...)
	if !first || len(names) < len(c.host(names[0]).Identity().Founders) {
		return
	}
	c.waitUntil("the cluster has formed", func() bool {
		return !slices.ContainsFunc(c.all(), func(n *node.Node) bool {
			return !isBootstrapped(n) || !hasShards(n, 1) || slices.ContainsFunc(n.Internals().Host.Nodes(), func(n cluster.Node) bool { return n.Unresponsive })
		})
	})
}

// isBootstrapped reports whether a node knows all initial members and the first shard. The feature level stays 0 until then.
func isBootstrapped(n *node.Node) bool { return n.Internals().Host.FeatureLevel() > 0 }

// hasShards reports whether a node knows at least count shards, and has opened the replicas that are placed on it.
func hasShards(n *node.Node, count int) bool {
	host := n.Internals().Host
	shards := host.Meta().Shards()
	return len(shards) >= count && !slices.ContainsFunc(shards, func(s meta.Shard) bool {
		return slices.Contains(s.Replicas, host.Identity().Replica) && host.Local(s.Number) == nil
	})
}

// launch is like start, but does not wait for the cluster to form.
func (c *testCluster) launch(names ...string) {
	c.t.Helper()
	c.launched = true
	type started struct {
		name string
		node *node.Node
		err  error
	}
	got := make(chan started)
	ctx := testContext(c.t)
	for _, name := range names {
		go func() {
			n, err := node.Start(ctx, c.conf[name], c.options(name)...)
			got <- started{name, n, err}
		}()
	}
	for range names {
		s := <-got
		if s.err != nil {
			c.t.Errorf("start %s: %v", s.name, s.err)
			continue
		}
		c.nodes[s.name] = s.node
		c.t.Cleanup(func() { _ = s.node.Close(canceledContext()) })
	}
	if c.t.Failed() {
		c.t.FailNow()
	}
}

// options returns the options with which a node is started.
func (c *testCluster) options(name string) []node.Option {
	opts := append(networkOf(c.t), c.logger(name))
	if o := c.nodeOpts[name]; o != nil {
		return append(opts, o)
	}
	return opts
}

func (c *testCluster) logger(name string) node.Option {
	if os.Getenv("GESTA_TEST_LOG") == "" {
		return scannedLog()
	}
	return node.WithLogger(testLogger(c.t, name))
}

// canceledContext returns a canceled context. A node that is closed with it does not transfer leadership.
func canceledContext() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

// kill stops a node immediately, without draining it.
func (c *testCluster) kill(name string) {
	c.t.Helper()
	if err := c.nodes[name].Close(canceledContext()); err != nil {
		c.t.Fatal(err)
	}
	delete(c.nodes, name)
}

// remove removes a node through the node named at. It retries, because a removal is refused during an election, and
// until the others have noticed that a node is lost.
func (c *testCluster) remove(at, name string, acceptLoss bool) {
	c.t.Helper()
	var err error
	defer func() {
		if err != nil {
			c.t.Log("the last error:", err)
		}
	}()
	uncertain := false
	c.waitUntil(name+" is removed", func() bool {
		if err = c.host(at).Remove(testContext(c.t), name, acceptLoss); uncertain && errs.CodeOf(err) == errs.NotFound {
			err = nil
		}
		uncertain = uncertain || errs.CodeOf(err) == errs.UnknownOutcome
		return err == nil
	})
}

func (c *testCluster) host(name string) *cluster.Host { return c.nodes[name].Internals().Host }

// waitUntil waits until ok returns true. On timeout, it fails the test with the description and the cluster's state.
func (c *testCluster) waitUntil(what string, ok func() bool) {
	c.t.Helper()
	end, tick := time.After(testTimeout), time.NewTicker(5*time.Millisecond)
	defer tick.Stop()
	for !ok() {
		select {
		case <-end:
			c.t.Fatalf("not within %v: %s\n%s", testTimeout, what, c.describe())
		case <-tick.C:
		}
	}
}

// describe returns each running node's view of its readiness and of the Raft groups.
func (c *testCluster) describe() string {
	var b strings.Builder
	for name, n := range c.nodes {
		ready, reason := n.Gateway().Ready()
		fmt.Fprintf(&b, "%s: ready %v %+v\n", name, ready, reason)
		for _, g := range n.Internals().Host.Groups() {
			fmt.Fprintf(&b, "    group %d: leader %q, voters %v, learners %v, lost %v\n", g.Number, g.Leader, g.Voters, g.Learners, g.Unresponsive)
		}
	}
	return b.String()
}

// leader waits until all running nodes agree on the leader of a shard, and returns it.
func (c *testCluster) leader(shard uint32) (name string) {
	c.t.Helper()
	c.waitUntil(fmt.Sprintf("all nodes agree on the leader of shard %d", shard), func() bool {
		name = ""
		for _, n := range c.nodes {
			l := n.Internals().Host.Local(shard)
			if l == nil {
				continue // this node has no replica
			}
			leader := n.Internals().Host.Name(l.Status().Leader)
			if leader == "" || name != "" && leader != name || c.nodes[leader] == nil {
				return false
			}
			name = leader
		}
		return name != ""
	})
	return name
}

// pinLeader makes a shard's current leader its preferred leader, and returns it. Otherwise leadership may move to the
// preferred leader two seconds after the election.
func (c *testCluster) pinLeader(shard uint32) string {
	c.t.Helper()
	var name string
	c.waitUntil(fmt.Sprintf("the leader of shard %d is pinned", shard), func() bool { // the meta group may have no leader yet
		name = c.leader(shard)
		return c.host(name).TransferShard(testContext(c.t), shard, name) == nil
	})
	c.waitUntil(fmt.Sprintf("%s leads shard %d", name, shard), func() bool { return c.leader(shard) == name })
	return name
}

// voters waits until the shard's voters are exactly the named nodes.
func (c *testCluster) voters(shard uint32, names ...string) {
	c.t.Helper()
	c.waitUntil(fmt.Sprintf("voters of shard %d: %v", shard, names), func() bool {
		found := false
		for _, n := range c.nodes {
			l := n.Internals().Host.Local(shard)
			if l == nil {
				continue // this node has no replica
			}
			found = true
			st := l.Status()
			if len(st.Conf.Voters) != len(names) || len(st.Conf.VotersOutgoing) > 0 {
				return false
			}
			for _, name := range names {
				m, ok := c.memberOf(n, name)
				if !ok || !contains(st.Conf.Voters, m) {
					return false
				}
			}
		}
		return found
	})
}

func (c *testCluster) memberOf(n *node.Node, name string) (uint64, bool) {
	for _, m := range n.Internals().Host.Meta().Members() {
		if m.Node == name {
			return m.Replica, true
		}
	}
	return 0, false
}

func contains(ids []uint64, id uint64) bool {
	for _, x := range ids {
		if x == id {
			return true
		}
	}
	return false
}

// appendN appends n events to a stream through a node, and fails the test on error.
func (c *testCluster) appendN(name, key string, n int) {
	c.t.Helper()
	log := dial(c.t, c.nodes[name])
	for range n {
		put(c.t, log, "orders", key)
	}
}

// checkHeads checks that every node reports the given revision for a stream.
func (c *testCluster) checkHeads(key string, revision uint64) {
	c.t.Helper()
	for name, n := range c.nodes {
		var h event.Head
		c.waitUntil(name+" returns the head of orders/"+key+" ends", func() bool { // fails during a leadership transfer
			head, _, err := shardOf(n, 1).Head(testContext(c.t), []byte("orders"), []byte(key))
			h = head
			return err == nil
		})
		if h.Revision != revision {
			c.t.Fatalf("%s: head of orders/%s is %d, want %d", name, key, h.Revision, revision)
		}
	}
}

// shardOf returns the router's handle for a shard.
func shardOf(n *node.Node, number uint32) *router.Shard {
	s, _ := n.Internals().Router.Shard(number)
	return s
}

func TestThreeNodes(t *testing.T) {
	t.Parallel()
	c := unstartedCluster(t, "n1", "n2", "n3")
	c.start("n1", "n2", "n3")
	for _, name := range []string{"n1", "n2", "n3"} {
		c.appendN(name, "a", 3)
	}
	c.checkHeads("a", 9)

	old := c.leader(1)
	c.kill(old)
	for name := range c.nodes {
		c.appendN(name, "a", 2)
	}
	c.checkHeads("a", 13)

	// Without a quorum, only stale reads are served.
	var left, other string
	for name := range c.nodes {
		left, other = name, left
	}
	c.kill(other)
	handle := shardOf(c.nodes[left], 1)
	r, err := handle.Read(testContext(t), event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte("orders"), Stale: true})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if b, err := r.Next(testContext(t)); err != nil || len(b.Events) == 0 {
		t.Errorf("a stale read without a majority: %d events, %v", len(b.Events), err)
	}
	shortCtx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	if _, err := handle.Read(shortCtx, event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte("orders")}); err == nil {
		t.Error("a consistent read succeeded without a quorum")
	}
	c.start(other)

	c.start(old)
	c.leader(1)
	c.checkHeads("a", 13)
	c.appendN(old, "a", 1)
	c.checkHeads("a", 14)
}

// A fourth node joins and replaces a removed one. The removed node cannot rejoin with its old data directory.
func TestReplaceNode(t *testing.T) {
	c := newTestCluster(t, "n1", "n2", "n3")
	c.start("n1", "n2", "n3")
	c.appendN("n1", "a", 5)

	conf := c.config("n4")
	conf.Cluster.Join = c.conf["n1"].Cluster.PeerListen
	c.conf["n4"] = conf
	c.start("n4")
	c.voters(1, "n1", "n2", "n3")

	old := c.host("n3").Identity().Replica
	c.kill("n3")
	c.remove("n2", "n3", false)
	c.waitUntil("n2 rejects connections from the removed node", func() bool {
		return errs.CodeOf(c.host("n2").Admit("n3", old)) == errs.Unavailable
	})
	c.voters(1, "n1", "n2", "n4")
	c.appendN("n4", "a", 1)
	c.checkHeads("a", 6)

	back, err := node.Start(testContext(t), c.conf["n3"])
	if err == nil {
		select {
		case err = <-back.Failed():
		case <-time.After(testTimeout):
			t.Error("the removed node is still running")
		}
		_ = back.Close(canceledContext())
	}
	if errs.CodeOf(err) != errs.Unavailable || !strings.Contains(fmt.Sprint(err), "removed") {
		t.Fatalf("a removed node: %v", err)
	}
}

// A single-node cluster grows to three nodes.
func TestGrowFromOneToThreeNodes(t *testing.T) {
	c := newTestCluster(t)
	c.config("n1")
	c.start("n1")
	c.appendN("n1", "a", 5)
	for _, name := range []string{"n2", "n3"} {
		conf := c.config(name)
		conf.Cluster.Join = c.conf["n1"].Cluster.PeerListen
		c.conf[name] = conf
		c.start(name)
		if name == "n2" { // a two-node cluster has one voter
			for _, shard := range []uint32{0, 1} {
				c.waitUntil(fmt.Sprintf("transferring shard %d to n2 is rejected", shard), func() bool {
					return errs.CodeOf(c.host("n2").TransferShard(testContext(t), shard, "n2")) == errs.Conflict
				})
			}
		}
	}
	c.voters(1, "n1", "n2", "n3")
	c.checkHeads("a", 5)
	c.kill("n1")
	c.appendN("n3", "a", 1)
	c.checkHeads("a", 6)
}

// A member that is started as a standalone node fails, instead of waiting forever for its peers.
func TestMemberCannotStartStandalone(t *testing.T) {
	c := newTestCluster(t, "n1", "n2", "n3")
	c.start("n1", "n2", "n3")
	c.appendN("n1", "a", 1)
	c.kill("n3")
	conf := c.conf["n3"]
	conf.Cluster.PeerListen, conf.Cluster.Initial = "", ""
	_, err := node.Start(testContext(t), conf)
	if errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), "--peer-listen") || !strings.Contains(err.Error(), "n1, n2") {
		t.Fatalf("a member without --peer-listen: %v", err)
	}
}

// Invalid joins and removals are rejected with the right error codes.
func TestForeignNodesAreRejected(t *testing.T) {
	c := newTestCluster(t, "n1", "n2", "n3")
	c.start("n1", "n2", "n3")
	c.leader(1)

	twice := testConfig(t, t.TempDir())
	twice.Cluster.NodeID, twice.Cluster.PeerListen, twice.Cluster.Join = "n2", testkit.FreeAddr(t), c.conf["n1"].Cluster.PeerListen
	if _, err := node.Start(testContext(t), twice); errs.CodeOf(err) != errs.Exists {
		t.Errorf("a second n2: %v", err)
	}
	twice.Cluster.NodeID = "n4"
	c.conf["n4"] = twice
	c.start("n4") // in the same directory, which has not joined a cluster yet
	twice.Cluster.NodeID = "n5"
	c.kill("n4")
	if _, err := node.Start(testContext(t), twice); errs.CodeOf(err) != errs.Invalid {
		t.Errorf("n4 under another name: %v", err)
	}
	c.remove("n1", "n4", false)

	// An empty data directory cannot take the identity of the initial member that it replaces.
	c.kill("n3")
	conf := c.conf["n3"]
	conf.Data = t.TempDir()
	if _, err := node.Start(testContext(t), conf); errs.CodeOf(err) != errs.Exists {
		t.Errorf("n3 with an empty data directory: %v", err)
	}

	for _, name := range []string{"n1", "n2"} {
		if err := c.host("n1").Remove(testContext(t), name, false); errs.CodeOf(err) != errs.Conflict {
			t.Errorf("removing %s while n3 is down: %v", name, err)
		}
	}
	if err := c.host("n1").Remove(testContext(t), "nope", false); errs.CodeOf(err) != errs.NotFound {
		t.Errorf("removing an unknown node: %v", err)
	}
}

// A node transfers leadership before it stops, so appends through the other nodes do not fail.
func TestDrainTransfersLeadership(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testkit.VirtualTime(t, testDrainTransfersLeadership)
}

func testDrainTransfersLeadership(t *testing.T) {
	c := unstartedCluster(t, "n1", "n2", "n3")
	c.start("n1", "n2", "n3")
	c.appendN("n1", "a", 1)
	was := c.leader(1)
	if err := c.nodes[was].Close(testContext(t)); err != nil {
		t.Fatal(err)
	}
	delete(c.nodes, was)
	began := time.Now()
	for name := range c.nodes {
		c.appendN(name, "a", 1)
	}
	if took := time.Since(began); took > 400*time.Millisecond {
		t.Errorf("appends after a graceful stop took %v, which suggests an election", took)
	}
	c.checkHeads("a", 3)
}

// testLogger returns a logger that writes to the test log.
func testLogger(t *testing.T, name string) *slog.Logger {
	return slog.New(slog.NewTextHandler(lineWriter{t}, &slog.HandlerOptions{Level: slog.LevelDebug})).With("at", name)
}

type lineWriter struct{ t *testing.T }

func (w lineWriter) Write(p []byte) (int, error) {
	w.t.Log(strings.TrimSuffix(string(p), "\n"))
	return len(p), nil
}

// A node that is many segments behind catches up by fetching segment files, and then replicates normally.
func TestLaggingReplicaFetchesSegments(t *testing.T) {
	c := newTestCluster(t, "n1", "n2", "n3")
	for name, conf := range c.conf {
		conf.Limits.SegmentBytes, conf.Limits.EntryBytes, conf.Limits.CommitBytes = 4<<20, 64<<10, 64<<10
		conf.Limits.EventBytes, conf.Limits.StateBytes, conf.Limits.ReplyBytes = 32<<10, 32<<10, 32<<10
		c.conf[name] = conf
	}
	c.start("n1", "n2", "n3")
	c.appendN("n1", "a", 1)
	c.leader(1)
	c.kill("n3")
	db := clientOf(t, c.nodes["n1"]) // it retries if sealing falls behind
	payload := bytes.Repeat([]byte("x"), 30<<10)
	for i := range 1000 { // about 7 segments
		if _, err := db.Append(testContext(t), client.Append{Topic: "orders", Key: "big", Events: []client.Event{{Type: "Happened", Data: payload}}}); err != nil {
			t.Fatalf("append %d: %v", i, err)
		}
	}
	c.start("n3")
	c.waitUntil("n3 has everything", func() bool {
		l := c.host("n3").Local(1)
		if l == nil {
			return false
		}
		h, _, err := l.Head(testContext(t), []byte("orders"), []byte("big"))
		return err == nil && h.Revision == 1000
	})
	sealed := 0
	for _, s := range c.host("n3").Local(1).Segments() {
		if s.Sealed {
			sealed++
		}
	}
	if sealed < 4 {
		t.Errorf("n3 has %d sealed segments; too few for a meaningful test", sealed)
	}
	c.appendN("n3", "a", 1)
	c.checkHeads("a", 2)
}

// fakeDisk is a file system whose free space the test controls. A value of 0 selects the real free space.
type fakeDisk struct {
	vfs.FS
	free atomic.Uint64
}

func (s *fakeDisk) Free(dir string) (uint64, error) {
	if n := s.free.Load(); n > 0 {
		return n, nil
	}
	return s.FS.Free(dir)
}

// A leader with a nearly full disk transfers leadership. Appends are rejected while all disks are nearly full, and
// resume once space is freed.
func TestLowDiskTransfersLeadership(t *testing.T) {
	c := newTestCluster(t, "n1", "n2", "n3")
	disks := map[string]*fakeDisk{}
	for name := range c.conf {
		disks[name] = &fakeDisk{FS: vfs.OS()}
		c.nodeOpts[name] = node.WithFS(disks[name])
	}
	c.start("n1", "n2", "n3")
	c.appendN("n1", "a", 1)
	was := c.leader(1)
	disks[was].free.Store(1 << 20)
	c.waitUntil("another leads", func() bool { return c.leader(1) != was })
	c.appendN(was, "a", 1)

	for _, d := range disks {
		d.free.Store(1 << 20)
	}
	log := dial(t, c.nodes["n1"])
	again := func() error {
		_, err := log.Append(testContext(t), &gestav1.AppendRequest{Streams: []*gestav1.StreamAppend{{Topic: "orders", Key: "b", Events: []*gestav1.Event{{Type: "Happened"}}}}})
		return err
	}
	c.waitUntil("appends are rejected", func() bool { return status.Code(again()) == codes.ResourceExhausted })
	for _, d := range disks {
		d.free.Store(0)
	}
	c.waitUntil("appends succeed", func() bool { return again() == nil })
}

// Any node can report the status of the whole cluster and accept changes to it.
func TestClusterAdminThroughAnyNode(t *testing.T) {
	c := newTestCluster(t, "n1", "n2", "n3")
	c.start("n1", "n2", "n3")
	c.appendN("n1", "a", 3)
	for name := range c.nodes {
		c.waitUntil(name+" sees all nodes", func() bool {
			s, err := clusterOf(c.nodes[name]).Status(testContext(t), &gestav1.ClusterStatusRequest{})
			if err != nil || len(s.Nodes) != 3 {
				return false
			}
			leaders := 0
			for _, n := range s.Nodes {
				if n.State != gateway.NodeReady || n.DiskFreeBytes == 0 || len(n.Replicas) != 2 || n.GrpcAddress != c.nodes[n.NodeId].Addr() || n.Started == nil {
					return false
				}
				for _, r := range n.Replicas {
					if r.Role == "leader" {
						leaders++
					}
				}
			}
			return leaders == 2
		})
	}
	c.waitUntil("n2 sees n1's load", func() bool {
		n, err := clusterOf(c.nodes["n2"]).GetNode(testContext(t), &gestav1.GetNodeRequest{NodeId: "n1"})
		return err == nil && n.GetNode().GetProcessors() > 0
	})
	leader := c.leader(1)
	other := map[string]string{"n1": "n2", "n2": "n3", "n3": "n1"}[leader]
	if _, err := clusterOf(c.nodes[other]).Transfer(testContext(t), &gestav1.ClusterTransferRequest{Shard: 1, NodeId: other}); err != nil {
		t.Fatal(err)
	}
	c.waitUntil("shard 1 is led by "+other, func() bool { return c.leader(1) == other })
	if _, err := clusterOf(c.nodes[leader]).Drain(testContext(t), &gestav1.ClusterDrainRequest{NodeId: other, Draining: true}); err != nil {
		t.Fatal(err)
	}
	c.waitUntil(other+" leads nothing", func() bool {
		list, err := clusterOf(c.nodes[leader]).ListShards(testContext(t), &gestav1.ListShardsRequest{})
		shards := list.GetShards()
		return err == nil && len(shards) == 1 && shards[0].Leader != other && shards[0].Leader != "" && len(shards[0].NodeIds) == 3
	})
	c.checkTransferRejected(leader, other, "gesta cluster undrain "+other)
	if _, err := clusterOf(c.nodes[other]).Drain(testContext(t), &gestav1.ClusterDrainRequest{NodeId: other, Draining: false}); err != nil {
		t.Fatal(err)
	}
	gone := map[string]string{"n1": "n3", "n2": "n1", "n3": "n2"}[leader]
	c.kill(gone)
	for _, name := range []string{leader, other} { // either may lead the meta group, which decides on its own transfer
		c.waitUntil(name+" sees that "+gone+" is silent", func() bool {
			n, err := clusterOf(c.nodes[name]).GetNode(testContext(t), &gestav1.GetNodeRequest{NodeId: gone})
			return err == nil && n.GetNode().GetState() == gateway.NodeUnresponsive
		})
	}
	c.checkTransferRejected(other, gone, gone+" is unreachable")
}

// checkTransferRejected checks that transferring the leadership of any group to the named node is rejected.
func (c *testCluster) checkTransferRejected(asked, name, reason string) {
	c.t.Helper()
	for _, shard := range []uint32{0, 1} {
		if err := c.host(asked).TransferShard(testContext(c.t), shard, name); errs.CodeOf(err) != errs.Conflict || !strings.Contains(err.Error(), reason) {
			c.t.Errorf("%s leads shard %d: %v", name, shard, err)
		}
	}
}
