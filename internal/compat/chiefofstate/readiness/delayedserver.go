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
	p     *ImportGate
	ended chan struct{} // closed when Open's goroutine exits; nil until Open is called
}

// Delay wraps a server so that it opens only when no events are missing. Call it before the node starts.
func (p *ImportGate) Delay(d Server) Server {
	p.pending.Add(1)
	return &delayedServer{Server: d, p: p}
}

// Open returns immediately, and opens the wrapped server once no events are missing.
func (h *delayedServer) Open(g *gateway.Gateway) {
	h.ended = make(chan struct{})
	h.p.start(g)
	go func() {
		defer close(h.ended)
		select {
		case <-h.p.open:
			h.Server.Open(g)
			if h.p.pending.Add(-1) == 0 {
				h.p.o.Logger.Info("serving Chief of State clients")
			}
		case <-h.p.ctx.Done():
		}
	}()
}

// Close closes the wrapped server, even if it never opened.
func (h *delayedServer) Close(ctx context.Context) error {
	h.p.shutdown()
	if h.ended != nil {
		<-h.ended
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
