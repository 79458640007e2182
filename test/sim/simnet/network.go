// Package simnet implements an in-memory network between nodes in one process, for tests in virtual time.
package simnet

import (
	"context"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// Network carries bytes between nodes like TCP: intact and in order, but delayed, and not at all while a link is cut.
// Data sent over a cut link arrives when the link heals, unless the connection was closed or reset in the meantime.
type Network struct {
	BaseLatency  time.Duration // base latency of every link, for a multi-site cluster
	NoPacketLoss bool          // disables packet loss
	mu           sync.Mutex
	rng          *rand.Rand
	listeners    map[string]*listener // by address
	cuts         map[Link]bool
	delays       map[Link]time.Duration
	conns        map[*conn]bool
	healed       chan struct{} // closed and replaced by Heal
}

// Link is a directed link between two machines.
type Link struct{ From, To string }

// New returns a network whose delays are determined by seed.
func New(seed uint64) *Network {
	return &Network{rng: rand.New(rand.NewPCG(seed, 0x6e6574)), listeners: map[string]*listener{}, cuts: map[Link]bool{}, delays: map[Link]time.Duration{}, conns: map[*conn]bool{}, healed: make(chan struct{})}
}

// Socket is one process's connection to the network. A restarted process needs a new one.
type Socket struct {
	n            *Network
	name         string
	disconnected bool
	listeners    []*listener
}

// Socket attaches the named machine to the network.
func (n *Network) Socket(name string) *Socket { return &Socket{n: n, name: name} }

// Listen listens on an address whose host is the machine's name.
func (m *Socket) Listen(addr string) (net.Listener, error) {
	l := &listener{m: m, addr: address(addr), accept: make(chan *conn, 64), closed: make(chan struct{})}
	m.n.mu.Lock()
	defer m.n.mu.Unlock()
	if m.n.listeners[addr] != nil {
		return nil, syscall.EADDRINUSE
	}
	m.n.listeners[addr] = l
	m.listeners = append(m.listeners, l)
	return l, nil
}

// Dial connects to addr. If the link is cut, it blocks, like a real dial that gets no response.
func (m *Socket) Dial(ctx context.Context, addr string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	for {
		c, retry, err := m.connect(host, addr)
		if c != nil || err != nil {
			return c, err
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-retry:
		}
	}
}

// connect creates both ends of a connection. If the link is cut, it returns a channel that is closed when to retry.
func (m *Socket) connect(host, addr string) (c net.Conn, retry <-chan struct{}, err error) {
	n := m.n
	n.mu.Lock()
	defer n.mu.Unlock()
	if m.disconnected {
		return nil, nil, syscall.ENETDOWN
	}
	out, back := Link{m.name, host}, Link{host, m.name}
	if n.cuts[out] || n.cuts[back] {
		return nil, n.healed, nil
	}
	l := n.listeners[addr]
	if l == nil {
		return nil, nil, syscall.ECONNREFUSED
	}
	a, b := newConn(n, out, address(m.name), l.addr), newConn(n, back, l.addr, address(m.name))
	a.peer, b.peer = b, a
	select {
	case l.accept <- b:
	default:
		return nil, nil, syscall.ECONNREFUSED
	}
	n.conns[a], n.conns[b] = true, true
	return a, nil, nil
}

// Disconnect disconnects the machine. With notify set, as after a process exit, the peers' connections are reset.
// Without it, as after a power failure, the peers notice nothing.
func (m *Socket) Disconnect(notify bool) {
	n := m.n
	n.mu.Lock()
	defer n.mu.Unlock()
	if m.disconnected {
		return
	}
	m.disconnected = true
	for _, l := range m.listeners {
		l.release()
	}
	for c := range n.conns {
		switch {
		case c.link.From == m.name:
			c.fail(syscall.ENETDOWN)
		case c.link.To == m.name && notify:
			c.fail(syscall.ECONNRESET)
		}
	}
}

// Cut blocks all traffic in one direction until Heal is called.
func (n *Network) Cut(w Link) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cuts[w] = true
}

// Heal removes all cuts and added delays.
func (n *Network) Heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.cuts)
	clear(n.delays)
	close(n.healed)
	n.healed = make(chan struct{})
	for c := range n.conns {
		c.wake()
	}
}

// SetDelay sets an additional delay for one direction.
func (n *Network) SetDelay(w Link, by time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.delays[w] = by
}

// Reset resets each connection between two machines with a probability of one half, and returns how many it reset.
func (n *Network) Reset(a, b string) (broken int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		if c.link == (Link{a, b}) && n.rng.IntN(2) == 0 {
			c.fail(syscall.ECONNRESET)
			c.peer.fail(syscall.ECONNRESET)
			broken++
		}
	}
	return broken
}

// latency returns the delay of the next write, which sometimes includes a retransmission. The caller must hold n.mu.
func (n *Network) latency(w Link) time.Duration {
	d := time.Duration(50+n.rng.IntN(950)) * time.Microsecond
	switch x := n.rng.IntN(1000); {
	case n.NoPacketLoss:
	case x < 5:
		d += time.Duration(200+n.rng.IntN(400)) * time.Millisecond
	case x < 50:
		d += time.Duration(n.rng.IntN(20)) * time.Millisecond
	}
	return d + n.BaseLatency + n.delays[w]
}

// listener implements net.Listener.
type listener struct {
	m      *Socket
	addr   address
	accept chan *conn
	closed chan struct{}
	once   sync.Once
}

