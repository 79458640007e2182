package grpc

import (
	"context"
	"strconv"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

const traceparentName = eventwire.Traceparent

// Frames is the stream of an attached handler. The server treats its frames as opaque bytes.
type Frames struct {
	stream   grpc.ServerStream
	draining <-chan struct{}
}

// Context returns the stream's context.
func (f *Frames) Context() context.Context { return f.stream.Context() }

// Recv returns the next frame, which is valid until free is called.
func (f *Frames) Recv() (frame []byte, free func(), err error) {
	var in rpc.Received
	if err := f.stream.RecvMsg(&in); err != nil {
		return nil, nil, err
	}
	return in.Bytes(), in.Free, nil
}

// NewBuffer returns an empty buffer for a frame of about n bytes.
func (f *Frames) NewBuffer(n int) *[]byte {
	b := pool.Get(n)
	*b = (*b)[:0]
	return b
}

// Send sends a frame and takes ownership of its buffer.
func (f *Frames) Send(frame *[]byte) error {
	return f.stream.SendMsg(rpc.Encode(frame, pool))
}

// Draining returns a channel that is closed when the node starts to shut down.
func (f *Frames) Draining() <-chan struct{} { return f.draining }

// runtimeService returns the descriptor of gesta.v1.Runtime, which passes its streams to Options.Attach.
func (srv *Server) runtimeService() *grpc.ServiceDesc {
	desc := gestav1.Runtime_ServiceDesc
	desc.HandlerType = (*any)(nil)
	desc.Streams = []grpc.StreamDesc{{StreamName: "Attach", ClientStreams: true, ServerStreams: true, Handler: func(_ any, stream grpc.ServerStream) error {
		if srv.attach == nil {
			return errs.New(errs.Unsupported, "entities are not available on this node, because it was started without an entity runtime")
		}
		// The SDKs read this header to learn that the node routes by the command fields in a Hello.
		header := metadata.Pairs("gesta-routing", "fields")
		header.Set("gesta-max-frame-bytes", strconv.Itoa(srv.MaxRecvSize()))
		if err := stream.SetHeader(header); err != nil {
			return err
		}
		srv.streams.Add(1)
		defer srv.streams.Add(-1)
		caller, _ := srv.callerOf(stream.Context())
		return srv.attach(caller, &Frames{stream: stream, draining: srv.Draining().Done()})
	}}}
	return &desc
}

// attachFunc serves one attached handler until its stream ends.
type attachFunc func(caller gateway.Caller, frames *Frames) error
