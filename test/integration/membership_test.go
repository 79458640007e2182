package integration

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// clusterOf returns an in-process client for a node's cluster API.
func clusterOf(n *testcluster.Node) gestav1.ClusterClient {
	return gestav1.NewClusterClient(n.Gateway().AdminConn(gateway.Caller{}))
}

func topicsOf(n *testcluster.Node) gestav1.TopicsClient {
	return gestav1.NewTopicsClient(n.Gateway().AdminConn(gateway.Caller{}))
}

// add registers a new node through the cluster API of the node named at.
func (c *testCluster) add(at, node, addr string) error {
	_, err := clusterOf(c.Node(at)).Add(testcluster.Context(c.t), &gestav1.ClusterAddRequest{NodeId: node, PeerAddress: addr})
	return err
}

// group returns the status of a Raft group as seen by the node named at.
func (c *testCluster) group(at string, shard uint32) *gestav1.ClusterGroup {
	c.t.Helper()
	s, err := clusterOf(c.Node(at)).Status(testcluster.Context(c.t), &gestav1.ClusterStatusRequest{})
	if err != nil {
		c.t.Fatal(err)
	}
	i := slices.IndexFunc(s.Groups, func(g *gestav1.ClusterGroup) bool { return g.Shard == shard })
	if i < 0 {
		return &gestav1.ClusterGroup{Tolerates: -1}
	}
	return s.Groups[i]
}

// awaitSettled waits until a group has settled on the named voters and tolerates the given number of failures.
func (c *testCluster) awaitSettled(at string, shard uint32, tolerates int, names ...string) {
	c.t.Helper()
	c.Await(fmt.Sprintf("shard %d settled on %v", shard, names), func() bool {
		g := c.group(at, shard)
		return g.Settled && int(g.Tolerates) == tolerates && slices.Equal(g.Voters, names)
	})
}

// A node started with join_wait joins only after it has been added. Invalid additions are rejected.
func TestAddNode(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.appendN("n1", "a", 3)

		n4 := c.joining("n4", "n1")
		n4.Config.Cluster.JoinWait = true
		received := startInBackground(testcluster.Context(t), n4)
		addr := n4.Config.Cluster.PeerListen
		// The port accepts connections before the data directory is open, but probes are answered only afterward.
		awaitLog(t, n4, "waiting to join a cluster")
		if err := c.add("n2", "n9", addr); errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), "found node n4") {
			t.Fatalf("the address of another node: %v", err)
		}
		select {
		case <-received:
			t.Fatal("n4 joined before it was added")
		default:
		}
		const unspecified = "0.0.0.0:7090"
		for what, want := range map[[2]string]errs.Code{
			{"n2", testkit.Addr(t)}:                        errs.Exists,  // a member's ID
			{"n5", c.Node("n3").Config.Cluster.PeerListen}: errs.Invalid, // another node's address
			{"n5", "127.0.0.1"}:                            errs.Invalid,
			{"n/5", addr}:                                  errs.Invalid,
			{"", addr}:                                     errs.Invalid,
			{"n5", ""}:                                     errs.Invalid,
			{"n5", unspecified}:                            errs.Invalid,
			{"n3", c.Node("n3").Config.Cluster.PeerListen}: errs.Exists, // already a member
			{strings.Repeat("n", 64), addr}:                errs.Invalid,
		} {
			if err := c.add("n1", what[0], what[1]); errs.CodeOf(err) != want {
				t.Errorf("add %v: %v, want %s", what, err, want)
			}
		}
		if err := c.add("n2", "n4", addr); err != nil {
			t.Fatal(err)
		}
		noError(t, <-received)
		c.Await("n4 is a member and no longer expected", func() bool {
			s, err := clusterOf(c.Node("n1")).Status(testcluster.Context(t), &gestav1.ClusterStatusRequest{})
			return err == nil && len(s.Nodes) == 4 && len(s.Expected) == 0
		})
		if err := c.add("n1", "n5", addr); errs.CodeOf(err) != errs.Invalid && errs.CodeOf(err) != errs.Exists {
			t.Errorf("a member's address: %v", err)
		}
	})
}

