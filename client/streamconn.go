package client

import (
	"context"
	"errors"
	"io"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/wire"
)

var attachDesc = grpc.StreamDesc{StreamName: "Attach", ClientStreams: true, ServerStreams: true}

// streamConn is a handlerConn over a gesta.v1.Runtime stream.
type streamConn struct {
	addr   string
	stream grpc.ClientStream
}

// attachTo sends Hello to a node and waits for its Welcome. build is nil for a secondary attachment.
func attachTo(ctx context.Context, n *node, hello []byte, build *localBuild) (handlerConn, *gestav1.Welcome, string, error) {
	l := &streamConn{addr: n.addr}
	stream, err := n.conn.NewStream(ctx, &attachDesc, gestav1.Runtime_Attach_FullMethodName, grpc.ForceCodecV2(rawCodec{}))
	if err == nil {
		l.stream = stream
		hello = slices.Clone(hello) // a sent frame returns to the pool, but each attachment needs this one
		if err = stream.SendMsg(&outFrame{&hello}); err == io.EOF {
			err = nil // receive returns the cause
		}
	}
	if err != nil {
		return nil, nil, "", l.failure(err)
	}
	var f frame
	if err := l.receive(&f); err != nil {
		return nil, nil, "", err
	}
	var w gestav1.Welcome
	if f.Welcome == nil || proto.Unmarshal(f.Welcome, &w) != nil {
		return nil, nil, "", &Error{Code: CodeUnsupported, Message: n.addr + " did not send a valid Welcome message; it may use another protocol version"}
	}
	if build != nil {
		header, _ := stream.Header() // it has arrived before the Welcome
		build.onOlderNode.Store(len(header.Get(routingHeader)) == 0)
	}
	return l, &w, n.addr, nil
}

// receive reads the next frame.
func (c *streamConn) receive(f *frame) error {
	in := inFrame{data: f.memory}
	err := c.stream.RecvMsg(&in)
	if err == nil {
		if f.memory = in.data; cap(f.memory) > maxPooledFrame {
			f.memory = nil
		}
		err = f.parse(in.data)
	}
	return c.failure(err)
}

// failure converts a stream error to an *Error. It returns nil and io.EOF unchanged.
func (c *streamConn) failure(err error) error {
	if err == nil || err == io.EOF {
		return err
	}
	if errors.Is(err, wire.ErrMalformed) {
		return &Error{Code: CodeUnsupported, Message: c.addr + " sent a frame that this handler cannot decode", cause: err}
	}
	e, _ := errorOf(c.addr, err)
	return e
}

// send appends the returned credit to the encoded results and sends them as one frame.
func (c *streamConn) send(o *outbox) {
	last := wire.HandlerFrame{Credit: uint64(o.credit)}
	*o.data = last.Append(*o.data)
	_ = c.stream.SendMsg(&outFrame{o.data}) // receive reports a broken stream
}

func (c *streamConn) startDrain(reason string) { c.sendControl(wire.HandlerFrame{Drain: &reason}) }

func (c *streamConn) goodbye(reason string) {
	c.sendControl(wire.HandlerFrame{Goodbye: &reason})
	_ = c.stream.CloseSend()
}

func (c *streamConn) sendControl(f wire.HandlerFrame) {
	frame := f.Append(nil)
	_ = c.stream.SendMsg(&outFrame{&frame})
}

func (*streamConn) retainsResults() bool { return false }
