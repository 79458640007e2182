package rpc

import (
	"context"
	"strings"

	"google.golang.org/grpc/metadata"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/gateway"
)

// Traceparent returns the caller's, or "".
func Traceparent(ctx context.Context) string {
	if all := metadata.ValueFromIncomingContext(ctx, eventwire.Traceparent); len(all) > 0 {
		return eventwire.CheckTraceparent(all[0])
	}
	return ""
}

// Trace begins the span of a call. Unary calls of generated code have one already.
func (d *Door) Trace(ctx context.Context, method string) (context.Context, gateway.Span) {
	gate := d.Gate()
	if !gate.Traces() {
		return gate.Serve(ctx, "", "") // metadata is not looked at
	}
	name := strings.TrimPrefix(method, "/")
	ctx, span := gate.Serve(ctx, name, Traceparent(ctx))
	span.Text("rpc.system.name", "grpc")
	span.Text("rpc.method", name)
	return ctx, span
}
