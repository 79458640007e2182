package testcluster

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"syscall"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testkit"
)

// Client returns a client of the named nodes.
func (c *Cluster) Client(names ...string) *client.Client {
	c.t.Helper()
	var addrs []string
	for _, n := range c.Nodes(names...) {
		addrs = append(addrs, n.Config.GRPC)
	}
	return NewClient(c.t, client.Options{Addrs: addrs})
}

// Client returns a client of the running node.
func (n *Node) Client() *client.Client {
	n.t.Helper()
	return NewClient(n.t, client.Options{Addrs: []string{n.Addr()}})
}

// PinnedClient returns a client that can reach only this node. Other clients discover the cluster and follow its leaders.
func (n *Node) PinnedClient() *client.Client {
	n.t.Helper()
	own := n.Addr()
	dial := testkit.Dialer(n.t)
	dialOwn := func(ctx context.Context, addr string) (net.Conn, error) {
		if addr != own {
			return nil, syscall.ECONNREFUSED
		}
		return dial(ctx, addr)
	}
	return NewClient(n.t, client.Options{Addrs: []string{own}, Dial: dialOwn})
}

// NewClient returns a client on the test's network. Its timeout defaults to testkit.Timeout.
func NewClient(t testing.TB, options client.Options) *client.Client {
	t.Helper()
	if options.Dial == nil {
		options.Dial = testkit.Dialer(t)
	}
	options.Timeout = cmp.Or(options.Timeout, testkit.Timeout)
	db, err := client.New(options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	return db
}

// DialGRPC returns a connection on the test's network. It is in plaintext unless an option has credentials.
func DialGRPC(t testing.TB, addr string, options ...grpc.DialOption) *grpc.ClientConn {
	t.Helper()
	defaults := []grpc.DialOption{
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(testkit.Dialer(t)),
	}
	conn, err := grpc.NewClient(addr, append(defaults, options...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// HTTPClient returns a client on the test's network. It keeps no idle connections.
func HTTPClient(t testing.TB) *http.Client {
	dial := testkit.Dialer(t)
	return &http.Client{Transport: &http.Transport{
		DialContext:       func(ctx context.Context, _, addr string) (net.Conn, error) { return dial(ctx, addr) },
		DisableKeepAlives: true,
	}}
}