// A node without a peer listener cannot add other nodes.
func TestStandaloneNodeRejectsAdd(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		conf := testcluster.DefaultConfig(t)
		conf.Cluster.PeerAdvertise = "10.0.0.1:7090"
		n := start(t, conf)
		if _, err := clusterOf(n).Add(testcluster.Context(t), &gestav1.ClusterAddRequest{NodeId: "n2", PeerAddress: "10.0.0.2:7090"}); errs.CodeOf(err) != errs.Conflict || !strings.Contains(err.Error(), "--peer-listen") {
			t.Error(err)
		}
	})
}

// A node is rejected if it advertises an address other than the one it was added with, uses another node's address, or
// belongs to another cluster.
func TestJoinMustMatchAddedNode(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t)
		c.Add("n1")
		c.Start("n1")
		refused := func(n *testcluster.Node, want errs.Code, wantText string) {
			t.Helper()
			err := n.TryStart(testcluster.Context(t))
			if errs.CodeOf(err) != want || !strings.Contains(fmt.Sprint(err), wantText) {
				t.Errorf("%s: %v, want %s: …%s…", n.Name, err, want, wantText)
			}
		}
		elsewhere := testkit.Addr(t)
		if err := c.add("n1", "n2", elsewhere); err != nil {
			t.Fatal(err)
		}
		refused(c.joining("n2", "n1"), errs.Invalid, elsewhere)
		three := c.joining("n3", "n1")
		three.Config.Cluster.PeerAdvertise = elsewhere
		refused(three, errs.Exists, "node n2")
		if err := c.add("n1", "n3", elsewhere); errs.CodeOf(err) != errs.Exists {
			t.Errorf("two nodes are expected at one address: %v", err)
		}
		if err := c.Host("n1").Remove(testcluster.Context(t), "n2", false); err != nil {
			t.Errorf("removing the expected node n2: %v", err)
		}
		if len(c.Host("n1").Meta().ExpectedNodes()) != 0 {
			t.Error("n2 is still expected")
		}

		other := newTestCluster(t)
		other.Add("o1")
		other.Start("o1")
		if err := c.add("n1", "o1", other.Node("o1").Config.Cluster.PeerListen); errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), "cluster") {
			t.Errorf("a node of another cluster: %v", err)
		}
	})
}

// A replica moves to a node that joined later, while the shard stays available.
func TestMoveShard(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.appendN("n1", "a", 5)
		c.awaitSettled("n1", 1, 1, "n1", "n2", "n3")
		c.joining("n4", "n1").Start()
		c.awaitSettled("n2", 1, 1, "n1", "n2", "n3")
		c.awaitMembers("n3", 4)

		move := func(at, from, to string) error {
			_, err := clusterOf(c.Node(at)).MoveShard(testcluster.Context(t), &gestav1.MoveShardRequest{Shard: 1, FromNodeId: from, ToNodeId: to})
			return err
		}
		for ends, want := range map[[2]string]errs.Code{{"n4", "n1"}: errs.Invalid, {"n1", "n2"}: errs.Invalid, {"n1", "n9"}: errs.NotFound, {"n9", "n4"}: errs.NotFound} {
			if err := move("n3", ends[0], ends[1]); errs.CodeOf(err) != want {
				t.Errorf("move %v: %v, want %s", ends, err, want)
			}
		}
		if _, err := clusterOf(c.Node("n1")).MoveShard(testcluster.Context(t), &gestav1.MoveShardRequest{Shard: 7, FromNodeId: "n1", ToNodeId: "n4"}); errs.CodeOf(err) != errs.NotFound {
			t.Errorf("no such shard: %v", err)
		}

		from := c.Leader(1) // it must transfer leadership first
		c.Await("n4 is ready", func() bool {
			s, err := clusterOf(c.Node(from)).GetNode(testcluster.Context(t), &gestav1.GetNodeRequest{NodeId: "n4"})
			return err == nil && s.GetNode().GetState() == gateway.NodeReady
		})
		if err := move(from, from, "n4"); err != nil {
			t.Fatal(err)
		}
		stay := slices.DeleteFunc([]string{"n1", "n2", "n3", "n4"}, func(name string) bool { return name == from })
		c.awaitSettled(stay[0], 1, 1, stay...)
		c.appendN(from, "a", 2) // it has no replica now, but still forwards appends
		c.appendN("n4", "a", 2)
		c.Await("the replica is closed", func() bool { return c.Host(from).Local(1) == nil })
		c.checkHeads("a", 9)

		// One of the three voters is lost. Its replica can be moved, but those of the other two cannot.
		lost := stay[0]
		at := stay[1]
		c.Crash(lost)
		c.Await("the loss is detected", func() bool { return c.group(at, 1).Tolerates == 0 })
		if err := move(at, "n4", from); errs.CodeOf(err) != errs.Conflict {
			t.Errorf("a move that would lose the quorum: %v", err)
		}
		if err := move(at, lost, from); err != nil {
			t.Fatal(err)
		}
		c.Await("the lost node's replica is replaced", func() bool {
			g := c.group(at, 1)
			return g.Settled && g.Tolerates == 1 && slices.Contains(g.Voters, from)
		})
		c.appendN(at, "a", 1)
	})
}

