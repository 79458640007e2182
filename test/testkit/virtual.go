package testkit

import (
	"context"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// networks maps each test that runs in VirtualTime to its *memoryNetwork.
var networks sync.Map

// VirtualTime runs a test in a synctest bubble, where Listen and Dial use an in-memory network. The clock advances only
// while every goroutine is blocked, so short timeouts between a client and a server are exact on a busy machine too.
func VirtualTime(t *testing.T, test func(*testing.T)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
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

// SetLatency sets the one-way delay of the later connections of a test in VirtualTime. The default is none.
func SetLatency(t testing.TB, latency time.Duration) {
	value, _ := networks.Load(t)
	network := value.(*memoryNetwork)
	network.mu.Lock()
	defer network.mu.Unlock()
	network.latency = latency
}

// Listen listens at addr. If addr is empty, it picks a loopback address that stays reserved until the test ends.
func Listen(t testing.TB, addr string) net.Listener {
	t.Helper()
	if addr == "" {
		addr = Addr(t)
	}
	l, err := TryListen(t, addr)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// TryListen is like net.Listen, on the network of a test.
func TryListen(t testing.TB, addr string) (net.Listener, error) {
	if network, ok := networks.Load(t); ok {
		return network.(*memoryNetwork).listen(addr)
	}
	return net.Listen("tcp", addr)
}

// Addr returns an unused address for Listen. It opens no real socket, which a concurrently forked process could inherit.
func Addr(t testing.TB) string {
	t.Helper()
	if !IsVirtual(t) {
		return FreeAddr(t)
	}
	l := Listen(t, "127.0.0.1:0")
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
