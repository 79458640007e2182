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
const ahead = 4

// errCallEnded is returned by SendMsg after the service has ended the call. As in gRPC, RecvMsg returns the actual
// error.
var errOver = io.EOF

// pipe is an in-process call. It implements grpc.ClientStream for the caller.
type pipe struct {
	ctx    context.Context // the caller's context
	codec  encoding.CodecV2
	up     chan mem.BufferSlice
	said   chan struct{} // closed by CloseSend; no more requests follow
	down   chan mem.BufferSlice
	ended  chan struct{} // closed when the service has returned and err is set; no more responses follow
	err    error
	once   sync.Once
	server served
}

func newPipe(outer, inner context.Context, c encoding.CodecV2, services Codec) *pipe {
	p := &pipe{
		ctx: outer, codec: c, up: make(chan mem.BufferSlice, ahead), down: make(chan mem.BufferSlice, ahead),
		said: make(chan struct{}), ended: make(chan struct{}),
	}
	p.server = served{pipe: p, ctx: inner, codec: services}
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
func next(ctx context.Context, from <-chan mem.BufferSlice, all <-chan struct{}) (data mem.BufferSlice, ok bool) {
	select {
	case data = <-from:
		return data, true
	case <-ctx.Done():
		return nil, false
	case <-all:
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
	p.once.Do(func() { close(p.said) })
	return nil
}

func (p *pipe) SendMsg(m any) error {
	data, err := p.codec.Marshal(m)
	if err != nil {
		return err
	}
	select {
	case p.up <- data:
		return nil
	case <-p.ended:
		err = errOver
	case <-p.ctx.Done():
		err = errOver
	}
	data.Free()
	return err
}

func (p *pipe) RecvMsg(m any) error {
	data, ok := next(p.ctx, p.down, p.ended)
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
type served struct {
	pipe  *pipe
	ctx   context.Context
	codec Codec
}

func (s *served) SetHeader(metadata.MD) error  { return nil }
func (s *served) SendHeader(metadata.MD) error { return nil }
func (s *served) SetTrailer(metadata.MD)       {}
func (s *served) Context() context.Context     { return s.ctx }

func (s *served) SendMsg(m any) error {
	data, err := s.codec.Marshal(m)
	if err != nil {
		return err
	}
	select {
	case s.pipe.down <- data:
		return nil
	case <-s.ctx.Done():
		data.Free()
		return status.FromContextError(s.ctx.Err()).Err()
	}
}

func (s *served) RecvMsg(m any) error {
	data, ok := next(s.ctx, s.pipe.up, s.pipe.said)
	switch {
	case ok:
		defer data.Free()
		return s.codec.Unmarshal(data, m)
	case s.ctx.Err() != nil:
		return status.FromContextError(s.ctx.Err()).Err()
	}
	return io.EOF
}
