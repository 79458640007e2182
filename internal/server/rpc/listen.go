package rpc

import (
	"context"
	"net"
	"sync/atomic"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"

	"github.com/gesta-db/gesta/internal/gateway"
)

// listener attaches a Conn, which holds the budgets, to every accepted connection.
type listener struct {
	net.Listener
	server *Server
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	l.server.connections.Add(1)
	return &socket{Conn: c, state: l.server.newConn(c.RemoteAddr()), server: l.server}, nil
}

// socket is a network connection that exposes its Conn to the calls on it.
type socket struct {
	net.Conn
	state  *Conn
	server *Server
	closed atomic.Bool
}

// RemoteAddr returns the Conn, which embeds the client's address. The address is the only per-connection value that
// gRPC passes to calls without the per-message cost of a stats handler.
func (s *socket) RemoteAddr() net.Addr { return s.state }

// NetConn returns the underlying connection.
func (s *socket) NetConn() net.Conn { return s.Conn }

// Close implements net.Conn.
func (s *socket) Close() error {
	if !s.closed.Swap(true) {
		s.server.connections.Add(-1)
	}
	return s.Conn.Close()
}

// Conn holds the state that the calls on one client connection share.
type Conn struct {
	net.Addr
	text     string
	Requests *gateway.Budget // requests received but not yet answered
	Replies  *gateway.Budget // replies that the client has not yet read
	// Waiting counts the streams whose messages can wait for the Requests budget, each with a window of unread bytes.
	// The services maintain the count and enforce its limit.
	Waiting atomic.Int32

	streams       atomic.Int32  // number of streaming calls
	clientStreams atomic.Int32  // number of client-streaming calls
	receiving     chan struct{} // semaphore for requests being received
}

func (srv *Server) newConn(from net.Addr) *Conn {
	return &Conn{
		Addr: from, text: from.String(),
		Requests: gateway.NewBudget(srv.opts.Limits, srv.opts.Memory), Replies: gateway.NewReplies(srv.opts.Limits),
		receiving: make(chan struct{}, maxReceivingPerConn),
	}
}

// String returns the client's address.
func (c *Conn) String() string { return c.text }

// connOf returns a call's connection, or nil if this package did not create it.
func connOf(ctx context.Context) *Conn {
	p, ok := peer.FromContext(ctx)
	if !ok {
		return nil
	}
	c, _ := p.Addr.(*Conn)
	return c
}

// Conn returns the connection of a call.
func (srv *Server) Conn(ctx context.Context) *Conn {
	if c := connOf(ctx); c != nil {
		return c
	}
	return srv.newConn(&net.UnixAddr{})
}

// directNetwork is the network name of in-process connections.
const directNetwork = "direct"

// IsLocal reports whether a call comes from this process.
func IsLocal(ctx context.Context) bool {
	p, ok := peer.FromContext(ctx)
	return ok && p.Addr != nil && p.Addr.Network() == directNetwork
}

// CertificateName returns the common name of the peer's verified certificate, or "" if there is none.
func CertificateName(info credentials.AuthInfo) string {
	t, ok := info.(credentials.TLSInfo)
	if !ok || len(t.State.VerifiedChains) == 0 {
		return ""
	}
	return t.State.PeerCertificates[0].Subject.CommonName
}
