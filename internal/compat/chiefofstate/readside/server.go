package readside

import (
	"context"
	"net"
	"sync/atomic"
	"time"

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

// applyTimeout is how long a server waits for the read side subscriptions before it opens without them.
const applyTimeout = 3 * time.Second

// Open starts the read sides and opens the wrapped server. It first waits briefly for their subscriptions, so that a
// client that has sent a command can expect them to exist. A failure to apply them does not block commands.
func (b *wrappedServer) Open(g *gateway.Gateway) {
	b.opened.Store(true)
	select {
	case <-b.all.open(g):
	case <-time.After(applyTimeout):
	}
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