// A shard's replication factor is reduced and restored under load, without losing events.
func TestReduceAndRestoreReplicationFactor(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.appendN("n1", "a", 1)
		c.awaitSettled("n1", 1, 1, "n1", "n2", "n3")

		log, enough, appended := c.Client("n2"), make(chan struct{}), make(chan uint64)
		go func() {
			defer close(appended)
			for n := uint64(1); ; n++ {
				select {
				case <-enough:
					appended <- n
					return
				default:
				}
				if _, err := log.Append(t.Context(), client.Append{Topic: "orders", Key: "a", Events: []client.Event{{Type: "happened"}}}); err != nil {
					t.Errorf("append: %v", err)
					return
				}
			}
		}()

		replicate := func(at string, factor uint32, replicas int) {
			t.Helper()
			if p, err := clusterOf(c.Node(at)).ReplicateShard(testcluster.Context(t), &gestav1.ReplicateShardRequest{Shard: 1, Factor: factor}); err != nil || p.GetShard().GetFactor() != factor || len(p.GetShard().GetNodeIds()) != replicas {
				t.Fatalf("%d replicas: %+v %v", factor, p, err)
			}
		}
		leader := c.PinLeader(1)
		replicate("n3", 1, 1)
		c.awaitSettled("n1", 1, 0, leader)
		replicate("n1", 1, 1)
		c.Await("the other replicas are closed", func() bool {
			return !slices.ContainsFunc([]string{"n1", "n2", "n3"}, func(name string) bool { return name != leader && c.Host(name).Local(1) != nil })
		})
		replicate("n2", 5, 3) // there are only three nodes
		c.awaitSettled("n1", 1, 1, "n1", "n2", "n3")
		replicate("n1", 3, 3)

		close(enough)
		if n, ok := <-appended; ok {
			c.checkHeads("a", n)
		}
		if _, err := clusterOf(c.Node("n1")).ReplicateShard(testcluster.Context(t), &gestav1.ReplicateShardRequest{Shard: 7, Factor: 3}); errs.CodeOf(err) != errs.NotFound {
			t.Errorf("no such shard: %v", err)
		}
		c.Crash(leader)
		c.appendN(c.Leader(1), "a", 1)
	})
}

// With five replicas, a shard and the meta group survive the loss of the shard's leader and one more node.
func TestFiveReplicasTolerateTwoFailures(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		names := []string{"n1", "n2", "n3", "n4", "n5"}
		c := newTestCluster(t, names...)
		for _, name := range names {
			c.Node(name).Config.Cluster.Replication = 5
		}
		c.Start()
		c.appendN("n1", "a", 3)
		c.awaitSettled("n1", 1, 2, names...)
		c.awaitSettled("n1", 0, 2, names...)

		leader := c.Leader(1)
		stay := slices.DeleteFunc(names, func(name string) bool { return name == leader })
		c.Crash(leader)
		c.Crash(stay[0])
		c.appendN(stay[1], "a", 2)
		c.checkHeads("a", 5)
		if _, err := c.Client(stay[2]).CreateTopic(testcluster.Context(t), "later"); err != nil {
			t.Error(err)
		}
		c.Await("the shard tolerates no further failures", func() bool { return c.group(stay[1], 1).Tolerates == 0 })
	})
}

