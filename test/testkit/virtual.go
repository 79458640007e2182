package testkit

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"
)

// networks maps each test that runs in VirtualTime to its *memoryNetwork.
var networks sync.Map

// VirtualTime runs a test in a synctest bubble, where Listen and Dial use an in-memory network. The clock advances only
// while every goroutine is blocked, so short timeouts between a client and a server are exact on a busy machine too.
func VirtualTime(t *testing.T, test func(*testing.T)) {
	t.Helper()
	Bubble(t, func(t *testing.T) {
		networks.Store(t, &memoryNetwork{listeners: map[string]*memoryListener{}})
		t.Cleanup(func() {
			<-time.After(time.Hour) // the clock stops with the test, so let pending timers fire first
			networks.Delete(t)
		})
		test(t)
	})
}

// IsVirtual reports whether t runs in VirtualTime.
func IsVirtual(t testing.TB) bool {
	_, ok := networks.Load(t)
	return ok
}

// Listen listens at addr. If addr is empty, it picks a loopback address that stays reserved until the test ends.
func Listen(t testing.TB, addr string) net.Listener {
	t.Helper()
	listen := func(addr string) (net.Listener, error) { return net.Listen("tcp", addr) }
	if network, ok := networks.Load(t); ok {
		listen = network.(*memoryNetwork).listen
	} else if addr == "" {
		addr = FreeAddr(t)
	}
	l, err := listen(addr)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// Addr returns an unused address for Listen. It opens no real socket, which a concurrently forked process could inherit.
func Addr(t testing.TB) string {
	t.Helper()
	if !IsVirtual(t) {
		return FreeAddr(t)
	}
	l := Listen(t, "")
	defer l.Close()
	return l.Addr().String()
}

// Dialer returns a function that connects to the addresses of Listen.
func Dialer(t testing.TB) func(ctx context.Context, addr string) (net.Conn, error) {
	if network, ok := networks.Load(t); ok {
		return network.(*memoryNetwork).dial
	}
	return func(ctx context.Context, addr string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
}
