package integration

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// testCluster adds the checks and operations of this package to a cluster.
type testCluster struct {
	*testcluster.Cluster
	t *testing.T
}

func newTestCluster(t *testing.T, names ...string) *testCluster {
	return &testCluster{testcluster.New(t, names...), t}
}

// joining configures a node that joins the cluster through the node named seed.
func (c *testCluster) joining(name, seed string) *testcluster.Node {
	n := c.Add(name)
	n.Config.Cluster.Join = c.Node(seed).Config.Cluster.PeerListen
	return n
}

// runningNames returns the names of the running nodes.
func (c *testCluster) runningNames() (names []string) {
	for _, n := range c.Running() {
		names = append(names, n.Name)
	}
	return names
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
	c.Await(name+" is removed", func() bool {
		if err = c.Host(at).Remove(testcluster.Context(c.t), name, acceptLoss); uncertain && errs.CodeOf(err) == errs.NotFound {
			err = nil
		}
		uncertain = uncertain || errs.CodeOf(err) == errs.UnknownOutcome
		return err == nil
	})
}

func (c *testCluster) memberOf(n *testcluster.Node, name string) (uint64, bool) {
	for _, m := range n.Host().Meta().Members() {
		if m.Node == name {
			return m.Replica, true
		}
	}
	return 0, false
}

// appendN appends n events to a stream through a node, and fails the test on error.
func (c *testCluster) appendN(name, key string, n int) {
	c.t.Helper()
	log := dial(c.t, c.Node(name))
	for range n {
		put(c.t, log, "orders", key)
	}
}

// checkHeads checks that every node reports the given revision for a stream.
func (c *testCluster) checkHeads(key string, revision uint64) {
	c.t.Helper()
	for _, n := range c.Running() {
		var h event.Head
		c.Await(n.Name+" returns the head of orders/"+key+" ends", func() bool { // fails during a leadership transfer
			head, _, err := shardOf(n, 1).Head(testcluster.Context(c.t), []byte("orders"), []byte(key))
			h = head
			return err == nil
		})
		if h.Revision != revision {
			c.t.Fatalf("%s: head of orders/%s is %d, want %d", n.Name, key, h.Revision, revision)
		}
	}
}

// shardOf returns the router's handle for a shard.
func shardOf(n *testcluster.Node, number uint32) *router.Shard {
	s, _ := n.Internals().Router.Shard(number)
	return s
}

func TestThreeNodes(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		for _, name := range []string{"n1", "n2", "n3"} {
			c.appendN(name, "a", 3)
		}
		c.checkHeads("a", 9)

		old := c.Leader(1)
		c.Crash(old)
		for _, n := range c.Running() {
			c.appendN(n.Name, "a", 2)
		}
		c.checkHeads("a", 13)

		// Without a quorum, only stale reads are served.
		left := c.Running()[0].Name
		other := c.Running()[1].Name
		c.Crash(other)
		handle := shardOf(c.Node(left), 1)
		r, err := handle.Read(testcluster.Context(t), event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte("orders"), Stale: true})
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		if b, err := r.Next(testcluster.Context(t)); err != nil || len(b.Events) == 0 {
			t.Errorf("a stale read without a majority: %d events, %v", len(b.Events), err)
		}
		shortCtx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		defer cancel()
		if _, err := handle.Read(shortCtx, event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte("orders")}); err == nil {
			t.Error("a consistent read succeeded without a quorum")
		}
		c.Launch(other)

		c.Launch(old)
		c.Leader(1)
		c.checkHeads("a", 13)
		c.appendN(old, "a", 1)
		c.checkHeads("a", 14)
	})
}

