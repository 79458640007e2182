package transport

import (
	"context"
	"fmt"
	"net"
	"sync"
	"testing"

	"google.golang.org/grpc/test/bufconn"

	"github.com/gesta-db/gesta/internal/testkit"
)

// network connects the nodes of a test.
type network interface {
	// listen listens at addr, or at a new address if addr is empty, and returns the address.
	listen(t testing.TB, addr string) (net.Listener, string)
	dial(ctx context.Context, addr string) (net.Conn, error)
}

// loopback is TCP. Its ports stay reserved, so that no other test takes over the address of a stopped node.
type loopback struct{}

func (loopback) listen(t testing.TB, addr string) (net.Listener, string) {
	t.Helper()
	if addr == "" {
		addr = testkit.FreeAddr(t)
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	return l, l.Addr().String()
}

func (loopback) dial(ctx context.Context, addr string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

// memoryNetwork is a network for synctest bubbles. Time is virtual there, so its nodes use the production timeouts.
type memoryNetwork struct {
	listeners sync.Map // *bufconn.Listener by address
}

func (m *memoryNetwork) listen(_ testing.TB, addr string) (net.Listener, string) {
	l := bufconn.Listen(bulkBuffer)
	if addr == "" {
		addr = fmt.Sprintf("%p:1", l)
	}
	m.listeners.Store(addr, l)
	return l, addr
}

func (m *memoryNetwork) dial(ctx context.Context, addr string) (net.Conn, error) {
	l, ok := m.listeners.Load(addr)
	if !ok {
		return nil, fmt.Errorf("no listener at %s", addr)
	}
	return l.(*bufconn.Listener).DialContext(ctx)
}
