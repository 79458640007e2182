package rpc

import (
	"context"
	"net"
	"sync/atomic"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"

	"github.com/gesta-db/gesta/internal/gateway"
)

// listener gives every connection its budgets.
type listener struct {
	net.Listener
	door *Door
}

// Accept is that of net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	l.door.connections.Add(1)
	return &socket{Conn: c, known: l.door.newConn(c.RemoteAddr()), door: l.door}, nil
}

// socket is a connection by which calls find what is known of it.
type socket struct {
	net.Conn
	known  *Conn
	door   *Door
	closed atomic.Bool
}

// RemoteAddr is the client's address, which is the one thing of a connection that gRPC hands to the calls on it without
// a stats handler's cost per message.
func (s *socket) RemoteAddr() net.Addr { return s.known }

// Close is that of net.Conn.
func (s *socket) Close() error {
	if !s.closed.Swap(true) {
		s.door.connections.Add(-1)
	}
	return s.Conn.Close()
}

// Conn is a client's connection as the calls on it see it.
type Conn struct {
	net.Addr
	text     string
	Requests *gateway.Budget // received and not yet answered
	Replies  *gateway.Budget // not yet taken by the client
	// Waiting counts the streams whose messages wait for Requests, each with a window of unread bytes; the services
	// count, and refuse.
	Waiting atomic.Int32

	feeding  atomic.Int32  // streams on which the client sends message after message
	arriving chan struct{} // has one for each request that is on its way in
}

func (d *Door) newConn(from net.Addr) *Conn {
	return &Conn{
		Addr: from, text: from.String(),
		Requests: gateway.NewBudget(d.o.Limits, d.o.Memory), Replies: gateway.NewReplies(d.o.Limits),
		arriving: make(chan struct{}, arrivingPerConnection),
	}
}

// String is the address.
func (c *Conn) String() string { return c.text }

// connOf returns a call's connection; nil for one that is not ours.
func connOf(ctx context.Context) *Conn {
	p, ok := peer.FromContext(ctx)
	if !ok {
		return nil
	}
	c, _ := p.Addr.(*Conn)
	return c
}

// Conn returns the connection of a call.
func (d *Door) Conn(ctx context.Context) *Conn {
	if c := connOf(ctx); c != nil {
		return c
	}
	return d.newConn(&net.UnixAddr{})
}

// direct is the network of callers in this process.
const direct = "direct"

// IsLocal reports whether a call comes from this process.
func IsLocal(ctx context.Context) bool {
	p, ok := peer.FromContext(ctx)
	return ok && p.Addr != nil && p.Addr.Network() == direct
}

// CertificateName is the name that the other end has proved; empty when it has shown no certificate.
func CertificateName(info credentials.AuthInfo) string {
	t, ok := info.(credentials.TLSInfo)
	if !ok || len(t.State.VerifiedChains) == 0 {
		return ""
	}
	return t.State.PeerCertificates[0].Subject.CommonName
}
