package integration

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// awaitLevel waits until every running node has a feature level.
func (c *testCluster) awaitLevel(want uint32) {
	c.t.Helper()
	c.Await(fmt.Sprint("the feature level is ", want), func() bool {
		return !slices.ContainsFunc(c.Running(), func(n *testcluster.Node) bool { return n.Host().FeatureLevel() != want })
	})
}

// A node can be rolled back while another one still runs the previous release. The last upgrade raises the level.
func TestFeatureLevelFollowsMembers(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		previous := node.WithFeatureLevel(meta.MinFeatureLevel)
		c := newTestCluster(t, "n1", "n2", "n3")
		restart := func(name string, options ...node.Option) {
			t.Helper()
			c.Stop(name)
			c.Node(name).Options = options
			c.Start(name)
			c.appendN(name, "a", 1)
			c.Settle()
		}
		for _, n := range c.Nodes() {
			n.Options = []node.Option{previous}
		}
		c.Start()
		restart("n1")
		restart("n1", previous)
		restart("n2")
		restart("n3")
		if group := c.Host("n3").Meta(); group.FeatureLevel() != meta.MinFeatureLevel || group.IsUpgraded() {
			t.Fatalf("the level is %d before the last upgrade, want %d", group.FeatureLevel(), meta.MinFeatureLevel)
		}

		restart("n1")
		c.awaitLevel(meta.MaxFeatureLevel)
		if !c.Host("n3").Meta().IsUpgraded() {
			t.Error("the cluster does not count as upgraded")
		}
		c.checkHeads("a", 5)

		c.Stop("n3")
		c.Options = []node.Option{previous}
		err := c.Node("n3").TryStart(testcluster.Context(t))
		if errs.CodeOf(err) != errs.Unsupported || !strings.Contains(err.Error(), "newer") {
			t.Errorf("got %v for a rollback, want a refusal", err)
		}
		err = c.joining("n4", "n1").TryStart(testcluster.Context(t))
		if errs.CodeOf(err) != errs.Unsupported || !strings.Contains(err.Error(), "n4") {
			t.Errorf("got %v for a join with the previous release, want a refusal", err)
		}
	})
}

// gatedCluster has three initial members, of which n3 was lost before it registered. n1 and n2 wait at the gate.
type gatedCluster struct {
	*testCluster
	stop      context.CancelFunc
	started   []<-chan error
	n1        atomic.Pointer[node.Node]
	hasWorker atomic.Bool
}

func newGatedCluster(t *testing.T) *gatedCluster {
	t.Helper()
	c := &gatedCluster{testCluster: newTestCluster(t, "n1", "n2", "n3")}
	c.Node("n1").Options = []node.Option{
		node.WithOnListen(c.n1.Store),
		node.WithWorkers(func(*gateway.Gateway, *node.Components) func(context.Context, router.LeaderHandle) {
			c.hasWorker.Store(true)
			return func(ctx context.Context, _ router.LeaderHandle) { <-ctx.Done() }
		}),
	}
	var founders []cluster.Founder
	for i, n := range c.Nodes() {
		founders = append(founders, cluster.Founder{Replica: uint64(i + 1), Node: n.Name, Peer: n.Config.Cluster.PeerListen})
	}
	ctx, stop := context.WithCancel(t.Context())
	c.stop = stop
	for _, f := range founders[:2] {
		n := c.Node(f.Node)
		identity := datadir.Identity{
			Format: datadir.FormatVersion, NodeID: f.Node, Incarnation: f.Replica, ClusterID: "c1", Founders: founders,
		}
		noError(t, datadir.WriteIdentity(vfs.OS(), n.Config.Data, identity))
		c.started = append(c.started, startInBackground(ctx, n))
	}
	c.awaitNotReady("level 11; initial member n3 has not registered; start it, or remove it (gesta cluster remove n3)\"")
	return c
}

// request sends an HTTP request without a body to n1. The status is 0 if it does not listen yet.
func (c *gatedCluster) request(method, path string) (status int, body string) {
	c.t.Helper()
	q, err := http.NewRequestWithContext(testcluster.Context(c.t), method, "http://"+c.Node("n1").Config.HTTP+path, nil)
	if err != nil {
		c.t.Fatal(err)
	}
	response, err := testcluster.HTTPClient(c.t).Do(q)
	if err != nil {
		return 0, err.Error()
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body) // the caller checks the text
	return response.StatusCode, string(text)
}

func (c *gatedCluster) awaitNotReady(reason string) {
	c.t.Helper()
	var body string
	isReported := testkit.Poll(func() bool {
		var status int
		status, body = c.request(http.MethodGet, "/ready")
		return status == http.StatusServiceUnavailable && strings.Contains(body, reason)
	})
	if !isReported {
		c.t.Fatalf("got %s from /ready, want the reason %q", body, reason)
	}
}

