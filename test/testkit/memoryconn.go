package testkit

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"time"
)

// socketBufferBytes is the amount of unread data at which a writer blocks, as it does on a socket.
const socketBufferBytes = 2 << 20

// memoryConn is one end of a connection of the in-memory network.
type memoryConn struct {
	in, out       *pipe
	local, remote net.Addr
}

func newConnPair(from, to net.Addr, latency time.Duration) (client, server net.Conn) {
	up := &pipe{latency: latency}
	down := &pipe{latency: latency}
	client = &memoryConn{in: down, out: up, local: from, remote: to}
	server = &memoryConn{in: up, out: down, local: to, remote: from}
	return client, server
}

func (c *memoryConn) Read(b []byte) (int, error)  { return c.in.read(b) }
func (c *memoryConn) Write(b []byte) (int, error) { return c.out.write(b) }
func (c *memoryConn) LocalAddr() net.Addr         { return c.local }
func (c *memoryConn) RemoteAddr() net.Addr        { return c.remote }

// Close closes this end. The other end can still read the data that was sent, and its writes fail only once that data has
// arrived, as with TCP. Otherwise a gRPC client would retry its write in a loop until its reader saw the end of the
// connection, and the loop would stop the virtual clock.
func (c *memoryConn) Close() error {
	var lastArrival time.Time
	c.out.update(func() {
		c.out.writerClosed = true
		if n := len(c.out.chunks); n > 0 {
			lastArrival = c.out.chunks[n-1].arrives
		}
	})
	c.in.update(func() { c.in.readerClosed, c.in.closeArrives = true, lastArrival })
	return nil
}

func (c *memoryConn) SetDeadline(t time.Time) error {
	_ = c.SetReadDeadline(t) // cannot fail
	return c.SetWriteDeadline(t)
}

func (c *memoryConn) SetReadDeadline(t time.Time) error {
	c.in.update(func() { c.in.readDeadline = t })
	return nil
}

func (c *memoryConn) SetWriteDeadline(t time.Time) error {
	c.out.update(func() { c.out.writeDeadline = t })
	return nil
}

// pipe is one direction of a connection.
type pipe struct {
	latency time.Duration

	mu                          sync.Mutex
	changed                     chan struct{} // closed by the next change; nil if no goroutine waits
	chunks                      []chunk
	buffered                    int
	readerClosed, writerClosed  bool
	closeArrives                time.Time // when the writer can notice readerClosed
	readDeadline, writeDeadline time.Time
}

// chunk is the unread data of one write.
type chunk struct {
	data    []byte
	arrives time.Time
}

func (p *pipe) read(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for {
		switch {
		case p.readerClosed:
			return 0, net.ErrClosed
		case isDue(p.readDeadline):
			return 0, os.ErrDeadlineExceeded
		case len(p.chunks) == 0 && p.writerClosed:
			return 0, io.EOF
		case len(p.chunks) == 0:
			p.wait(p.readDeadline)
		case !isDue(p.chunks[0].arrives):
			p.wait(p.chunks[0].arrives)
		default:
			return p.take(b), nil
		}
	}
}

// take moves the data that has arrived to b.
func (p *pipe) take(b []byte) (total int) {
	for total < len(b) && len(p.chunks) > 0 && isDue(p.chunks[0].arrives) {
		first := &p.chunks[0]
		n := copy(b[total:], first.data)
		total += n
		first.data = first.data[n:]
		if len(first.data) == 0 {
			p.chunks = p.chunks[1:]
		}
	}
	p.buffered -= total
	p.notify()
	return total
}

func (p *pipe) write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for {
		switch {
		case p.writerClosed:
			return 0, net.ErrClosed
		case isDue(p.writeDeadline):
			return 0, os.ErrDeadlineExceeded
		case p.readerClosed && time.Now().Before(p.closeArrives):
			return len(b), nil
		case p.readerClosed:
			return 0, io.ErrClosedPipe
		case len(b) == 0:
			return 0, nil
		case p.buffered >= socketBufferBytes:
			p.wait(p.writeDeadline)
		default:
			p.chunks = append(p.chunks, chunk{bytes.Clone(b), time.Now().Add(p.latency)})
			p.buffered += len(b)
			p.notify()
			return len(b), nil
		}
	}
}

// isDue reports whether a time is set and has been reached.
func isDue(t time.Time) bool { return !t.IsZero() && !time.Now().Before(t) }

// wait releases the lock until the pipe changes or, unless it is zero, the given time is reached.
func (p *pipe) wait(until time.Time) {
	if p.changed == nil {
		p.changed = make(chan struct{})
	}
	changed := p.changed
	p.mu.Unlock()
	defer p.mu.Lock()
	if until.IsZero() {
		<-changed
		return
	}
	select {
	case <-changed:
	case <-time.After(time.Until(until)):
	}
}

func (p *pipe) notify() {
	if p.changed != nil {
		close(p.changed)
		p.changed = nil
	}
}

func (p *pipe) update(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
	p.notify()
}
