package rpc

import (
	"context"
	"crypto/tls"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/gateway"
)

type callerKey struct{}

// authenticatedStream is a stream whose context carries the authenticated caller.
type authenticatedStream struct {
	grpc.ServerStream
	ctx context.Context
}

// Context returns the context that carries the caller.
func (s *authenticatedStream) Context() context.Context { return s.ctx }

// authenticate identifies the caller once for the whole call. In enforced mode, it rejects invalid credentials.
func (srv *Server) authenticate(stream grpc.ServerStream) (grpc.ServerStream, error) {
	ctx := stream.Context()
	if IsLocal(ctx) {
		return stream, nil // Caller recognizes in-process calls itself
	}
	caller := gateway.Caller{}
	var tlsState *tls.ConnectionState
	if p, ok := peer.FromContext(ctx); ok {
		caller.Addr, caller.Name = p.Addr.String(), CertificateName(p.AuthInfo)
		if info, ok := p.AuthInfo.(credentials.TLSInfo); ok {
			tlsState = &info.State
		}
	}
	var err error
	caller.Identity, err = srv.opts.Identify(ctx, srv.Gateway(), authz.NewCredential(Headers(ctx), tlsState, caller.Addr))
	if err != nil {
		return nil, err
	}
	return &authenticatedStream{stream, context.WithValue(ctx, callerKey{}, caller)}, nil
}

// Identify authenticates the presented credentials, which may be empty, according to these options.
func (o *Options) Identify(ctx context.Context, g *gateway.Gateway, credential authz.Credential) (*authz.Identity, error) {
	if o.IgnoreForeignAuth {
		credential = credential.WithoutForeignAuth()
	}
	if o.Caller != nil && !credential.HasAuthorization() && credential.Certificate == "" {
		return o.Caller, nil
	}
	return g.Identify(ctx, credential)
}

// Headers returns a function that returns all values of a request header.
func Headers(ctx context.Context) func(name string) []string {
	return func(name string) []string { return metadata.ValueFromIncomingContext(ctx, strings.ToLower(name)) }
}

// Caller returns the caller of a call. A program that embeds the node has the server's own identity and is never
// denied.
func (srv *Server) Caller(ctx context.Context) gateway.Caller {
	if caller, ok := ctx.Value(callerKey{}).(gateway.Caller); ok {
		return caller
	}
	caller := gateway.Caller{Local: IsLocal(ctx)}
	if p, ok := peer.FromContext(ctx); ok {
		caller.Addr = p.Addr.String()
	}
	if caller.Local {
		caller.Identity = authz.Server()
	}
	return caller
}