// client returns a client of n1 that does not wait for it to start.
func (c *gatedCluster) client() *client.Client {
	return testcluster.NewClient(c.t, client.Options{Addrs: []string{c.Node("n1").Config.GRPC}, NoWait: true})
}

// removeBlocker removes n3 as an operator would, and waits until the other nodes have started.
func (c *gatedCluster) removeBlocker() {
	c.t.Helper()
	db := c.client()
	var err error
	isRemoved := testkit.Poll(func() bool { // the first shard may have no leader yet
		err = db.RemoveNode(testcluster.Context(c.t), "n3")
		return err == nil
	})
	if !isRemoved {
		c.t.Fatal(err)
	}
	for _, started := range c.started {
		if err := <-started; err != nil {
			c.t.Fatal(err)
		}
	}
	c.awaitLevel(meta.MaxFeatureLevel)
}

// An initial member is lost before it has registered. The others serve only the calls with which it is replaced.
func TestLostInitialMemberIsReplaced(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newGatedCluster(t)
		ctx, db := testcluster.Context(t), c.client()
		s, err := db.Cluster(ctx)
		if err != nil || s.Feature != 0 || len(s.Nodes) != 2 || len(s.Expected) != 1 || s.Expected[0].NodeID != "n3" {
			t.Fatalf("got the status %+v, %v; want two members that expect n3", s, err)
		}
		for _, n := range s.Nodes {
			if n.State == gateway.NodeReady {
				t.Errorf("%s is ready behind the gate", n.NodeID)
			}
		}
		if err := db.RemoveNode(ctx, "n4"); client.CodeOf(err) != client.CodeNotFound {
			t.Errorf("got %v for the removal of an unknown node, want not_found", err)
		}
		_, err = db.Append(ctx, client.Append{Topic: "orders", Key: "a", Events: []client.Event{{Type: "Placed"}}})
		if client.CodeOf(err) != client.CodeUnavailable || !strings.Contains(err.Error(), "gesta cluster remove n3") {
			t.Errorf("got %v for an append, want unavailable with the remedy", err)
		}
		for _, q := range []struct {
			method, path string
			want         int
		}{
			{http.MethodGet, "/v1/cluster", http.StatusOK},
			{http.MethodGet, "/v1/shards", http.StatusOK},
			{http.MethodPost, "/v1/shards", http.StatusServiceUnavailable},
			{http.MethodGet, "/v1/topics", http.StatusServiceUnavailable},
		} {
			if status, body := c.request(q.method, q.path); status != q.want {
				t.Errorf("%s %s: got %d %s, want %d", q.method, q.path, status, body, q.want)
			}
		}
		if c.hasWorker.Load() {
			t.Error("a worker has started behind the gate")
		}

		c.removeBlocker()
		c.Launch("n3") // with an empty data directory
		c.AwaitVoters(1, "n1", "n2", "n3")
		c.appendN("n3", "a", 1)
		c.checkHeads("a", 1)
		if status, body := c.request(http.MethodGet, "/v1/topics"); status != http.StatusOK {
			t.Errorf("got %d %s after the gate, want the topics", status, body)
		}
	})
}

// The removal is recorded in the audit log, so it must not depend on a worker that the gate keeps from starting.
func TestMemberOfOldReleaseBlocksGate(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newGatedCluster(t)
		ctx, group := testcluster.Context(t), c.n1.Load().Internals().Host.Meta()
		old := meta.Member{Node: "n3", Replica: 3, Peer: c.Node("n3").Config.Cluster.PeerListen, Version: "0.6.0", Feature: 10}
		noError(t, group.PutMember(ctx, old))
		testkit.Eventually(t, "the first shard exists", func() bool { return len(group.Shards()) > 0 })
		all, err := resource.Read(resource.File{Text: []byte("{kind: audit, name: main, topic: audit}")})
		noError(t, err)
		audit := resource.Item{Kind: all[0].Kind, Name: all[0].Name, Spec: all[0].Spec}
		_, _, err = group.ApplyResources(ctx, resource.ChangeSet{Items: []resource.Item{audit}, Salt: "x"})
		noError(t, err)

		c.awaitNotReady("node n3 last ran version 0.6.0, which supports only level 10; " +
			"start it with this release, or remove it (gesta cluster remove n3)")
		c.removeBlocker()
		c.appendN("n2", "a", 1)
	})
}

func TestGatedNodeStops(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newGatedCluster(t)
		c.stop()
		for _, started := range c.started {
			if err := <-started; !errors.Is(err, context.Canceled) {
				t.Errorf("got %v, want a canceled start", err)
			}
		}
	})
}
