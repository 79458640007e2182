package transport

import (
	"context"
	"time"

	"google.golang.org/grpc"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// server implements the Peer gRPC service.
type server struct {
	peerv1.UnimplementedPeerServer
	t *Transport
}

func (t *Transport) newServer() *grpc.Server {
	settings := rpc.Settings{
		Pool: pool, MaxRecvSize: t.maxFrameSize(), Buffer: bulkBuffer, Streams: streamsPerConnection,
		PingAfter: time.Second, PingWait: pingWait, MinPingInterval: pingAfter / 2,
	}
	settings.Credentials = t.acceptCredentials()
	s := grpc.NewServer(append(settings.Options(),
		grpc.StaticStreamWindowSize(streamWindow),
		grpc.StaticConnWindowSize(connectionWindow),
		grpc.ConnectionTimeout(handshakeTimeout),
		grpc.UnaryInterceptor(t.interceptUnary),
		grpc.StreamInterceptor(t.interceptStream),
	)...)
	peerv1.RegisterPeerServer(s, server{t: t})
	return s
}

// callerKey is the context key of the calling Peer.
type callerKey struct{}

func caller(ctx context.Context) Peer {
	p, _ := ctx.Value(callerKey{}).(Peer)
	return p
}

// interceptUnary validates the handshake of every unary call.
func (t *Transport) interceptUnary(ctx context.Context, q any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
	from, err := t.checkCaller(ctx, true)
	if err != nil {
		return nil, toStatus(err)
	}
	a, err := next(context.WithValue(ctx, callerKey{}, from), q)
	return a, toStatus(err)
}

// interceptStream validates the handshake of every stream.
func (t *Transport) interceptStream(srv any, s grpc.ServerStream, _ *grpc.StreamServerInfo, next grpc.StreamHandler) error {
	from, err := t.checkCaller(s.Context(), false)
	if err == nil && t.draining.Err() != nil {
		err = t.errDraining()
	}
	if err != nil {
		return toStatus(err)
	}
	return toStatus(next(srv, peerStream{s, context.WithValue(s.Context(), callerKey{}, from)}))
}

// peerStream is a stream whose context carries the calling Peer.
type peerStream struct {
	grpc.ServerStream
	ctx context.Context
}

func (g peerStream) Context() context.Context { return g.ctx }

// accept signals that a stream was accepted by sending this node's handshake. Rejected streams get no header.
func (t *Transport) accept(s grpc.ServerStream) error {
	return s.SendHeader(t.header(caller(s.Context()).Incarnation))
}

func (t *Transport) errDraining() *errs.Error {
	return errs.New(errs.Unavailable, "node %s is shutting down; retry, or use another node", t.opts.Self.Node).With(reasonKey, "draining")
}
