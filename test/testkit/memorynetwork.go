package testkit

import (
	"bytes"
	"context"
	"net"
	"net/netip"
	"sync"
	"syscall"
)

// A connection buffers up to bufferedChunks writes of chunkBytes each per direction, like a socket buffer.
const (
	bufferedChunks = 64
	chunkBytes     = 32 << 10
)

// memoryNetwork is a loopback network that blocks only on channels, as synctest requires.
type memoryNetwork struct {
	mu        sync.Mutex
	listeners map[string]*memoryListener
	assigned  uint16 // number of ports that listen has picked
}

func (n *memoryNetwork) listen(addr string) (net.Listener, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if addr == "" {
		n.assigned++
		addr = netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), 10000+n.assigned).String()
	}
	parsed, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, err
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
	n.mu.Unlock()
	var err error = syscall.ECONNREFUSED
	if l != nil {
		client, server := bufferedPipe()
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

// bufferedPipe is like net.Pipe, but a write does not wait for the other end to read.
func bufferedPipe() (a, b net.Conn) {
	a, innerA := net.Pipe()
	b, innerB := net.Pipe()
	relay(innerA, innerB)
	relay(innerB, innerA)
	return a, b
}

// relay starts copying one direction of a connection. It closes to once from has ended and the buffer is empty.
func relay(from, to net.Conn) {
	chunks := make(chan []byte, bufferedChunks)
	go func() {
		defer close(chunks)
		for buffer := make([]byte, chunkBytes); ; {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			chunks <- bytes.Clone(buffer[:n])
		}
	}()
	go func() {
		for chunk := range chunks {
			_, _ = to.Write(chunk) // data for a closed end is discarded
		}
		_ = to.Close() // closing a pipe cannot fail
	}()
}