// A fourth node joins and replaces a removed one. The removed node cannot rejoin with its old data directory.
func TestReplaceNode(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.appendN("n1", "a", 5)

		c.joining("n4", "n1").Start()
		c.AwaitVoters(1, "n1", "n2", "n3")

		old := c.Host("n3").Identity().Replica
		c.Crash("n3")
		c.remove("n2", "n3", false)
		c.Await("n2 rejects connections from the removed node", func() bool {
			return errs.CodeOf(c.Host("n2").Admit("n3", old)) == errs.Unavailable
		})
		c.AwaitVoters(1, "n1", "n2", "n4")
		c.appendN("n4", "a", 1)
		c.checkHeads("a", 6)

		back := c.Node("n3")
		err := back.TryStart(testcluster.Context(t))
		if err == nil {
			select {
			case err = <-back.Failed():
			case <-time.After(testkit.Timeout):
				t.Error("the removed node is still running")
			}
			back.Crash()
		}
		if errs.CodeOf(err) != errs.Unavailable || !strings.Contains(fmt.Sprint(err), "removed") {
			t.Fatalf("a removed node: %v", err)
		}
	})
}

// A single-node cluster grows to three nodes.
func TestGrowFromOneToThreeNodes(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t)
		c.Add("n1")
		c.Start("n1")
		c.appendN("n1", "a", 5)
		for _, name := range []string{"n2", "n3"} {
			c.joining(name, "n1").Start()
			if name == "n2" { // a two-node cluster has one voter
				for _, shard := range []uint32{0, 1} {
					c.Await(fmt.Sprintf("transferring shard %d to n2 is rejected", shard), func() bool {
						return errs.CodeOf(c.Host("n2").TransferShard(testcluster.Context(t), shard, "n2")) == errs.Conflict
					})
				}
			}
		}
		c.AwaitVoters(1, "n1", "n2", "n3")
		c.checkHeads("a", 5)
		c.Crash("n1")
		c.appendN("n3", "a", 1)
		c.checkHeads("a", 6)
	})
}

// A member that is started as a standalone node fails, instead of waiting forever for its peers.
func TestMemberCannotStartStandalone(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.appendN("n1", "a", 1)
		c.Crash("n3")
		conf := c.Node("n3").Config
		conf.Cluster.PeerListen, conf.Cluster.Initial = "", ""
		err := testcluster.NewNode(t, conf).TryStart(testcluster.Context(t))
		if errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), "--peer-listen") || !strings.Contains(err.Error(), "n1, n2") {
			t.Fatalf("a member without --peer-listen: %v", err)
		}
	})
}

// Invalid joins and removals are rejected with the right error codes.
func TestForeignNodesAreRejected(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()

		twice := testcluster.DefaultConfig(t)
		twice.Cluster.NodeID, twice.Cluster.PeerListen, twice.Cluster.Join = "n2", testkit.Addr(t), c.Node("n1").Config.Cluster.PeerListen
		if err := testcluster.NewNode(t, twice).TryStart(testcluster.Context(t)); errs.CodeOf(err) != errs.Exists {
			t.Errorf("a second n2: %v", err)
		}
		twice.Cluster.NodeID = "n4"
		c.Add("n4").Config = twice
		c.Launch("n4") // in the same directory, which has not joined a cluster yet
		twice.Cluster.NodeID = "n5"
		c.Crash("n4")
		if err := testcluster.NewNode(t, twice).TryStart(testcluster.Context(t)); errs.CodeOf(err) != errs.Invalid {
			t.Errorf("n4 under another name: %v", err)
		}
		c.remove("n1", "n4", false)

		// An empty data directory cannot take the identity of the initial member that it replaces.
		c.Crash("n3")
		conf := c.Node("n3").Config
		conf.Data = t.TempDir()
		if err := testcluster.NewNode(t, conf).TryStart(testcluster.Context(t)); errs.CodeOf(err) != errs.Exists {
			t.Errorf("n3 with an empty data directory: %v", err)
		}

		for _, name := range []string{"n1", "n2"} {
			if err := c.Host("n1").Remove(testcluster.Context(t), name, false); errs.CodeOf(err) != errs.Conflict {
				t.Errorf("removing %s while n3 is down: %v", name, err)
			}
		}
		if err := c.Host("n1").Remove(testcluster.Context(t), "nope", false); errs.CodeOf(err) != errs.NotFound {
			t.Errorf("removing an unknown node: %v", err)
		}
	})
}

