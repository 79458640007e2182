package client

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
)

// connection is the one to a node. gRPC connects again by itself when a connection breaks, but cannot see one that is
// silent: a firewall has forgotten it, or the address has moved. Such a one is replaced by renew. What gRPC reports as
// text alone, why there is no connection, is kept as an error.
type connection struct {
	addr    string
	by      func(ctx context.Context, addr string) (net.Conn, error)
	options []grpc.DialOption
	conn    atomic.Pointer[grpc.ClientConn]
	cause   atomic.Pointer[error] // why the node was not reached last, or its connection broke; nil: it is reached

	mu       sync.Mutex // guards what follows, and changes of conn
	renewing bool
	closed   bool
}

// newConnection prepares a connection; it connects when it is first used.
func newConnection(addr string, o Options, member *belonging, shown *proof) (*connection, error) {
	w := &connection{addr: addr, by: o.Dial}
	if w.by == nil {
		w.by = dialProxied
	}
	w.options = append(dialOptions(o, member), grpc.WithContextDialer(w.dial), grpc.WithTransportCredentials(&handshake{credentialsOf(o.TLS), w}))
	host, _, _ := net.SplitHostPort(addr)
	if sent, _ := shown.sentTo(host, o.TLS != nil); sent {
		w.options = append(w.options, grpc.WithPerRPCCredentials(bearer{shown, o.TLS != nil}))
	}
	conn, err := grpc.NewClient(passthrough+addr, w.options...)
	if err != nil {
		return nil, err
	}
	w.conn.Store(conn)
	return w, nil
}

// Target is the address, as gRPC writes it.
func (w *connection) Target() string { return w.conn.Load().Target() }

// GetState is that of the present connection.
func (w *connection) GetState() connectivity.State { return w.conn.Load().GetState() }

// Connect has it connect, if it does not yet.
func (w *connection) Connect() { w.conn.Load().Connect() }

// Close ends the calls that are under way, and all later ones.
func (w *connection) Close() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closed = true
	return w.conn.Load().Close()
}

// Invoke makes a call of one message each way.
func (w *connection) Invoke(ctx context.Context, method string, request, response any, opts ...grpc.CallOption) error {
	return w.explain(w.conn.Load().Invoke(ctx, method, request, response, opts...))
}

// NewStream begins a call of many messages.
func (w *connection) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	s, err := w.conn.Load().NewStream(ctx, desc, method, opts...)
	if err != nil {
		return nil, w.explain(err)
	}
	return &wireStream{s, w}, nil
}

// wireStream is a stream whose end is explained.
type wireStream struct {
	grpc.ClientStream
	wire *connection
}

// RecvMsg receives a message.
func (s *wireStream) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	if err == nil || err == io.EOF {
		return err
	}
	return s.wire.explain(err)
}

// renew puts a new connection in the place of a silent one when the node answers on the new one before ctx ends. The
// calls on the old one end then, as those of a broken connection do.
func (w *connection) renew(ctx context.Context) {
	w.mu.Lock()
	busy := w.renewing || w.closed
	w.renewing = true
	w.mu.Unlock()
	if busy {
		return
	}
	fresh, err := grpc.NewClient(passthrough+w.addr, w.options...)
	answers := err == nil && answersOn(ctx, fresh)
	w.mu.Lock()
	w.renewing = false
	spare := fresh
	if answers && !w.closed {
		spare = w.conn.Swap(fresh)
	}
	w.mu.Unlock()
	if spare != nil {
		spare.Close() // only tells that it was closed before
	}
}

// answersOn reports whether a node gives a sign of life before ctx ends: whatever it answers.
func answersOn(ctx context.Context, conn grpc.ClientConnInterface) bool {
	_, err := healthv1.NewHealthClient(conn).Check(ctx, &healthv1.HealthCheckRequest{})
	switch status.Code(err) {
	case codes.DeadlineExceeded, codes.Unavailable, codes.Canceled:
		e, named := errorOf("", err)
		return named && e.Code == CodeUnavailable // it is starting, or draining
	}
	return true
}

// broken is a status of gRPC's own with the error behind it.
type broken struct {
	error // the status
	cause error
}

// GRPCStatus gives the status to package status.
func (b *broken) GRPCStatus() *status.Status { return status.Convert(b.error) }

// Unwrap gives the error behind it.
func (b *broken) Unwrap() error { return b.cause }

// explain adds why there is no connection to what gRPC makes of it.
func (w *connection) explain(err error) error {
	if err == nil {
		return nil
	}
	//lint:ignore SA1019 its code alone is also that of a caller who has left
	if err == grpc.ErrClientConnClosing { // it was replaced, or the client was closed; nobody's context has ended
		return status.Error(codes.Unavailable, "connection closed")
	}
	cause := w.cause.Load()
	if cause == nil || status.Code(err) != codes.Unavailable {
		return err
	}
	if _, named := errorOf(w.addr, err); named {
		return err
	}
	return &broken{err, *cause}
}

// failed keeps why the node cannot be reached. The end of a connection is not kept: to callers io.EOF means the end of
// what they read.
func (w *connection) failed(err error) {
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, net.ErrClosed) && !errors.Is(err, context.Canceled) {
		w.cause.Store(&err)
	}
}

func credentialsOf(t *tls.Config) credentials.TransportCredentials {
	if t == nil {
		return insecure.NewCredentials()
	}
	return credentials.NewTLS(t)
}

// handshake keeps why one failed, and looks at what the other side says first.
type handshake struct {
	credentials.TransportCredentials
	wire *connection
}

// ClientHandshake is that of credentials.TransportCredentials.
func (h *handshake) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := h.TransportCredentials.ClientHandshake(ctx, authority, raw)
	if err != nil {
		h.wire.failed(err)
		return nil, nil, err
	}
	return &greeted{Conn: conn, wire: h.wire, first: make(chan struct{}), secure: info.AuthType() == "tls"}, info, nil
}

// Clone is that of credentials.TransportCredentials.
func (h *handshake) Clone() credentials.TransportCredentials {
	return &handshake{h.TransportCredentials.Clone(), h.wire}
}
