package client

import (
	"context"

	"google.golang.org/grpc/metadata"

	"github.com/gesta-db/gesta/api/eventwire"
)

// traceKey is the context key for the traceparent.
type traceKey struct{}

// WithTraceparent returns a context whose calls belong to the trace identified by a W3C traceparent, such as
// 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01. A malformed value is ignored.
//
// Events appended with the context store it in their metadata under "traceparent", unless they already have one, so
// that readers can continue the trace. Other calls send it to the server, whose spans then join the trace.
//
// To use the current OpenTelemetry span:
//
//	carrier := propagation.MapCarrier{}
//	propagation.TraceContext{}.Inject(ctx, carrier)
//	ctx = client.WithTraceparent(ctx, carrier["traceparent"])
func WithTraceparent(ctx context.Context, traceparent string) context.Context {
	if traceparent = eventwire.CheckTraceparent(traceparent); traceparent == "" {
		return ctx
	}
	return context.WithValue(ctx, traceKey{}, traceparent)
}

func traceparentOf(ctx context.Context) string {
	s, _ := ctx.Value(traceKey{}).(string)
	return s
}

// withTraceMetadata adds the context's traceparent, if any, to its outgoing gRPC metadata.
func withTraceMetadata(ctx context.Context) context.Context {
	if t := traceparentOf(ctx); t != "" {
		return metadata.AppendToOutgoingContext(ctx, eventwire.Traceparent, t)
	}
	return ctx
}

// sizeTrace returns the number of bytes that appendTrace adds to an event.
func sizeTrace(e *Event, traceparent string) int {
	if _, own := e.Metadata[eventwire.Traceparent]; own || traceparent == "" {
		return 0
	}
	return 2 + sizeTraceEntry
}

// sizeTraceEntry is the encoded size of the traceparent's metadata entry, without its tag and length.
const sizeTraceEntry = 2 + len(eventwire.Traceparent) + 2 + eventwire.TraceparentSize

// appendTrace appends the traceparent to an encoded event as a metadata entry. Protobuf allows fields in any order.
func appendTrace(dst []byte, e *Event, traceparent string) []byte {
	if sizeTrace(e, traceparent) == 0 {
		return dst
	}
	dst = append(dst, 8<<3|2, byte(sizeTraceEntry), 1<<3|2, byte(len(eventwire.Traceparent)))
	dst = append(append(dst, eventwire.Traceparent...), 2<<3|2, eventwire.TraceparentSize)
	return append(dst, traceparent...)
}
