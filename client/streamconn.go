package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/api/wire"
)

var attachDesc = grpc.StreamDesc{StreamName: "Attach", ClientStreams: true, ServerStreams: true}

// maxFrameHeader is the response header with the size of the largest frame that a node reads. Older nodes omit it.
const maxFrameHeader = "gesta-max-frame-bytes"

// streamConn is a handlerConn over a gesta.v1.Runtime stream.
type streamConn struct {
	addr     string
	stream   grpc.ClientStream
	maxFrame int // in bytes
}

// attachTo sends Hello to a node and waits for its Welcome. build is nil for a secondary attachment.
func attachTo(ctx context.Context, n *node, hello []byte, build *localBuild) (handlerConn, *gestav1.Welcome, string, error) {
	l := &streamConn{addr: n.addr, maxFrame: maxMessage}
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
	header, _ := stream.Header() // it has arrived before the Welcome
	for _, value := range header.Get(maxFrameHeader) {
		if limit, err := strconv.Atoi(value); err == nil {
			l.maxFrame = min(l.maxFrame, limit)
		}
	}
	if build != nil {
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

// send appends the returned credit to the encoded results and sends them as one frame, if they fit.
func (c *streamConn) send(o *outbox) {
	last := wire.HandlerFrame{Credit: uint64(o.credit)}
	results := *o.data
	*o.data = last.Append(results)
	if len(*o.data) <= c.maxFrame {
		_ = c.stream.SendMsg(&outFrame{o.data}) // receive reports a broken stream
		return
	}
	for len(results) > 0 {
		_, _, size := protowire.ConsumeField(results)
		frame := c.frameOf(results[:size])
		_ = c.stream.SendMsg(&outFrame{&frame})
		results = results[size:]
	}
	c.sendControl(last)
	o.drop()
}

// frameOf returns a frame with one encoded result. If that does not fit, only its task fails, because an oversized frame
// would end the attachment for all entities.
func (c *streamConn) frameOf(result []byte) []byte {
	if len(result) <= c.maxFrame {
		return slices.Clone(result)
	}
	var decoded wire.HandlerFrame
	_ = decoded.Read(result, wire.Options{}) // the task's ID precedes anything that can exceed the decoder's limits
	const text = "its result of %d bytes does not fit in a message of %d; reduce the size of the state or the events"
	failure := fmt.Sprintf(text, len(result), c.maxFrame)
	return wire.AppendResult(nil, &handling.Result{TaskID: decoded.Results[0].TaskID, Failed: true, Failure: failure})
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
