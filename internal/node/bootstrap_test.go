package node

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
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/meta"
	"github.com/gesta-db/gesta/internal/testkit"
	"github.com/gesta-db/gesta/internal/vfs"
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
		i := newIdentity(f.Node)
		i.Incarnation, i.ClusterID, i.Founders = f.Replica, "c1", founders
		if err := writeIdentity(vfs.OS(), c.conf[f.Node].Data, i); err != nil {
			t.Fatal(err)
		}
	}
	c.start("n1", "n2")
	c.until("n3 is expected and blocks the feature level", func() bool {
		s, err := clusterOf(c.nodes["n1"]).Status(testContext(t), &gestav1.ClusterStatusRequest{})
		return err == nil && len(s.Nodes) == 2 && s.Feature == 0 && len(s.Expected) == 1 && s.Expected[0].NodeId == "n3" && s.Expected[0].PeerAddress == founders[2].Peer
	})
	if err := c.host("n1").Remove(testContext(t), "n4", false); errs.CodeOf(err) != errs.NotFound {
		t.Errorf("removing an unknown node: %v", err)
	}
	if err := c.host("n2").Remove(testContext(t), "n3", false); err != nil {
		t.Fatal(err)
	}
	c.start("n3") // with an empty data directory
	c.voters(1, "n1", "n2", "n3")
	c.until("the cluster reaches the latest feature level", func() bool { return c.host("n1").Level() == meta.FeatureAutomatic })
	c.puts("n3", "a", 1)
	c.heads("a", 1)
}

// A node that has been notified of its removal repeatedly can still be closed when a listener fails.
func TestARemovedNodeStops(t *testing.T) {
	n, err := Start(testContext(t), testConfig(t, t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	for range cap(n.failed) {
		n.fail(errs.New(errs.Unavailable, "the node was removed"))
	}
	if err := n.listeners.byName("http").Close(); err != nil {
		t.Fatal(err)
	}
	closed := make(chan error, 1)
	go func() { closed <- n.Close(canceledContext()) }()
	select {
	case err := <-closed:
		if err != nil {
			t.Error(err)
		}
	case <-testContext(t).Done():
		t.Fatal("the node did not stop")
	}
}

// A node that waits for other initial members names them on every listener, and can be stopped normally.
func TestBootstrapReportsMissingMembers(t *testing.T) {
	c := newTestCluster(t, "n1", "n2")
	conf := c.conf["n1"]
	conf.GRPC, conf.HTTP = testkit.FreeAddr(t), testkit.FreeAddr(t)
	ctx, stop := context.WithCancel(testContext(t))
	stopped := make(chan error, 1)
	go func() {
		_, err := Start(ctx, conf, c.logger("n1"))
		stopped <- err
	}()
	conn, err := grpc.NewClient(conf.GRPC, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	want := "n2 (" + c.conf["n2"].Cluster.PeerListen + ")"
	c.until("gRPC names n2", func() bool {
		_, err := gestav1.NewClusterClient(conn).Status(ctx, &gestav1.ClusterStatusRequest{}, grpc.WaitForReady(true))
		return strings.Contains(status.Convert(err).Message(), want)
	})
	// alerts depend on this metric
	for path, wantText := range map[string]string{"/ready": want, "/v1/cluster": want, "/metrics": "\ngesta_ready 0\n"} {
		answer, err := http.Get("http://" + conf.HTTP + path)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(answer.Body)
		_ = answer.Body.Close()
		if serves := answer.StatusCode == http.StatusOK; serves != (path == "/metrics") || !strings.Contains(string(body), wantText) {
			t.Errorf("%s: %d %s", path, answer.StatusCode, body)
		}
	}
	stop()
	if err := <-stopped; !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

// An initial member must be listed with its real address. Otherwise it would bootstrap the cluster alone.
func TestInitialMemberAddressMustMatch(t *testing.T) {
	for _, c := range []struct {
		listed, is string
		ok         bool
	}{
		{"10.0.0.1:7090", "10.0.0.1:7090", true},
		{"10.0.0.1:7099", "10.0.0.1:7090", false},
		{"10.0.0.2:7090", "10.0.0.1:7090", false},
		{"n1:7090", "10.0.0.1:7090", true},
		{"n1:7099", "10.0.0.1:7090", false},
		{"n1:7090", "n1.gesta.svc:7090", true},
		{"[::0:1]:7090", "[::1]:7090", true},
	} {
		err := checkListed(meta.Member{Node: "n1", Peer: c.is}, []cluster.Seed{{Node: "n2", Addr: "10.0.0.9:1"}, {Node: "n1", Addr: c.listed}})
		if (err == nil) != c.ok {
			t.Errorf("listed at %s, advertised at %s: %v", c.listed, c.is, err)
		}
	}
	c := newTestCluster(t, "n1", "n2")
	conf := c.conf["n1"]
	conf.Cluster.PeerListen = testkit.FreeAddr(t)
	if _, err := Start(testContext(t), conf); errs.CodeOf(err) != errs.Invalid || errs.As(err).Details["field"] != "initial_members" {
		t.Fatal(err)
	}
	c.start("n1", "n2") // at their listed addresses
	conf.Cluster.PeerListen = testkit.FreeAddr(t)
	c.drop("n1")
	c.conf["n1"] = conf
	c.start("n1") // after bootstrap, a member can change its address
}
