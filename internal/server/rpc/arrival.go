package rpc

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/tap"

	"github.com/gesta-db/gesta/internal/errs"
)

const (
	// maxReceivingPerConn is how many requests of one connection may be received concurrently. gRPC buffers partial
	// requests, and the in-flight budget counts only complete ones. Other requests wait, buffering at most their
	// flow-control window.
	arrivingPerConnection = 64
	// defaultMaxClientStreams is the corresponding limit for client-streaming calls: append streams, command streams
	// and attached handlers. Options can raise it.
	feedingPerConnection = 64
	// defaultReceiveTimeout is how long a client may take to send a complete request.
	arriveWithin = 30 * time.Second
)

type arrivalKey struct{}

// startReceiveTimer limits how long a call's request may take to arrive. On timeout the call is canceled, and gRPC
// reports that to the client.
func (d *Door) expect(ctx context.Context, _ *tap.Info) (context.Context, error) {
	ctx, cancel := context.WithCancel(ctx)
	return context.WithValue(ctx, arrivalKey{}, time.AfterFunc(d.o.ArriveWithin, cancel)), nil
}

// stopReceiveTimer stops the timer that startReceiveTimer started.
func arrived(ctx context.Context) {
	if timer, ok := ctx.Value(arrivalKey{}).(*time.Timer); ok {
		timer.Stop()
	}
}

// singleRequestStream wraps the stream of a call that has exactly one request message.
type oneRequest struct {
	grpc.ServerStream
	crowd *crowd
	codec Codec
}

// RecvMsg receives the request once the per-connection and server-wide concurrency limits allow it.
func (s *oneRequest) RecvMsg(m any) error {
	ctx := s.Context()
	if c := connOf(ctx); c != nil {
		select {
		case c.arriving <- struct{}{}:
			defer func() { <-c.arriving }()
		case <-ctx.Done():
		}
	}
	defer arrived(ctx)
	defer s.crowd.leave(s.crowd.enter(ctx))
	if _, raw := m.(*Received); raw {
		return s.ServerStream.RecvMsg(m)
	}
	// gRPC reports every error of a codec as Internal, so decode here to preserve the code too_large.
	var in Received
	if err := s.ServerStream.RecvMsg(&in); err != nil {
		return err
	}
	defer in.Free()
	err := s.codec.decode(in.buffer, m)
	if err != nil && errs.CodeOf(err) != errs.TooLarge {
		return status.Errorf(codes.Internal, "grpc: failed to unmarshal the received message: %v", err)
	}
	return err
}

// admitClientStream counts a client-streaming call against the connection's limit, or rejects it. The service itself is
// responsible for limiting the stream's messages and their timing.
func (d *Door) feed(ctx context.Context) (leave func(), err error) {
	arrived(ctx)
	c := connOf(ctx)
	if c == nil {
		return func() {}, nil
	}
	leave = func() { c.feeding.Add(-1) }
	if c.feeding.Add(1) > d.o.Feeding {
		leave()
		return nil, errs.New(errs.Busy, "connection has reached the limit of %d client streams; use another connection", d.o.Feeding)
	}
	return leave, nil
}
