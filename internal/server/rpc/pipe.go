package rpc

import (
	"context"
	"io"
	"sync"

	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// pipeDepth is the number of messages buffered in each direction, which is enough for both sides to run concurrently.
const pipeDepth = 4

// errCallEnded is returned by SendMsg after the service has ended the call. As in gRPC, RecvMsg returns the actual
// error.
var errCallEnded = io.EOF

// pipe is an in-process call. It implements grpc.ClientStream for the caller.
type pipe struct {
	ctx        context.Context // the caller's context
	codec      encoding.CodecV2
	requests   chan mem.BufferSlice
	sendClosed chan struct{} // closed by CloseSend; no more requests follow
	responses  chan mem.BufferSlice
	ended      chan struct{} // closed when the service has returned and err is set; no more responses follow
	err        error
	once       sync.Once
	server     serverPipe
}

func newPipe(outer, inner context.Context, c encoding.CodecV2, services Codec) *pipe {
	p := &pipe{
		ctx: outer, codec: c, requests: make(chan mem.BufferSlice, pipeDepth), responses: make(chan mem.BufferSlice, pipeDepth),
		sendClosed: make(chan struct{}), ended: make(chan struct{}),
	}
	p.server = serverPipe{pipe: p, ctx: inner, codec: services}
	return p
}

// end is called once, when the service has returned.
func (p *pipe) end(err error) {
	if p.err = err; err == nil {
		p.err = io.EOF
	}
	close(p.ended)
}

// nextMessage returns the next message from a channel. It returns false if the sender has finished or ctx has ended.
func nextMessage(ctx context.Context, from <-chan mem.BufferSlice, closed <-chan struct{}) (data mem.BufferSlice, ok bool) {
	select {
	case data = <-from:
		return data, true
	case <-ctx.Done():
		return nil, false
	case <-closed:
	}
	select { // drain messages sent before the close
	case data = <-from:
		return data, true
	default:
		return nil, false
	}
}

func (p *pipe) Header() (metadata.MD, error) { return nil, nil }
func (p *pipe) Trailer() metadata.MD         { return nil }
func (p *pipe) Context() context.Context     { return p.ctx }

func (p *pipe) CloseSend() error {
	p.once.Do(func() { close(p.sendClosed) })
	return nil
}

func (p *pipe) SendMsg(m any) error {
	data, err := p.codec.Marshal(m)
	if err != nil {
		return err
	}
	select {
	case p.requests <- data:
		return nil
	case <-p.ended:
		err = errCallEnded
	case <-p.ctx.Done():
		err = errCallEnded
	}
	data.Free()
	return err
}

func (p *pipe) RecvMsg(m any) error {
	data, ok := nextMessage(p.ctx, p.responses, p.ended)
	switch {
	case ok:
		defer data.Free()
		return p.codec.Unmarshal(data, m)
	case p.ctx.Err() != nil:
		return status.FromContextError(p.ctx.Err()).Err()
	}
	return p.err
}

// serverPipe is the service's side of a pipe. It implements grpc.ServerStream.
type serverPipe struct {
	pipe  *pipe
	ctx   context.Context
	codec Codec
}

func (s *serverPipe) SetHeader(metadata.MD) error  { return nil }
func (s *serverPipe) SendHeader(metadata.MD) error { return nil }
func (s *serverPipe) SetTrailer(metadata.MD)       {}
func (s *serverPipe) Context() context.Context     { return s.ctx }

func (s *serverPipe) SendMsg(m any) error {
	data, err := s.codec.Marshal(m)
	if err != nil {
		return err
	}
	select {
	case s.pipe.responses <- data:
		return nil
	case <-s.ctx.Done():
		data.Free()
		return status.FromContextError(s.ctx.Err()).Err()
	}
}

func (s *serverPipe) RecvMsg(m any) error {
	data, ok := nextMessage(s.ctx, s.pipe.requests, s.pipe.sendClosed)
	switch {
	case ok:
		defer data.Free()
		return s.codec.Unmarshal(data, m)
	case s.ctx.Err() != nil:
		return status.FromContextError(s.ctx.Err()).Err()
	}
	return io.EOF
}
