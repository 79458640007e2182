package testcluster

import (
	"context"
	"io"
	"net"
	"sync"
	"syscall"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// sockets is the node.Network of one run of a node. It tracks the node's sockets, so that a crash can close them.
type sockets struct {
	t    testing.TB
	dial func(context.Context, string) (net.Conn, error)
	wrap func(net.Conn) net.Conn

	mu     sync.Mutex
	opened []io.Closer
	closed bool
}

func newSockets(t testing.TB, wrap func(net.Conn) net.Conn) *sockets {
	if wrap == nil {
		wrap = func(conn net.Conn) net.Conn { return conn }
	}
	return &sockets{t: t, dial: testkit.Dialer(t), wrap: wrap}
}

func (s *sockets) Listen(addr string) (net.Listener, error) {
	l, err := testkit.TryListen(s.t, addr)
	if err != nil {
		return nil, err
	}
	return listener{l, s}, s.track(l)
}

func (s *sockets) Dial(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := s.dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return s.wrap(conn), s.track(conn)
}

// track records a socket. After closeAll, it closes the socket and returns an error instead.
func (s *sockets) track(socket io.Closer) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		_ = socket.Close()
		return syscall.ENETDOWN
	}
	s.opened = append(s.opened, socket)
	return nil
}

// closeAll disconnects the node permanently.
func (s *sockets) closeAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	for _, socket := range s.opened {
		_ = socket.Close() // the node may have closed it
	}
	s.opened = nil
}

type listener struct {
	net.Listener
	sockets *sockets
}

func (l listener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return l.sockets.wrap(conn), l.sockets.track(conn)
}
