package rpc

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/tap"

	"github.com/gesta-db/gesta/internal/base/errs"
)

const (
	// maxReceivingPerConn is how many requests of one connection may be received concurrently. gRPC buffers partial
	// requests, and the in-flight budget counts only complete ones. Other requests wait, buffering at most their
	// flow-control window.
	maxReceivingPerConn = 64
	// defaultMaxClientStreams is the corresponding limit for client-streaming calls: append streams, command streams
	// and attached handlers. Options can raise it.
	defaultMaxClientStreams = 64
	// defaultReceiveTimeout is how long a client may take to send a complete request.
	defaultReceiveTimeout = 30 * time.Second
)

type receiveTimerKey struct{}

// startReceiveTimer limits how long a call's request may take to arrive. On timeout the call is canceled, and gRPC
// reports that to the client.
func (srv *Server) startReceiveTimer(ctx context.Context, _ *tap.Info) (context.Context, error) {
	ctx, cancel := context.WithCancel(ctx)
	return context.WithValue(ctx, receiveTimerKey{}, time.AfterFunc(srv.opts.ReceiveTimeout, cancel)), nil
}

// stopReceiveTimer stops the timer that startReceiveTimer started.
func stopReceiveTimer(ctx context.Context) {
	if timer, ok := ctx.Value(receiveTimerKey{}).(*time.Timer); ok {
		timer.Stop()
	}
}

// singleRequestStream wraps the stream of a call that has exactly one request message.
type singleRequestStream struct {
	grpc.ServerStream
	limiter *receiveLimiter
	codec   Codec
}

// RecvMsg receives the request once the per-connection and server-wide concurrency limits allow it.
func (s *singleRequestStream) RecvMsg(m any) error {
	ctx := s.Context()
	if c := connOf(ctx); c != nil {
		select {
		case c.receiving <- struct{}{}:
			defer func() { <-c.receiving }()
		case <-ctx.Done():
		}
	}
	defer stopReceiveTimer(ctx)
	defer s.limiter.release(s.limiter.acquire(ctx))
	if _, raw := m.(*Received); raw {
		return s.ServerStream.RecvMsg(m)
	}
	// gRPC reports every error of a codec as Internal, so decode here to preserve the code too_large.
	var in Received
	if err := s.ServerStream.RecvMsg(&in); err != nil {
		return err
	}
	defer in.Free()
	return s.codec.decodeRequest(in.buffer, m)
}

// CheckEncoding returns the error with which a generated method would reject b as a request of m's type, if any.
func (srv *Server) CheckEncoding(b []byte, m any) error {
	if err := srv.codec.decodeRequest(mem.SliceBuffer(b), m); err != nil || srv.opts.Check == nil {
		return err
	}
	return srv.opts.Check(m)
}

// decodeRequest is like decode, but reports a malformed message as gRPC does.
func (c Codec) decodeRequest(buffer mem.Buffer, m any) error {
	err := c.decode(buffer, m)
	if err != nil && errs.CodeOf(err) != errs.TooLarge {
		return status.Errorf(codes.Internal, "grpc: failed to unmarshal the received message: %v", err)
	}
	return err
}

// admitStream counts a streaming call against the connection's limits, or rejects it. The service itself is responsible
// for limiting the messages of a client-streaming call and their timing.
func (srv *Server) admitStream(ctx context.Context, info *grpc.StreamServerInfo) (release func(), err error) {
	fromClient, limit := info.IsClientStream, srv.opts.MaxStreams
	if fromClient || slices.Contains(srv.opts.SessionMethods, info.FullMethod) {
		limit += sessionReserve
	}
	var client int32
	if fromClient {
		client = 1
		stopReceiveTimer(ctx)
	}
	c := connOf(ctx)
	if c == nil {
		return func() {}, nil
	}
	release = func() { c.streams.Add(-1); c.clientStreams.Add(-client) }
	switch all, clients := c.streams.Add(1), c.clientStreams.Add(client); {
	case all > limit:
		err = errs.New(errs.Busy, "connection has reached the limit of %d concurrent gRPC streaming calls; close those that you no longer read, or use another connection", srv.opts.MaxStreams)
	case fromClient && clients > srv.opts.MaxClientStreams:
		err = errs.New(errs.Busy, "connection has reached the limit of %d client streams (concurrent gRPC streaming calls); use another connection", srv.opts.MaxClientStreams)
	default:
		return release, nil
	}
	release()
	return nil, err
}
