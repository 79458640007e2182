package grpc

import (
	"context"

	"google.golang.org/grpc"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

const traceparentName = eventwire.Traceparent

// Frames carries the frames of an attached handler; what they say is not the door's to know.
type Frames struct {
	stream   grpc.ServerStream
	draining <-chan struct{}
}

// Context ends with the stream.
func (f *Frames) Context() context.Context { return f.stream.Context() }

// Recv returns the next frame, which is valid until free.
func (f *Frames) Recv() (frame []byte, free func(), err error) {
	var in rpc.Received
	if err := f.stream.RecvMsg(&in); err != nil {
		return nil, nil, err
	}
	return in.Bytes(), in.Free, nil
}

// Room returns memory for a frame of about n bytes.
func (f *Frames) Room(n int) *[]byte {
	b := pool.Get(n)
	*b = (*b)[:0]
	return b
}

// Send sends a frame, whose memory is the stream's from then on.
func (f *Frames) Send(frame *[]byte) error {
	return f.stream.SendMsg(rpc.Encode(frame, pool))
}

// Draining ends when the node begins to stop.
func (f *Frames) Draining() <-chan struct{} { return f.draining }

// runtimeService describes gesta.v1.Runtime, whose frames go to who was given in Options.
func (d *Door) runtimeService() *grpc.ServiceDesc {
	desc := gestav1.Runtime_ServiceDesc
	desc.HandlerType = (*any)(nil)
	desc.Streams = []grpc.StreamDesc{{StreamName: "Attach", ClientStreams: true, ServerStreams: true, Handler: func(_ any, stream grpc.ServerStream) error {
		if d.attach == nil {
			return errs.New(errs.Unsupported, "entities are not available on this node")
		}
		d.streams.Add(1)
		defer d.streams.Add(-1)
		who, _ := d.callerOf(stream.Context())
		return d.attach(who, &Frames{stream: stream, draining: d.Draining().Done()})
	}}}
	return &desc
}

// attachFunc serves one attached handler until its stream ends.
type attachFunc func(who gateway.Caller, frames *Frames) error
