package transport

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// server implements the Peer gRPC service.
type server struct {
	peerv1.UnimplementedPeerServer
	t *Transport
}

// newServer returns the gRPC server for the peer port. Its interceptors check the handshake of every request.
func (t *Transport) newServer() *grpc.Server {
	settings := rpc.Settings{
		Pool: pool, MaxRecvSize: t.maxFrameSize(), Buffer: bulkBuffer, Streams: streamsPerConnection,
		KeepaliveTime: time.Second, KeepaliveTimeout: keepaliveTimeout + t.opts.extraTimeout, MinPingInterval: keepaliveInterval / 2,
	}
	settings.Credentials = t.acceptCredentials()
	s := grpc.NewServer(append(settings.Options(),
		grpc.StaticStreamWindowSize(streamWindow),
		grpc.StaticConnWindowSize(connectionWindow),
		grpc.ConnectionTimeout(handshakeTimeout+t.opts.extraTimeout),
		grpc.UnaryInterceptor(t.interceptUnary),
		grpc.StreamInterceptor(t.interceptStream),
	)...)
	peerv1.RegisterPeerServer(s, server{t: t})
	return s
}

// callerKey is the context key of the calling Peer.
type callerKey struct{}

// caller returns the peer that sent the request with this context.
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

// Context implements grpc.ServerStream.
func (g peerStream) Context() context.Context { return g.ctx }

// errDraining returns the error for work that is rejected because the transport is closing.
func (t *Transport) errDraining() *errs.Error {
	return errs.New(errs.Unavailable, "node %s is shutting down; retry, or use another node", t.opts.Self.Node).With(reasonKey, reasonDraining)
}

// checkCaller validates a caller's handshake, and logs and counts a rejection. Set unary for calls, which are allowed
// before a cluster exists.
func (t *Transport) checkCaller(ctx context.Context, unary bool) (Peer, error) {
	md, _ := metadata.FromIncomingContext(ctx)
	h, err := helloOf(md)
	if err == nil {
		err = t.authenticate(ctx)
	}
	if err == nil {
		err = t.checkCompatible(h, unary)
	}
	if err == nil {
		err = t.checkAddressee(h, unary)
	}
	if err == nil {
		err = t.checkUniqueProcess(md, h)
	}
	from := peerOf(ctx, h)
	if err == nil && from.Addressed && t.opts.Admit != nil {
		if err = t.opts.Admit(from); err != nil {
			err = errs.As(err).With(reasonKey, "admission")
		}
	}
	if err != nil {
		t.recordRejection(from, err)
	}
	return from, err
}

// recordRejection counts a rejected peer. Unless the cluster is still forming, it also lists the peer in Rejections and
// logs the rejection once.
func (t *Transport) recordRejection(from Peer, err error) {
	reason := errs.As(err).Details[reasonKey]
	if notify := t.opts.Listener.Rejected; notify != nil {
		notify(reason)
	}
	if reason == reasonBootstrapping {
		return
	}
	t.rejections.add(from, errs.As(err).Message)
	t.logOnce.warn(reason+" "+from.Node+" "+hex(from.Incarnation), "rejected a peer", append(peerLogFields(from.Node, from.Incarnation), "addr", from.Addr, "error", err)...)
}
