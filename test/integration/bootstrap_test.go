package integration

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testkit"
)

// An initial member is lost with its data directory before it has registered. The others report it as expected, and it
// can be replaced like any other node.
func TestLostInitialMemberIsReplaced(t *testing.T) {
	c := newTestCluster(t, "n1", "n2", "n3")
	var founders []cluster.Founder
	for i, name := range []string{"n1", "n2", "n3"} {
		founders = append(founders, cluster.Founder{Replica: uint64(i + 1), Node: name, Peer: c.conf[name].Cluster.PeerListen})
	}
	for _, f := range founders[:2] {
		i := datadir.Identity{Format: datadir.FormatVersion, NodeID: f.Node, Incarnation: f.Replica, ClusterID: "c1", Founders: founders}
		if err := datadir.WriteIdentity(vfs.OS(), c.conf[f.Node].Data, i); err != nil {
			t.Fatal(err)
		}
	}
	c.start("n1", "n2")
	c.waitUntil("n3 is expected and blocks the feature level", func() bool {
		s, err := clusterOf(c.nodes["n1"]).Status(testContext(t), &gestav1.ClusterStatusRequest{})
		return err == nil && len(s.Nodes) == 2 && s.Feature == 0 && len(s.Expected) == 1 && s.Expected[0].NodeId == "n3" && s.Expected[0].PeerAddress == founders[2].Peer
	})
	if err := c.host("n1").Remove(testContext(t), "n4", false); errs.CodeOf(err) != errs.NotFound {
		t.Errorf("removing an unknown node: %v", err)
	}
	c.remove("n2", "n3", false)
	c.start("n3") // with an empty data directory
	c.voters(1, "n1", "n2", "n3")
	c.waitUntil("the cluster reaches the latest feature level", func() bool { return c.host("n1").FeatureLevel() == meta.FeatureAutomatic })
	c.appendN("n3", "a", 1)
	c.checkHeads("a", 1)
}

// A node that waits for other initial members names them on every listener, and can be stopped normally.
func TestBootstrapReportsMissingMembers(t *testing.T) {
	c := newTestCluster(t, "n1", "n2")
	conf := c.conf["n1"]
	conf.GRPC, conf.HTTP = testkit.FreeAddr(t), testkit.FreeAddr(t)
	ctx, stop := context.WithCancel(testContext(t))
	stopped := make(chan error, 1)
	go func() {
		_, err := node.Start(ctx, conf, c.logger("n1"))
		stopped <- err
	}()
	conn, err := grpc.NewClient(conf.GRPC, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	want := "n2 (" + c.conf["n2"].Cluster.PeerListen + ")"
	c.waitUntil("gRPC names n2", func() bool {
		_, err := gestav1.NewClusterClient(conn).Status(ctx, &gestav1.ClusterStatusRequest{}, grpc.WaitForReady(true))
		return strings.Contains(status.Convert(err).Message(), want)
	})
	// alerts depend on this metric
	for path, wantText := range map[string]string{"/ready": want, "/v1/cluster": want, "/metrics": "\ngesta_ready 0\n"} {
		resp, err := http.Get("http://" + conf.HTTP + path)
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
}

// An initial member must listen at its listed address until the cluster has been bootstrapped.
func TestInitialMemberAddressMustMatch(t *testing.T) {
	c := newTestCluster(t, "n1", "n2")
	conf := c.conf["n1"]
	conf.Cluster.PeerListen = testkit.FreeAddr(t)
	if _, err := node.Start(testContext(t), conf); errs.CodeOf(err) != errs.Invalid || errs.As(err).Details["field"] != "initial_members" {
		t.Fatal(err)
	}
	c.launch("n1", "n2") // at their listed addresses
	conf.Cluster.PeerListen = testkit.FreeAddr(t)
	c.kill("n1")
	c.conf["n1"] = conf
	c.start("n1") // after bootstrap, a member can change its address
}
