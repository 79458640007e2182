package readside

import (
	"context"
	"net"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/gateway"
)

// Server serves one of a node's listen addresses.
type Server interface {
	Serve(l net.Listener) error
	Open(g *gateway.Gateway)
	Close(ctx context.Context) error
}

// wrappedServer applies the read side subscriptions when the server opens.
type wrappedServer struct {
	Server
	all    *ReadSides
	opened atomic.Bool
}

// Wrap returns a server that starts the read sides when it opens. By then all of their events have been imported.
func (r *ReadSides) Wrap(d Server) Server { return &wrappedServer{Server: d, all: r} }

// Open starts the read sides and opens the wrapped server.
func (b *wrappedServer) Open(g *gateway.Gateway) {
	b.opened.Store(true)
	b.all.open(g)
	b.Server.Open(g)
}

// Close stops applying subscriptions and closes the wrapped server.
func (b *wrappedServer) Close(ctx context.Context) error {
	if b.opened.Load() {
		b.all.close()
	}
	return b.Server.Close(ctx)
}

// SetReady forwards the node's readiness to the wrapped server, if it supports that.
func (b *wrappedServer) SetReady(ready bool) {
	if d, ok := b.Server.(interface{ SetReady(bool) }); ok {
		d.SetReady(ready)
	}
}

// Connections returns the number of connected clients.
func (b *wrappedServer) Connections() int {
	if d, ok := b.Server.(interface{ Connections() int }); ok {
		return d.Connections()
	}
	return 0
}
