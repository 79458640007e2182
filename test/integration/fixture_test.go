package integration

import (
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/auth/authz"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testkit"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// testTimeout limits how long a test waits for an expected event. It is generous, to allow for a busy machine; a
// passing test never waits this long.
const testTimeout = 2 * time.Minute

// drainTimeout is how long a closing node waits for in-flight requests.
const drainTimeout = 20 * time.Second

func testConfig(t *testing.T, dir string) node.Config {
	t.Helper()
	c := node.DefaultConfig()
	c.Data, c.GRPC, c.HTTP, c.DrainTimeout = dir, "127.0.0.1:0", "127.0.0.1:0", drainTimeout
	// Small segments are zero-filled quickly.
	c.Limits.SegmentBytes, c.Limits.CommitEvents = 4<<20, 64
	c.Limits.CommitBytes, c.Limits.EventBytes, c.Limits.StateBytes, c.Limits.EntryBytes = 128<<10, 64<<10, 64<<10, 128<<10
	return c
}

func testContext(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	t.Cleanup(cancel)
	return ctx
}

func start(t *testing.T, c node.Config, opts ...node.Option) *node.Node {
	t.Helper()
	n, err := node.Start(testContext(t), c, slices.Concat(networkOf(t), []node.Option{scannedLog()}, opts)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { closeNode(t, n) })
	return n
}

// networkOf returns the options that attach a node to the in-memory network of a test in testkit.VirtualTime.
func networkOf(t *testing.T) []node.Option {
	if !testkit.IsVirtual(t) {
		return nil
	}
	return []node.Option{node.WithNetwork(virtualNetwork{t})}
}

// virtualNetwork is the node.Network of a test in testkit.VirtualTime.
type virtualNetwork struct{ t *testing.T }

func (v virtualNetwork) Listen(addr string) (net.Listener, error) {
	if strings.HasSuffix(addr, ":0") {
		addr = ""
	}
	return testkit.Listen(v.t, addr), nil
}

func (v virtualNetwork) Dial(ctx context.Context, addr string) (net.Conn, error) {
	return testkit.Dialer(v.t)(ctx, addr)
}

func closeNode(t *testing.T, n *node.Node) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	if err := n.Close(ctx); err != nil {
		t.Errorf("close: %v", err)
	}
}

func dial(t *testing.T, n *node.Node) gestav1.LogClient {
	t.Helper()
	conn, err := grpc.NewClient(n.Addr(), grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithContextDialer(testkit.Dialer(t)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return gestav1.NewLogClient(conn)
}

func put(t *testing.T, log gestav1.LogClient, topic, key string) *gestav1.AppendResponse {
	t.Helper()
	r, err := log.Append(testContext(t), &gestav1.AppendRequest{Streams: []*gestav1.StreamAppend{{Topic: topic, Key: key, Events: []*gestav1.Event{{Type: "Happened"}}}}})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// throttle slows a load generator down once it has made many requests. Otherwise, a slow restart would leave a backlog
// that cannot be processed within testTimeout.
func throttle(requests int) {
	if requests >= 1000 {
		<-time.After(50 * time.Millisecond)
	}
}

func get(t *testing.T, n *node.Node, path string) (status int, body string) {
	t.Helper()
	resp, err := http.Get("http://" + n.HTTPAddr() + path)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	defer http.DefaultClient.CloseIdleConnections()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(b)
}

// serverCaller is a caller that access control never denies.
var serverCaller = gateway.Caller{Identity: authz.Server()}

// scannedLog returns the default logger for test nodes. It scans debug-level logs for secrets and discards them.
func scannedLog() node.Option { return node.WithLogger(testkit.ScannedLogger(io.Discard)) }

// TestMain fails the run if any test's node has logged a secret.
func TestMain(m *testing.M) { os.Exit(testkit.RunAndCheckLogs(m)) }
