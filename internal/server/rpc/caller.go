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
type known struct {
	grpc.ServerStream
	ctx context.Context
}

// Context returns the context that carries the caller.
func (s *known) Context() context.Context { return s.ctx }

// authenticate identifies the caller once for the whole call. In enforced mode, it rejects invalid credentials.
func (d *Door) identified(stream grpc.ServerStream) (grpc.ServerStream, error) {
	ctx := stream.Context()
	if IsLocal(ctx) {
		return stream, nil // Caller recognizes in-process calls itself
	}
	who := gateway.Caller{}
	var secured *tls.ConnectionState
	if p, ok := peer.FromContext(ctx); ok {
		who.Addr, who.Name = p.Addr.String(), CertificateName(p.AuthInfo)
		if info, ok := p.AuthInfo.(credentials.TLSInfo); ok {
			secured = &info.State
		}
	}
	var err error
	who.Identity, err = d.o.Identify(ctx, d.Gate(), authz.Shown(func(name string) string { return Header(ctx, name) }, secured, who.Addr))
	if err != nil {
		return nil, err
	}
	return &known{stream, context.WithValue(ctx, callerKey{}, who)}, nil
}

// Identify authenticates the presented credentials, which may be empty, according to these options.
func (o *Options) Identify(ctx context.Context, g *gateway.Gateway, shown authz.Credential) (*authz.Identity, error) {
	if o.Foreign {
		shown = shown.WithoutForeign()
	}
	if o.Caller != nil && shown.Bearer == "" && shown.Scheme == "" && shown.Certificate == "" {
		return o.Caller, nil
	}
	return g.Identify(ctx, shown)
}

// Header returns the first value of a request header, or "" if it is absent.
func Header(ctx context.Context, name string) string {
	if values := metadata.ValueFromIncomingContext(ctx, strings.ToLower(name)); len(values) > 0 {
		return values[0]
	}
	return ""
}

// Caller returns the caller of a call. A program that embeds the node has the server's own identity and is never
// denied.
func (d *Door) Caller(ctx context.Context) gateway.Caller {
	if who, ok := ctx.Value(callerKey{}).(gateway.Caller); ok {
		return who
	}
	who := gateway.Caller{Local: IsLocal(ctx)}
	if p, ok := peer.FromContext(ctx); ok {
		who.Addr = p.Addr.String()
	}
	if who.Local {
		who.Identity = authz.Server()
	}
	return who
}
