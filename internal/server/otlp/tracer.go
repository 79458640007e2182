package otlp

import (
	"context"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
)

// tracer implements gateway.Tracer.
type tracer struct{ otel trace.Tracer }

func (t tracer) StartServerSpan(ctx context.Context, name, traceparent string) (context.Context, gateway.Span) {
	return t.start(withParent(ctx, traceparent), name, trace.WithSpanKind(trace.SpanKindServer))
}

func (t tracer) StartClientSpan(ctx context.Context, name, traceparent string) (context.Context, gateway.Span) {
	return t.start(withParent(ctx, traceparent), name, trace.WithSpanKind(trace.SpanKindClient))
}

func (t tracer) Traceparent(ctx context.Context) string {
	headers := propagation.MapCarrier{}
	propagation.TraceContext{}.Inject(ctx, headers)
	return headers[eventwire.Traceparent]
}

// withParent returns a context with the remote span in traceparent, unless that is empty.
func withParent(ctx context.Context, traceparent string) context.Context {
	if traceparent == "" {
		return ctx
	}
	return propagation.TraceContext{}.Extract(ctx, propagation.MapCarrier{eventwire.Traceparent: traceparent})
}

func (t tracer) StartChildSpan(ctx context.Context, name string) (context.Context, gateway.Span) {
	return t.start(ctx, name)
}

func (t tracer) start(ctx context.Context, name string, options ...trace.SpanStartOption) (context.Context, gateway.Span) {
	ctx, s := t.otel.Start(ctx, name, options...)
	return ctx, span{s}
}

type span struct{ trace.Span }

func (s span) SetString(name, value string)    { s.SetAttributes(attribute.String(name, value)) }
func (s span) SetInt(name string, value int64) { s.SetAttributes(attribute.Int64(name, value)) }

// minServerErrorStatus is the lowest HTTP status that marks a span as failed. Client errors and conflicts are normal
// results.
const minServerErrorStatus = 500

func (s span) End(err error) {
	if err != nil {
		code := errs.CodeOf(err)
		s.SetAttributes(attribute.String("error.type", string(code)))
		if errs.RowOf(code).HTTP >= minServerErrorStatus {
			s.SetStatus(codes.Error, err.Error())
		}
	}
	s.Span.End()
}
