package integration

import (
	"context"
	"io"
	"os"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testkit"

	"google.golang.org/grpc"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/test/testcluster"
)

// start starts a node with the given settings.
func start(t *testing.T, c node.Config, opts ...node.Option) *testcluster.Node {
	t.Helper()
	n := testcluster.NewNode(t, c, opts...)
	n.Start()
	return n
}

// startInBackground starts a node that is expected to wait, and returns a channel for the result.
func startInBackground(ctx context.Context, n *testcluster.Node) <-chan error {
	result := make(chan error, 1)
	go func() { result <- n.TryStart(ctx) }()
	return result
}

// awaitLog waits until a node, which may still be starting, has logged a text.
func awaitLog(t *testing.T, n *testcluster.Node, text string) {
	t.Helper()
	testkit.Eventually(t, "the log has "+text, func() bool { return strings.Contains(n.Log(), text) })
}

// forceRecovery marks a data directory for a forced recovery. It probes the other nodes on the test's network.
func forceRecovery(t *testing.T, dir string, r datadir.Recovery) error {
	r.Dial = testkit.Dialer(t)
	_, err := datadir.Recover(vfs.OS(), dir, r)
	return err
}

func connect(t *testing.T, n *testcluster.Node) *grpc.ClientConn {
	t.Helper()
	return testcluster.DialGRPC(t, n.Addr())
}

func dial(t *testing.T, n *testcluster.Node) gestav1.LogClient {
	t.Helper()
	return gestav1.NewLogClient(connect(t, n))
}

func put(t *testing.T, log gestav1.LogClient, topic, key string) *gestav1.AppendResponse {
	t.Helper()
	r, err := log.Append(testcluster.Context(t), &gestav1.AppendRequest{Streams: []*gestav1.StreamAppend{{Topic: topic, Key: key, Events: []*gestav1.Event{{Type: "Happened"}}}}})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func get(t *testing.T, n *testcluster.Node, path string) (status int, body string) {
	t.Helper()
	resp, err := testcluster.HTTPClient(t).Get("http://" + n.Config.HTTP + path)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(b)
}

// serverCaller is a caller that access control never denies.
var serverCaller = gateway.Caller{Identity: authz.Server()}

// TestMain fails the run if any test's node has logged a secret.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // the live heap is small, so the default collects very often
	os.Exit(testkit.RunAndCheckLogs(m))
}
