package rpc

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/encoding"
	protocodec "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
)

// Direct is an in-process client connection. Its calls reach the same services as network calls, with the same checks
// and limits, but without sockets or HTTP/2. Encoded messages are handed over without being copied.
type Direct struct {
	server *Server
	target string
	conn   *Conn           // the connection as services see it
	ctx    context.Context // canceled by Close
	stop   context.CancelFunc
	once   sync.Once
}

// Connect returns an in-process connection, which the caller must close. The target is the server's network address.
func (srv *Server) Connect(target string) *Direct {
	localAddr := &net.UnixAddr{Name: "in process", Net: directNetwork}
	c := &Direct{server: srv, target: target, conn: srv.newConn(localAddr)}
	c.ctx, c.stop = context.WithCancel(srv.aborted)
	srv.connections.Add(1)
	return c
}

// Target returns the server's network address.
func (c *Direct) Target() string { return c.target }

// GetState returns Ready while the connection accepts calls, and Shutdown afterward.
func (c *Direct) GetState() connectivity.State {
	if c.ctx.Err() != nil {
		return connectivity.Shutdown
	}
	return connectivity.Ready
}

// Connect does nothing, because an in-process connection is always established.
func (c *Direct) Connect() {}

// Close cancels the calls in flight.
func (c *Direct) Close() error {
	c.once.Do(func() {
		c.stop()
		c.server.connections.Add(-1)
	})
	return nil
}

// Invoke performs a unary call.
func (c *Direct) Invoke(ctx context.Context, method string, request, response any, opts ...grpc.CallOption) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.NewStream(ctx, nil, method, opts...)
	if err != nil {
		return err
	}
	if err := errors.Join(stream.SendMsg(request), stream.CloseSend()); err != nil && !errors.Is(err, errCallEnded) {
		return err // after errCallEnded, RecvMsg returns the actual error
	}
	if err := stream.RecvMsg(response); err != nil {
		return err
	}
	// Wait for the service to return, not just for its response. As with gRPC, the call's resources have been released
	// by the time Invoke returns.
	if err := stream.RecvMsg(new(emptypb.Empty)); !errors.Is(err, io.EOF) {
		return err
	}
	return nil
}

// NewStream starts a call. As on a network connection, the call ends when ctx does.
func (c *Direct) NewStream(
	ctx context.Context, _ *grpc.StreamDesc, method string, opts ...grpc.CallOption,
) (grpc.ClientStream, error) {
	handle := c.server.calls[method]
	if handle == nil {
		return nil, ToStatus(errs.New(errs.Unsupported, "method %s is not implemented on this node", method))
	}
	if !c.server.direct.begin() {
		return nil, ToStatus(gateway.ErrDraining())
	}
	inner, release := c.serverContext(ctx)
	p := newPipe(ctx, inner, codecOf(opts), c.server.codec)
	go func() {
		defer c.server.direct.end()
		defer release()
		p.end(handle(nil, &p.server))
	}()
	return p, nil
}

// serverContext returns the context for the service's side of a call. It inherits the cancellation, deadline and
// metadata of the caller's context, but none of its values.
func (c *Direct) serverContext(ctx context.Context) (context.Context, context.CancelFunc) {
	sent, _ := metadata.FromOutgoingContext(ctx)
	withPeer := peer.NewContext(c.ctx, &peer.Peer{Addr: c.conn})
	inner, cancel := context.WithCancel(metadata.NewIncomingContext(withPeer, sent))
	release := context.AfterFunc(ctx, cancel)
	free := cancel
	if deadline, ok := ctx.Deadline(); ok {
		inner, free = context.WithDeadline(inner, deadline)
	}
	return inner, func() { release(); free(); cancel() }
}

func codecOf(opts []grpc.CallOption) encoding.CodecV2 {
	for _, o := range opts {
		if forced, ok := o.(grpc.ForceCodecV2CallOption); ok {
			return forced.CodecV2
		}
	}
	return encoding.GetCodecV2(protocodec.Name)
}

// directCalls counts in-process calls in flight, so that Close can wait for them.
type directCalls struct {
	mu     sync.Mutex
	open   int
	closed bool
	idle   chan struct{} // closed when the last call ends after close
}

func (c *directCalls) begin() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.open++
	}
	return !c.closed
}

func (c *directCalls) end() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open--; c.open == 0 && c.closed {
		close(c.idle)
	}
}

// close rejects new calls. It returns a channel that is closed when the last call has ended.
func (c *directCalls) close() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.closed, c.idle = true, make(chan struct{})
		if c.open == 0 {
			close(c.idle)
		}
	}
	return c.idle
}
