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
	// arrivingPerConnection is how many requests of a connection may be on their way in at once: gRPC keeps what came
	// of each, which the bytes in flight do not count before it is whole. Others wait with what fits into their
	// windows.
	arrivingPerConnection = 64
	// feedingPerConnection is the same for streams on which clients go on sending: append streams, commands, attached
	// handlers. A door may let in more.
	feedingPerConnection = 64
	// arriveWithin is how long one may take to come whole.
	arriveWithin = 30 * time.Second
)

type arrivalKey struct{}

// expect bounds how long a call's request may take to come: past that the call is cancelled, and gRPC tells the client
// so.
func (d *Door) expect(ctx context.Context, _ *tap.Info) (context.Context, error) {
	ctx, cancel := context.WithCancel(ctx)
	return context.WithValue(ctx, arrivalKey{}, time.AfterFunc(d.o.ArriveWithin, cancel)), nil
}

// arrived ends what expect began.
func arrived(ctx context.Context) {
	if timer, ok := ctx.Value(arrivalKey{}).(*time.Timer); ok {
		timer.Stop()
	}
}

// oneRequest is a call with one request.
type oneRequest struct {
	grpc.ServerStream
	crowd *crowd
	codec Codec
}

// RecvMsg takes the request when it is one of few that come in.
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

// feed counts in a stream on which the client goes on sending, or refuses it. What comes on it, and when, is the
// stream's own matter.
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
