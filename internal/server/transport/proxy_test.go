package transport

import (
	"context"
	"net"
	"sync"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// proxy sits between two nodes. It can stall either direction, to simulate a frozen process or a partition, or close
// its connections.
type proxy struct {
	dial     func(context.Context, string) (net.Conn, error)
	listener net.Listener
	target   string
	wg       sync.WaitGroup

	mu     sync.Mutex
	cond   *sync.Cond
	held   [2]bool // to the target, and from it
	conns  map[net.Conn]bool
	closed bool
}

const (
	toTarget   = 0
	fromTarget = 1
)

// startProxy starts a proxy in front of a node, and makes it the node's address.
func startProxy(t testing.TB, to *node) *proxy {
	t.Helper()
	l := testkit.Listen(t, "")
	to.book.set(to.opts.Self.Incarnation, l.Addr().String())
	p := &proxy{dial: testkit.Dialer(t), listener: l, target: to.addr, conns: map[net.Conn]bool{}}
	p.cond = sync.NewCond(&p.mu)
	p.wg.Add(1)
	go p.accept()
	t.Cleanup(func() {
		_ = l.Close()
		p.mu.Lock()
		p.closed = true
		p.mu.Unlock()
		p.cond.Broadcast()
		p.cut()
		p.wg.Wait()
	})
	return p
}

func (p *proxy) accept() {
	defer p.wg.Done()
	for {
		in, err := p.listener.Accept()
		if err != nil {
			return
		}
		out, err := p.dial(context.Background(), p.target)
		if err != nil {
			_ = in.Close()
			continue
		}
		if !p.track(in, out) {
			_, _ = in.Close(), out.Close()
			return
		}
		p.wg.Add(2)
		go p.relay(toTarget, in, out)
		go p.relay(fromTarget, out, in)
	}
}

// track registers a pair of connections for cut. It returns false if the proxy has stopped, because nothing would close
// them any more.
func (p *proxy) track(in, out net.Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.closed {
		p.conns[in], p.conns[out] = true, true
	}
	return !p.closed
}

func (p *proxy) relay(direction int, from, to net.Conn) {
	defer p.wg.Done()
	defer func() { _, _ = from.Close(), to.Close() }()
	b := make([]byte, 32<<10)
	for {
		n, err := from.Read(b)
		p.wait(direction)
		if n > 0 {
			if _, err := to.Write(b[:n]); err != nil {
				return
			}
		}
		if err != nil {
			return
		}
	}
}

func (p *proxy) wait(direction int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.held[direction] && !p.closed {
		p.cond.Wait()
	}
}

// hold blocks the given directions until resume is called.
func (p *proxy) hold(directions ...int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, d := range directions {
		p.held[d] = true
	}
}

func (p *proxy) resume() {
	p.mu.Lock()
	p.held = [2]bool{}
	p.mu.Unlock()
	p.cond.Broadcast()
}

// cut closes all connections.
func (p *proxy) cut() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := range p.conns {
		_ = c.Close()
	}
	clear(p.conns)
}
