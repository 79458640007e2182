package gateway

import (
	"context"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
)

// Tracer creates spans for distributed tracing. It is called only for traced calls, so other calls pay nothing.
type Tracer interface {
	// StartServerSpan starts the span of an incoming call. The span joins the trace in traceparent, as returned by
	// eventwire.CheckTraceparent, or starts a new trace if that is empty.
	StartServerSpan(ctx context.Context, name, traceparent string) (context.Context, Span)
	// StartChildSpan starts a child of the span in ctx.
	StartChildSpan(ctx context.Context, name string) (context.Context, Span)
	// StartClientSpan starts the span of an outgoing call, as a child of the span in traceparent.
	StartClientSpan(ctx context.Context, name, traceparent string) (context.Context, Span)
	// Traceparent returns the traceparent header that identifies the span in ctx.
	Traceparent(ctx context.Context) string
}

// Span is one operation in a trace. It may be ended by a different goroutine than the one that started it.
type Span interface {
	// SetString and SetInt set a string and an integer attribute.
	SetString(name, value string)
	SetInt(name string, value int64)
	// End must be called once, with the error returned to the caller or nil on success.
	End(err error)
}

// noopSpan is the no-op Span used when tracing is disabled.
type noopSpan struct{}

func (noopSpan) SetString(string, string) {}
func (noopSpan) SetInt(string, int64)     {}
func (noopSpan) End(error)                {}

// TracingEnabled reports whether tracing is enabled.
func (g *Gateway) TracingEnabled() bool { return g.tracer != nil }

// StartServerSpan starts the span of an incoming call. If tracing is disabled, it returns ctx and a no-op span at no
// cost.
func (g *Gateway) StartServerSpan(ctx context.Context, name, traceparent string) (context.Context, Span) {
	if g.tracer == nil {
		return ctx, noopSpan{}
	}
	return g.tracer.StartServerSpan(ctx, name, traceparent)
}

// StartClientSpan starts the span of an outgoing call that belongs to the trace in traceparent, and returns the
// traceparent to send. If tracing is disabled or traceparent is invalid, it returns that unchanged, with a no-op span.
// g may be nil.
func (g *Gateway) StartClientSpan(ctx context.Context, name, traceparent string) (string, Span) {
	if g == nil || g.tracer == nil || eventwire.CheckTraceparent(traceparent) == "" {
		return traceparent, noopSpan{}
	}
	ctx, span := g.tracer.StartClientSpan(ctx, name, traceparent)
	return g.tracer.Traceparent(ctx), span
}

// Traceparent returns the traceparent header for the span in ctx, or "" if there is none or tracing is disabled.
func (g *Gateway) Traceparent(ctx context.Context) string {
	if g.tracer == nil {
		return ""
	}
	return g.tracer.Traceparent(ctx)
}

// StartCallSpan starts the span of a call that is about to be submitted. The span ends before the call's Done is
// called.
func (g *Gateway) StartCallSpan(ctx context.Context, name, traceparent string, c *Call) {
	_, span := g.StartServerSpan(ctx, name, traceparent)
	annotateCommit(span, c.Commit)
	done := c.Done
	c.Done = func(c *Call) {
		if c.Err == nil {
			annotateOutcome(span, c.Outcome)
		}
		span.End(c.Err)
		done(c)
	}
}

// annotateCommit adds a commit's attributes to a span. Keys are omitted because they may identify people.
func annotateCommit(span Span, commit *event.Commit) {
	span.SetString("gesta.topic", string(commit.Streams[0].Topic))
	span.SetInt("gesta.streams", int64(len(commit.Streams)))
	span.SetInt("gesta.events", int64(countEvents(commit)))
	span.SetInt("gesta.bytes", int64(commit.Bytes))
}

// annotateOutcome adds a commit's position and outcome to a span.
func annotateOutcome(span Span, o *event.Outcome) {
	span.SetInt("gesta.shard", int64(o.Position.Shard))
	span.SetInt("gesta.offset", int64(o.Position.Offset))
	if o.Duplicate {
		span.SetInt("gesta.repeated", 1)
	}
	if o.Interleaved {
		span.SetInt("gesta.overtaken", 1)
	}
}