// A node transfers leadership before it stops, so appends through the other nodes do not fail.
func TestDrainTransfersLeadership(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, testDrainTransfersLeadership)
}

func testDrainTransfersLeadership(t *testing.T) {
	c := newTestCluster(t, "n1", "n2", "n3")
	c.Start()
	c.appendN("n1", "a", 1)
	was := c.Leader(1)
	c.Stop(was)
	began := time.Now()
	for _, n := range c.Running() {
		c.appendN(n.Name, "a", 1)
	}
	if took := time.Since(began); took > 400*time.Millisecond {
		t.Errorf("appends after a graceful stop took %v, which suggests an election", took)
	}
	c.checkHeads("a", 3)
}

// A node that is many segments behind catches up by fetching segment files, and then replicates normally.
func TestLaggingReplicaFetchesSegments(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		for _, n := range c.Nodes() {
			n.Config.Limits.SegmentBytes, n.Config.Limits.EntryBytes, n.Config.Limits.CommitBytes = 4<<20, 64<<10, 64<<10
			n.Config.Limits.EventBytes, n.Config.Limits.StateBytes, n.Config.Limits.ReplyBytes = 32<<10, 32<<10, 32<<10
		}
		c.Start()
		c.appendN("n1", "a", 1)
		c.Leader(1)
		c.Crash("n3")
		db := c.Client("n1") // it retries if sealing falls behind
		payload := bytes.Repeat([]byte("x"), 30<<10)
		for i := range 1000 { // about 7 segments
			if _, err := db.Append(testcluster.Context(t), client.Append{Topic: "orders", Key: "big", Events: []client.Event{{Type: "Happened", Data: payload}}}); err != nil {
				t.Fatalf("append %d: %v", i, err)
			}
		}
		c.Launch("n3")
		c.Await("n3 has everything", func() bool {
			l := c.Host("n3").Local(1)
			if l == nil {
				return false
			}
			h, _, err := l.Head(testcluster.Context(t), []byte("orders"), []byte("big"))
			return err == nil && h.Revision == 1000
		})
		sealed := 0
		for _, s := range c.Host("n3").Local(1).Segments() {
			if s.Sealed {
				sealed++
			}
		}
		if sealed < 4 {
			t.Errorf("n3 has %d sealed segments; too few for a meaningful test", sealed)
		}
		c.appendN("n3", "a", 1)
		c.checkHeads("a", 2)
	})
}

// fakeDisk lets a test control the free space of a node's disk. A value of 0 selects the real free space.
type fakeDisk struct{ free atomic.Uint64 }

func (d *fakeDisk) wrap(fsys vfs.FS) vfs.FS { return fakeDiskFS{fsys, d} }

type fakeDiskFS struct {
	vfs.FS
	disk *fakeDisk
}

func (f fakeDiskFS) Free(dir string) (uint64, error) {
	if n := f.disk.free.Load(); n > 0 {
		return n, nil
	}
	return f.FS.Free(dir)
}

// A leader with a nearly full disk transfers leadership. Appends are rejected while all disks are nearly full, and
// resume once space is freed.
func TestLowDiskTransfersLeadership(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		disks := map[string]*fakeDisk{}
		for _, n := range c.Nodes() {
			disks[n.Name] = &fakeDisk{}
			n.WrapFS = disks[n.Name].wrap
		}
		c.Start()
		c.appendN("n1", "a", 1)
		was := c.Leader(1)
		disks[was].free.Store(1 << 20)
		c.Await("another leads", func() bool { return c.Leader(1) != was })
		c.appendN(was, "a", 1)

		for _, d := range disks {
			d.free.Store(1 << 20)
		}
		log := dial(t, c.Node("n1"))
		again := func() error {
			_, err := log.Append(testcluster.Context(t), &gestav1.AppendRequest{Streams: []*gestav1.StreamAppend{{Topic: "orders", Key: "b", Events: []*gestav1.Event{{Type: "Happened"}}}}})
			return err
		}
		c.Await("appends are rejected", func() bool { return status.Code(again()) == codes.ResourceExhausted })
		for _, d := range disks {
			d.free.Store(0)
		}
		c.Await("appends succeed", func() bool { return again() == nil })
	})
}

