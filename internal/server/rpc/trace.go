package rpc

import (
	"context"
	"strings"

	"google.golang.org/grpc/metadata"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/gateway"
)

// Traceparent returns the caller's traceparent header, or "" if it is absent or invalid.
func Traceparent(ctx context.Context) string {
	if all := metadata.ValueFromIncomingContext(ctx, eventwire.Traceparent); len(all) > 0 {
		return eventwire.CheckTraceparent(all[0])
	}
	return ""
}

// Trace starts the span of a call. Generated unary calls already have one.
func (srv *Server) Trace(ctx context.Context, method string) (context.Context, gateway.Span) {
	gw := srv.Gateway()
	if !gw.TracingEnabled() {
		return gw.StartServerSpan(ctx, "", "") // skip the metadata lookup
	}
	name := strings.TrimPrefix(method, "/")
	ctx, span := gw.StartServerSpan(ctx, name, Traceparent(ctx))
	span.SetString("rpc.system.name", "grpc")
	span.SetString("rpc.method", name)
	return ctx, span
}
