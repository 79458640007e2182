package conformance

import (
	"net"
	"sync"
	"sync/atomic"
)

// faultyListener is a listener whose connections a script can close or silence.
type faultyListener struct {
	net.Listener

	mu     sync.Mutex
	conns  []*faultyConn
	down   bool // close new connections at once
	frozen bool // silence new connections

	refusal atomic.Int32 // if not 0, the HTTP status with which new connections answer all requests
}

// Accept implements net.Listener.
func (l *faultyListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		c := l.admit(conn)
		switch {
		case c == nil:
			conn.Close()
		case l.refusal.Load() != 0:
			l.serveRefusals(c)
		default:
			return c, nil
		}
	}
}

// admit registers a new connection. It returns nil if the server is down.
func (l *faultyListener) admit(conn net.Conn) *faultyConn {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.down {
		return nil
	}
	c := &faultyConn{Conn: conn, frames: frameScanner{skip: prefaceBytes}}
	c.silent.Store(l.frozen)
	l.conns = append(l.conns, c)
	return c
}

// setMode determines what happens to new connections.
func (l *faultyListener) setMode(down, frozen bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.down, l.frozen = down, frozen
}

// cut closes the current connections.
func (l *faultyListener) cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.conns {
		c.Close()
	}
	l.conns = nil
}

// drop silences the current connections without closing them, like a firewall that has forgotten them.
func (l *faultyListener) drop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.conns {
		c.silent.Store(true)
	}
}

// faultyConn is a connection that discards all data once it is silent.
type faultyConn struct {
	net.Conn
	silent atomic.Bool
	frames frameScanner
}

// Read implements net.Conn.
func (c *faultyConn) Read(p []byte) (int, error) {
	for {
		n, err := c.Conn.Read(p)
		switch {
		case !c.silent.Load():
			c.frames.scan(p[:n])
			return n, err
		case err != nil:
			return 0, err
		}
	}
}

// Write implements net.Conn.
func (c *faultyConn) Write(p []byte) (int, error) {
	if c.silent.Load() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}
