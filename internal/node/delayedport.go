package node

import (
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/gateway"
)

// rebindInterval is the delay between attempts to listen on an address that another socket has taken.
const rebindInterval = 200 * time.Millisecond

// DelayedPort is a listener that refuses connections until Open is called. It is for protocols whose clients and probes
// take an open port for a sign of readiness. It serves one run of a node.
type DelayedPort struct {
	network Network
	address address
	addr    net.Addr
	log     *slog.Logger

	mu       sync.Mutex
	listener net.Listener
	failure  error         // of the last attempt to listen
	opened   chan struct{} // closed by Open
	closed   chan struct{}
}

// NewDelayedPort returns a value for ExtraServer.Port.
func NewDelayedPort(log *slog.Logger) *DelayedPort {
	return &DelayedPort{log: log, opened: make(chan struct{}), closed: make(chan struct{})}
}

// prepare checks that the address is usable. It keeps listening on port 0, since no client knows the resulting port yet.
func (p *DelayedPort) prepare(on Network, a address) error {
	p.network = on
	p.address = a
	if _, isOS := on.(osNetwork); isOS {
		resolved, err := net.ResolveTCPAddr("tcp", a.addr)
		if err == nil && resolved.Port != 0 && canBind(resolved) {
			p.addr = resolved
			return nil
		}
	}
	l, err := listenOn(on, a.setting, a.addr)
	if err != nil {
		return err
	}
	p.addr = l.Addr()
	if _, port, _ := net.SplitHostPort(a.addr); port != "0" {
		return l.Close()
	}
	p.listener = l
	return nil
}

// Open starts listening, unless the port is open or has been closed. After a failure, Accept tries again.
func (p *DelayedPort) Open() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !hasSignaled(p.opened) {
		close(p.opened)
	}
	if p.listener != nil || hasSignaled(p.closed) {
		return
	}
	l, err := listenOn(p.network, p.address.setting, p.address.addr)
	if err != nil && p.failure == nil {
		p.log.Warn("failed to open a port; retrying", "error", err)
	}
	p.listener, p.failure = l, err
}

// check fails until the port accepts connections.
func (p *DelayedPort) check() gateway.Check {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := gateway.Check{Name: p.address.name + "-port", OK: p.listener != nil && hasSignaled(p.opened)}
	if p.failure != nil {
		c.Reason = p.failure.Error()
	} else if !c.OK {
		c.Reason = "the " + p.address.name + " port is not open yet"
	}
	return c
}

// Accept waits until the port is open, and returns the next connection.
func (p *DelayedPort) Accept() (net.Conn, error) {
	select {
	case <-p.opened:
	case <-p.closed:
	}
	for {
		p.mu.Lock()
		l := p.listener
		p.mu.Unlock()
		if l != nil {
			return l.Accept()
		}
		select {
		case <-time.After(rebindInterval):
			p.Open()
		case <-p.closed:
			return nil, net.ErrClosed
		}
	}
}

// Addr returns the address, even before the port is open.
func (p *DelayedPort) Addr() net.Addr { return p.addr }

// Close closes the port permanently.
func (p *DelayedPort) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if hasSignaled(p.closed) {
		return nil
	}
	close(p.closed)
	if p.listener == nil {
		return nil
	}
	return p.listener.Close()
}

func hasSignaled(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
