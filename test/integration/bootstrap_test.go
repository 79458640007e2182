package integration

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// An initial member is lost with its data directory before it has registered. The others report it as expected, and it
// can be replaced like any other node.
func TestLostInitialMemberIsReplaced(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		var founders []cluster.Founder
		for i, name := range []string{"n1", "n2", "n3"} {
			founders = append(founders, cluster.Founder{Replica: uint64(i + 1), Node: name, Peer: c.Node(name).Config.Cluster.PeerListen})
		}
		for _, f := range founders[:2] {
			i := datadir.Identity{Format: datadir.FormatVersion, NodeID: f.Node, Incarnation: f.Replica, ClusterID: "c1", Founders: founders}
			if err := datadir.WriteIdentity(vfs.OS(), c.Node(f.Node).Config.Data, i); err != nil {
				t.Fatal(err)
			}
		}
		c.Launch("n1", "n2")
		c.Await("n3 is expected and blocks the feature level", func() bool {
			s, err := clusterOf(c.Node("n1")).Status(testcluster.Context(t), &gestav1.ClusterStatusRequest{})
			return err == nil && len(s.Nodes) == 2 && s.Feature == 0 && len(s.Expected) == 1 && s.Expected[0].NodeId == "n3" && s.Expected[0].PeerAddress == founders[2].Peer
		})
		if err := c.Host("n1").Remove(testcluster.Context(t), "n4", false); errs.CodeOf(err) != errs.NotFound {
			t.Errorf("removing an unknown node: %v", err)
		}
		c.remove("n2", "n3", false)
		c.Launch("n3") // with an empty data directory
		c.AwaitVoters(1, "n1", "n2", "n3")
		c.Await("the cluster reaches the latest feature level", func() bool { return c.Host("n1").FeatureLevel() == meta.FeatureAutomatic })
		c.appendN("n3", "a", 1)
		c.checkHeads("a", 1)
	})
}

// A node that waits for other initial members names them on every listener, and can be stopped normally.
func TestBootstrapReportsMissingMembers(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2")
		conf := c.Node("n1").Config
		ctx, stop := context.WithCancel(testcluster.Context(t))
		stopped := startInBackground(ctx, c.Node("n1"))
		conn := testcluster.DialGRPC(t, conf.GRPC)
		want := "n2 (" + c.Node("n2").Config.Cluster.PeerListen + ")"
		testkit.Eventually(t, "gRPC names n2", func() bool {
			_, err := gestav1.NewClusterClient(conn).Status(ctx, &gestav1.ClusterStatusRequest{}, grpc.WaitForReady(true))
			return strings.Contains(status.Convert(err).Message(), want)
		})
		// alerts depend on this metric
		for path, wantText := range map[string]string{"/ready": want, "/v1/cluster": want, "/metrics": "\ngesta_ready 0\n"} {
			resp, err := testcluster.HTTPClient(t).Get("http://" + conf.HTTP + path)
			if err != nil {
				t.Fatal(err)
			}
			body, _ := io.ReadAll(resp.Body)
			_ = resp.Body.Close()
			if serves := resp.StatusCode == http.StatusOK; serves != (path == "/metrics") || !strings.Contains(string(body), wantText) {
				t.Errorf("%s: %d %s", path, resp.StatusCode, body)
			}
		}
		stop()
		if err := <-stopped; !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
	})
}

// An initial member must listen at its listed address until the cluster has been bootstrapped.
func TestInitialMemberAddressMustMatch(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2")
		conf := c.Node("n1").Config
		conf.Cluster.PeerListen = testkit.Addr(t)
		if err := testcluster.NewNode(t, conf).TryStart(testcluster.Context(t)); errs.CodeOf(err) != errs.Invalid || errs.As(err).Details["field"] != "initial_members" {
			t.Fatal(err)
		}
		c.Launch() // at their listed addresses
		conf.Cluster.PeerListen = testkit.Addr(t)
		c.Crash("n1")
		c.Node("n1").Config = conf
		c.Launch("n1") // after bootstrap, a member can change its address
	})
}
