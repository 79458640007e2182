package testkit

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"
)

// memoryNetwork is a loopback network that blocks only on channels, as synctest requires.
type memoryNetwork struct {
	mu        sync.Mutex
	listeners map[string]*memoryListener
	assigned  uint16        // number of ports that listen has picked
	dialed    int           // number of connection attempts
	latency   time.Duration // one-way delay of new connections
}

func (n *memoryNetwork) listen(addr string) (net.Listener, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	parsed, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, err
	}
	if parsed.Port() == 0 {
		n.assigned++
		parsed = netip.AddrPortFrom(parsed.Addr(), 10000+n.assigned)
		addr = parsed.String()
	}
	if old := n.listeners[addr]; old != nil && old.open.Err() == nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Addr: old.addr, Err: syscall.EADDRINUSE}
	}
	l := &memoryListener{addr: net.TCPAddrFromAddrPort(parsed), conns: make(chan net.Conn)}
	l.open, l.close = context.WithCancel(context.Background())
	n.listeners[addr] = l
	return l, nil
}

func (n *memoryNetwork) dial(ctx context.Context, addr string) (net.Conn, error) {
	n.mu.Lock()
	l := n.listeners[addr]
	latency := n.latency
	n.dialed++
	from := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1<<15 + n.dialed%(1<<15)}
	n.mu.Unlock()
	var err error = syscall.ECONNREFUSED
	if l != nil {
		client, server := newConnPair(from, l.addr, latency)
		select {
		case l.conns <- server:
			return client, nil
		case <-l.open.Done():
		case <-ctx.Done():
			err = ctx.Err()
		}
		_, _ = client.Close(), server.Close() // closing a pipe cannot fail
	}
	return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
}

type memoryListener struct {
	addr  net.Addr
	conns chan net.Conn
	open  context.Context
	close context.CancelFunc
}

func (l *memoryListener) Addr() net.Addr { return l.addr }

func (l *memoryListener) Close() error {
	l.close()
	return nil
}

func (l *memoryListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}
