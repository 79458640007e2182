package testcluster

import (
	"context"
	"net"
	"testing"

	"google.golang.org/grpc"

	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testkit"
)

// AddServer adds a listener for another protocol, and returns its address. Each start of the node calls newServer.
func (n *Node) AddServer(name string, newServer func(*node.Components) node.Server) (addr string) {
	n.t.Helper()
	addr = testkit.Addr(n.t)
	n.Options = append(n.Options, node.WithServer(node.ExtraServer{Name: name, Addr: addr, New: newServer}))
	return addr
}

// ServeGRPC runs an application's gRPC server on the test's network, until it is stopped or the test ends.
func ServeGRPC(t testing.TB, addr string, register func(*grpc.Server)) (stop func()) {
	t.Helper()
	l := testkit.Listen(t, addr)
	server := grpc.NewServer()
	register(server)
	served := make(chan struct{})
	go func() {
		defer close(served)
		_ = server.Serve(l) // fails only if the server has been stopped
	}()
	stop = func() {
		server.Stop()
		<-served
	}
	t.Cleanup(stop)
	return stop
}

// Dialer is like net.Dialer, on the network of a test.
type Dialer struct{ Test testing.TB }

// DialContext connects to a TCP address.
func (d Dialer) DialContext(ctx context.Context, _, addr string) (net.Conn, error) {
	return testkit.Dialer(d.Test)(ctx, addr)
}
