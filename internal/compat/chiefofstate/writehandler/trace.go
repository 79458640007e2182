package writehandler

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/gateway"
)

// Traced returns a Client that records a span for each call that has a traceparent, if g has tracing enabled.
func Traced(c Client, g *gateway.Gateway) Client {
	if !g.TracingEnabled() {
		return c
	}
	return &tracedClient{c, g}
}

type tracedClient struct {
	Client
	gateway *gateway.Gateway
}

func (c *tracedClient) HandleCommand(
	ctx context.Context, q *cospb.HandleCommandRequest, headers, trace []*cospb.Header,
) (*cospb.HandleCommandResponse, error) {
	trace, span := c.start(ctx, cospb.WriteSideHandlerService_HandleCommand_FullMethodName, trace)
	r, err := c.Client.HandleCommand(ctx, q, headers, trace)
	chiefofstate.EndSpan(span, err)
	return r, err
}

func (c *tracedClient) HandleEvent(ctx context.Context, q *cospb.HandleEventRequest, trace []*cospb.Header) (*cospb.HandleEventResponse, error) {
	trace, span := c.start(ctx, cospb.WriteSideHandlerService_HandleEvent_FullMethodName, trace)
	r, err := c.Client.HandleEvent(ctx, q, trace)
	chiefofstate.EndSpan(span, err)
	return r, err
}

// start starts the span of a call, and returns the trace headers that make it the parent of the handler's span.
func (c *tracedClient) start(ctx context.Context, method string, trace []*cospb.Header) ([]*cospb.Header, gateway.Span) {
	parent := ""
	if i := slices.IndexFunc(trace, isTraceparent); i >= 0 {
		parent = trace[i].GetStringValue()
	}
	own, span := c.gateway.StartClientSpan(ctx, method[1:], parent)
	return WithTraceparent(trace, own), span
}

// WithTraceparent returns the trace headers with another traceparent, or unchanged if that is empty.
func WithTraceparent(trace []*cospb.Header, traceparent string) []*cospb.Header {
	if traceparent == "" {
		return trace
	}
	h := &cospb.Header{Key: eventwire.Traceparent, Value: &cospb.Header_StringValue{StringValue: traceparent}}
	return append(slices.DeleteFunc(slices.Clone(trace), isTraceparent), h)
}

func isTraceparent(h *cospb.Header) bool { return h.GetKey() == eventwire.Traceparent }
