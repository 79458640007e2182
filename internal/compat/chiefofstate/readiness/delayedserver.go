package readiness

import (
	"context"
	"net"

	"github.com/gesta-db/gesta/internal/gateway"
)

// Server serves one of a node's listen addresses.
type Server interface {
	Serve(l net.Listener) error
	Open(g *gateway.Gateway)
	Close(ctx context.Context) error
}

// delayedServer wraps a server that opens later than its node.
type delayedServer struct {
	Server
	gate     *ImportGate
	openPort func()
	done     chan struct{} // closed when Open's goroutine exits; nil until Open is called
}

// Delay wraps a server so that it opens only when no events are missing. Call it before the node starts. openPort
// is called then, and also while the gate waits for an operator, so that clients receive the reason.
func (p *ImportGate) Delay(d Server, openPort func()) Server {
	p.ports = append(p.ports, openPort)
	p.pending.Add(1)
	return &delayedServer{Server: d, gate: p, openPort: openPort}
}

// Open returns immediately, and opens the wrapped server once no events are missing.
func (h *delayedServer) Open(g *gateway.Gateway) {
	h.done = make(chan struct{})
	h.gate.start(g)
	go func() {
		defer close(h.done)
		select {
		case <-h.gate.open:
			h.Server.Open(g)
			h.openPort()
			if h.gate.pending.Add(-1) == 0 {
				h.gate.opts.Logger.Info("serving Chief of State clients")
			}
		case <-h.gate.ctx.Done():
		}
	}()
}

// Close closes the wrapped server, even if it never opened.
func (h *delayedServer) Close(ctx context.Context) error {
	h.gate.shutdown()
	if h.done != nil {
		<-h.done
	}
	return h.Server.Close(ctx)
}

// SetReady forwards the node's readiness to the wrapped server, if it supports that.
func (h *delayedServer) SetReady(ready bool) {
	if d, ok := h.Server.(interface{ SetReady(bool) }); ok {
		d.SetReady(ready)
	}
}

// Connections returns the number of connected clients.
func (h *delayedServer) Connections() int {
	if d, ok := h.Server.(interface{ Connections() int }); ok {
		return d.Connections()
	}
	return 0
}