// Accept waits for the next connection.
func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.accept:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close closes the listener and unblocks Accept.
func (l *listener) Close() error {
	l.m.n.mu.Lock()
	defer l.m.n.mu.Unlock()
	l.release()
	return nil
}

// release releases the address. The caller must hold the network's mu.
func (l *listener) release() {
	if l.m.n.listeners[string(l.addr)] == l {
		delete(l.m.n.listeners, string(l.addr))
	}
	l.once.Do(func() { close(l.closed) })
}

// Addr returns the listener's address.
func (l *listener) Addr() net.Addr { return l.addr }

// address is HOST:PORT.
type address string

// Network returns "tcp", which callers expect.
func (address) Network() string { return "tcp" }

func (a address) String() string { return string(a) }

// conn is one end of a connection.
type conn struct {
	n             *Network
	link          Link // the link that it sends on
	local, remote address
	peer          *conn
	arrived       chan struct{} // wakes a blocked Read
	ended         chan struct{}
	once          sync.Once
	closeErr      error // set before ended is closed
	chunks        []chunk
	last          time.Time // when the newest chunk is due
	peerClosed    bool      // the peer has closed; EOF follows chunks
	deadline      time.Time
}

// chunk is the data of one write.
type chunk struct {
	due   time.Time
	bytes []byte
}

func newConn(n *Network, w Link, local, remote address) *conn {
	return &conn{n: n, link: w, local: local, remote: remote, arrived: make(chan struct{}, 1), ended: make(chan struct{})}
}

// fail closes this end and discards the data in flight to it. The caller must hold n.mu.
func (c *conn) fail(err error) {
	c.once.Do(func() {
		c.closeErr = err
		c.chunks = nil
		delete(c.n.conns, c)
		close(c.ended)
	})
}

func (c *conn) wake() {
	select {
	case c.arrived <- struct{}{}:
	default:
	}
}

// Read blocks until data has arrived and returns it.
func (c *conn) Read(b []byte) (int, error) {
	for {
		k, wait, err := c.read(b)
		if k > 0 || err != nil {
			return k, err
		}
		if wait < 0 {
			select {
			case <-c.arrived:
			case <-c.ended:
			}
			continue
		}
		timer := time.NewTimer(wait)
		select {
		case <-c.arrived:
		case <-c.ended:
		case <-timer.C:
		}
		timer.Stop()
	}
}

// read returns the available data. If there is none, wait is the time to wait, or negative to wait for a wakeup.
func (c *conn) read(b []byte) (k int, wait time.Duration, err error) {
	n, now := c.n, time.Now()
	n.mu.Lock()
	defer n.mu.Unlock()
	select {
	case <-c.ended:
		return 0, 0, &net.OpError{Op: "read", Net: "tcp", Err: c.closeErr}
	default:
	}
	wait = -1
	if !c.deadline.IsZero() {
		if wait = c.deadline.Sub(now); wait <= 0 {
			return 0, 0, os.ErrDeadlineExceeded
		}
	}
	if n.cuts[c.peer.link] {
		return 0, wait, nil
	}
	if len(c.chunks) == 0 {
		if c.peerClosed && !c.last.After(now) {
			return 0, 0, io.EOF
		}
		if c.peerClosed {
			return 0, c.last.Sub(now), nil
		}
		return 0, wait, nil
	}
	first := &c.chunks[0]
	if late := first.due.Sub(now); late > 0 {
		if wait < 0 || late < wait {
			wait = late
		}
		return 0, wait, nil
	}
	k = copy(b, first.bytes)
	if first.bytes = first.bytes[k:]; len(first.bytes) == 0 {
		c.chunks = c.chunks[1:]
	}
	return k, 0, nil
}

// Write never blocks. The users of a connection limit the data in flight themselves.
func (c *conn) Write(b []byte) (int, error) {
	c.n.mu.Lock()
	defer c.n.mu.Unlock()
	select {
	case <-c.ended:
		return 0, &net.OpError{Op: "write", Net: "tcp", Err: c.closeErr}
	default:
	}
	p := c.peer
	if due := time.Now().Add(c.n.latency(c.link)); due.After(p.last) {
		p.last = due
	}
	p.chunks = append(p.chunks, chunk{p.last, append([]byte(nil), b...)})
	p.wake()
	return len(b), nil
}

// Close closes the connection. The other end can still read the data that was sent.
func (c *conn) Close() error {
	c.n.mu.Lock()
	defer c.n.mu.Unlock()
	select {
	case <-c.ended:
		return net.ErrClosed
	default:
	}
	p := c.peer
	if due := time.Now().Add(c.n.latency(c.link)); due.After(p.last) {
		p.last = due
	}
	p.peerClosed = true
	p.wake()
	c.fail(net.ErrClosed)
	return nil
}

// LocalAddr returns this end's address.
func (c *conn) LocalAddr() net.Addr { return c.local }

// RemoteAddr returns the other end's address.
func (c *conn) RemoteAddr() net.Addr { return c.remote }

// SetDeadline is equivalent to SetReadDeadline, because writes never block.
func (c *conn) SetDeadline(t time.Time) error { return c.SetReadDeadline(t) }

// SetReadDeadline sets the deadline for reads.
func (c *conn) SetReadDeadline(t time.Time) error {
	c.n.mu.Lock()
	defer c.n.mu.Unlock()
	c.deadline = t
	c.wake()
	return nil
}

// SetWriteDeadline does nothing.
func (c *conn) SetWriteDeadline(time.Time) error { return nil }