// A shard's only replica is kept until its replacement is ready, even if its node restarts during the move.
func TestMoveSurvivesRestart(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.addShards("n1", 2, 1)
		from := ""
		c.Await("the shard is open", func() bool {
			for _, n := range c.Running() {
				if n.Host().Local(2) != nil {
					from = n.Name
				}
			}
			return from != ""
		})
		log := c.Client(from)
		if _, err := log.CreateTopic(testcluster.Context(t), "alone", client.OnShards(2)); err != nil {
			t.Fatal(err)
		}
		appendTo(t, log, "alone", "a", 1)

		var to string
		for _, n := range c.Running() {
			if n.Name != from {
				to = n.Name
			}
		}
		c.Crash(to) // delays the move
		m := c.Host(from).Meta()
		if err := m.Refresh(testcluster.Context(t)); err != nil { // waits for an election if the stopped node led the meta group
			t.Fatal(err)
		}
		s, _ := m.Shard(2)
		was := s.Replicas
		next, _ := c.memberOf(c.Node(from), to)
		s.Replicas, s.Leader = []uint64{next}, 0
		if err := m.PlaceShard(testcluster.Context(t), s, was); err != nil {
			t.Fatal(err)
		}
		c.Crash(from)
		c.Launch(from)
		appendTo(t, c.Client(from), "alone", "a", 2)

		c.Start(to)
		c.Await("the shard has moved", func() bool { return c.Host(from).Local(2) == nil && c.Host(to).Local(2) != nil })
		if r := appendTo(t, c.Client(from), "alone", "a", 3); r.Streams[0].LastRevision != 3 {
			t.Errorf("%+v, want revision 3", r)
		}
	})
}

// The reported fault tolerance follows node failures.
func TestFaultToleranceIsReported(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.appendN("n1", "a", 1)
		tolerates := func(at string) int {
			s, err := clusterOf(c.Node(at)).Status(testcluster.Context(t), &gestav1.ClusterStatusRequest{})
			if err != nil {
				t.Fatal(err)
			}
			return int(s.Tolerates)
		}
		c.Await("one", func() bool { return tolerates("n2") == 1 })
		c.Crash("n1")
		c.Await("none", func() bool { return tolerates("n2") == 0 })
		c.Crash("n3")
		c.Await("the quorum is lost", func() bool { return tolerates("n2") == -1 })
		began := time.Now()
		if err := c.Host("n2").MoveShard(testcluster.Context(t), 1, "n2", "n3"); errs.CodeOf(err) != errs.Invalid && errs.CodeOf(err) != errs.Conflict {
			t.Errorf("a move without a quorum: %v", err)
		}
		if time.Since(began) > testkit.Timeout/2 {
			t.Error("the move was not rejected promptly")
		}
	})
}

// A newly elected leader also transfers leadership when it stops under load.
func TestNewLeaderTransfersLeadershipOnStop(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.appendN("n1", "a", 3)
		names := []string{"n1", "n2", "n3"}
		old := c.Leader(1)
		names = slices.DeleteFunc(names, func(n string) bool { return n == old })
		next, from := names[0], names[1]
		c.Await("the next leader is a voter", func() bool { return slices.Contains(c.group(from, 1).Voters, next) })
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		log := dial(t, c.Node(from))
		for i := range 32 {
			go func() {
				q := &gestav1.AppendRequest{Streams: []*gestav1.StreamAppend{{Topic: "orders", Key: fmt.Sprint(i), Events: []*gestav1.Event{{Type: "Happened"}}}}}
				for ctx.Err() == nil {
					_, _ = log.Append(ctx, q)
					<-time.After(time.Duration(i*i) * time.Millisecond) // the first writers keep the shard busy
				}
			}()
		}
		end := uint64(0)
		leads := func() bool {
			s, err := gestav1.NewNodeClient(c.Node(next).Gateway().AdminConn(gateway.Caller{})).Status(testcluster.Context(t), &gestav1.StatusRequest{})
			if err != nil || len(s.Shards) == 0 || s.Shards[0].Role != "leader" {
				return false
			}
			end = s.Shards[0].LastOffset
			return true
		}
		if err := c.Host(from).TransferShard(testcluster.Context(t), 1, next); err != nil {
			t.Fatal(err)
		}
		c.Await("it leads", leads)
		began := end
		c.Await("the new leader accepts appends", func() bool { return leads() && end > began+200 })
		if err := c.Host(next).Drain(testcluster.Context(t)); err != nil || leads() {
			t.Fatalf("the node is still the leader: %v, %v", leads(), err)
		}
	})
}
