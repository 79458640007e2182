package gateway

import (
	"context"

	"github.com/gesta-db/gesta/internal/event"
)

// Tracer creates spans for distributed tracing. It is called only for traced calls, so other calls pay nothing.
type Tracer interface {
	// Serve starts the span of an incoming call. The span joins the trace in traceparent, as returned by
	// eventwire.CheckTraceparent, or starts a new trace if that is empty.
	Serve(ctx context.Context, name, traceparent string) (context.Context, Span)
	// Step starts a child of the span in ctx.
	Step(ctx context.Context, name string) (context.Context, Span)
}

// Span is one operation in a trace. It may be ended by a different goroutine than the one that started it.
type Span interface {
	// Text and Number set a string and an integer attribute.
	Text(name, value string)
	Number(name string, value int64)
	// End must be called once, with the error returned to the caller or nil on success.
	End(err error)
}

// noSpan is the no-op Span used when tracing is disabled.
type noSpan struct{}

func (noSpan) Text(string, string)  {}
func (noSpan) Number(string, int64) {}
func (noSpan) End(error)            {}

// Traces reports whether tracing is enabled.
func (g *Gateway) Traces() bool { return g.tracer != nil }

// Serve starts the span of an incoming call. If tracing is disabled, it returns ctx and a no-op span at no cost.
func (g *Gateway) Serve(ctx context.Context, name, traceparent string) (context.Context, Span) {
	if g.tracer == nil {
		return ctx, noSpan{}
	}
	return g.tracer.Serve(ctx, name, traceparent)
}

// ServeCall starts the span of a call that is about to be submitted. The span ends before the call's Done is called.
func (g *Gateway) ServeCall(ctx context.Context, name, traceparent string, c *Call) {
	_, span := g.Serve(ctx, name, traceparent)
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
	span.Text("gesta.topic", string(commit.Streams[0].Topic))
	span.Number("gesta.streams", int64(len(commit.Streams)))
	span.Number("gesta.events", int64(countEvents(commit)))
	span.Number("gesta.bytes", int64(commit.Bytes))
}

// annotateOutcome adds a commit's position and outcome to a span.
func annotateOutcome(span Span, o *event.Outcome) {
	span.Number("gesta.shard", int64(o.Position.Shard))
	span.Number("gesta.offset", int64(o.Position.Offset))
	if o.Repeated {
		span.Number("gesta.repeated", 1)
	}
	if o.Overtaken {
		span.Number("gesta.overtaken", 1)
	}
}