// Any node can report the status of the whole cluster and accept changes to it.
func TestClusterAdminThroughAnyNode(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.appendN("n1", "a", 3)
		for _, asked := range c.Running() {
			c.Await(asked.Name+" sees all nodes", func() bool {
				s, err := clusterOf(asked).Status(testcluster.Context(t), &gestav1.ClusterStatusRequest{})
				if err != nil || len(s.Nodes) != 3 {
					return false
				}
				leaders := 0
				for _, n := range s.Nodes {
					if n.State != gateway.NodeReady || n.DiskFreeBytes == 0 || len(n.Replicas) != 2 || n.GrpcAddress != c.Node(n.NodeId).Addr() || n.Started == nil {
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
		c.Await("n2 sees n1's load", func() bool {
			n, err := clusterOf(c.Node("n2")).GetNode(testcluster.Context(t), &gestav1.GetNodeRequest{NodeId: "n1"})
			return err == nil && n.GetNode().GetProcessors() > 0
		})
		leader := c.Leader(1)
		other := map[string]string{"n1": "n2", "n2": "n3", "n3": "n1"}[leader]
		if _, err := clusterOf(c.Node(other)).Transfer(testcluster.Context(t), &gestav1.ClusterTransferRequest{Shard: 1, NodeId: other}); err != nil {
			t.Fatal(err)
		}
		c.Await("shard 1 is led by "+other, func() bool { return c.Leader(1) == other })
		if _, err := clusterOf(c.Node(leader)).Drain(testcluster.Context(t), &gestav1.ClusterDrainRequest{NodeId: other, Draining: true}); err != nil {
			t.Fatal(err)
		}
		c.Await(other+" leads nothing", func() bool {
			list, err := clusterOf(c.Node(leader)).ListShards(testcluster.Context(t), &gestav1.ListShardsRequest{})
			shards := list.GetShards()
			return err == nil && len(shards) == 1 && shards[0].Leader != other && shards[0].Leader != "" && len(shards[0].NodeIds) == 3
		})
		c.checkTransferRejected(leader, other, "gesta cluster undrain "+other)
		if _, err := clusterOf(c.Node(other)).Drain(testcluster.Context(t), &gestav1.ClusterDrainRequest{NodeId: other, Draining: false}); err != nil {
			t.Fatal(err)
		}
		gone := map[string]string{"n1": "n3", "n2": "n1", "n3": "n2"}[leader]
		c.Crash(gone)
		for _, name := range []string{leader, other} { // either may lead the meta group, which decides on its own transfer
			c.Await(name+" sees that "+gone+" is silent", func() bool {
				n, err := clusterOf(c.Node(name)).GetNode(testcluster.Context(t), &gestav1.GetNodeRequest{NodeId: gone})
				return err == nil && n.GetNode().GetState() == gateway.NodeUnresponsive
			})
		}
		c.checkTransferRejected(other, gone, gone+" is unreachable")
	})
}

// checkTransferRejected checks that transferring the leadership of any group to the named node is rejected.
func (c *testCluster) checkTransferRejected(asked, name, reason string) {
	c.t.Helper()
	for _, shard := range []uint32{0, 1} {
		if err := c.Host(asked).TransferShard(testcluster.Context(c.t), shard, name); errs.CodeOf(err) != errs.Conflict || !strings.Contains(err.Error(), reason) {
			c.t.Errorf("%s leads shard %d: %v", name, shard, err)
		}
	}
}
