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
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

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
