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

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/gateway"
)

// Direct is a connection of callers in the same process. Their calls come to the same services as all others, with the
// same checks and bounds, but without sockets and HTTP/2: encoded messages change hands, and nobody copies them.
type Direct struct {
	door   *Door
	target string
	conn   *Conn           // the caller's, as the services see it
	life   context.Context // ends with Close
	stop   context.CancelFunc
	once   sync.Once
}

// Connect returns a direct connection, to be closed. Others reach the door at target.
func (d *Door) Connect(target string) *Direct {
	here := &net.UnixAddr{Name: "in process", Net: direct}
	c := &Direct{door: d, target: target, conn: d.newConn(here)}
	c.life, c.stop = context.WithCancel(d.cutOff)
	d.connections.Add(1)
	return c
}

// Target is the address by which others reach the same.
func (c *Direct) Target() string { return c.target }

// GetState reports whether calls are taken.
func (c *Direct) GetState() connectivity.State {
	if c.life.Err() != nil {
		return connectivity.Shutdown
	}
	return connectivity.Ready
}

// Connect does nothing: a direct connection always stands.
func (c *Direct) Connect() {}

// Close ends the calls that are under way.
func (c *Direct) Close() error {
	c.once.Do(func() {
		c.stop()
		c.door.connections.Add(-1)
	})
	return nil
}

// Invoke makes a call of one message each way.
func (c *Direct) Invoke(ctx context.Context, method string, request, response any, opts ...grpc.CallOption) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.NewStream(ctx, nil, method, opts...)
	if err != nil {
		return err
	}
	if err := errors.Join(stream.SendMsg(request), stream.CloseSend()); err != nil && !errors.Is(err, errOver) {
		return err // errOver: receiving returns the reason
	}
	if err := stream.RecvMsg(response); err != nil {
		return err
	}
	// The call is over when the service has returned, not when its answer is here: as with gRPC, what it held is free
	// by then.
	if err := stream.RecvMsg(new(emptypb.Empty)); !errors.Is(err, io.EOF) {
		return err
	}
	return nil
}

// NewStream begins a call. It ends with ctx, as those of other connections do.
func (c *Direct) NewStream(
	ctx context.Context, _ *grpc.StreamDesc, method string, opts ...grpc.CallOption,
) (grpc.ClientStream, error) {
	handle := c.door.calls[method]
	if handle == nil {
		return nil, ToStatus(errs.New(errs.Unsupported, "method %s is not implemented on this node", method))
	}
	if !c.door.direct.begin() {
		return nil, ToStatus(gateway.ErrDraining())
	}
	inner, leave := c.inward(ctx)
	p := newPipe(ctx, inner, codecOf(opts), c.door.codec)
	go func() {
		defer c.door.direct.end()
		defer leave()
		p.end(handle(nil, &p.server))
	}()
	return p, nil
}

// inward is the context of the service's side: it ends with the caller's, has its deadline and metadata, and nothing
// else of it.
func (c *Direct) inward(ctx context.Context) (context.Context, context.CancelFunc) {
	sent, _ := metadata.FromOutgoingContext(ctx)
	known := peer.NewContext(c.life, &peer.Peer{Addr: c.conn})
	inner, cancel := context.WithCancel(metadata.NewIncomingContext(known, sent))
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

// directCalls counts what is under way, so that a door that closes can wait for it.
type directCalls struct {
	mu     sync.Mutex
	open   int
	closed bool
	idle   chan struct{} // closed when none is open any more, once closed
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

// close takes no more calls. What it returns is closed when the last one has ended.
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
