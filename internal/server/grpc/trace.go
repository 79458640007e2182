package grpc

import (
	"context"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/gateway"
)

// maxSpansPerFrame limits the spans of one frame, whose calls all behave alike.
const maxSpansPerFrame = 32

// sampled reports whether to trace the current frame. It selects the first frame and then one in every
// traceSampleInterval.
func (srv *Server) sampled() bool {
	return srv.traceSampleInterval > 0 && (srv.frames.Add(1)-1)%srv.traceSampleInterval == 0
}

// traceCalls starts the spans of a frame's appends.
func (srv *Server) traceCalls(ctx context.Context, calls []*gateway.Call) {
	parent := func(c *gateway.Call) string { return c.Commit.Streams[0].Events[0].Traceparent() }
	startSpans(calls, parent, func(c *gateway.Call, parent string) {
		srv.gw.StartCallSpan(ctx, gestav1.Log_AppendStream_FullMethodName[1:], parent, c)
	})
}

// traceCommands starts the spans of a frame's commands.
func (srv *Server) traceCommands(ctx context.Context, calls []*entity.Call) {
	startSpans(calls, commandTraceparent, func(c *entity.Call, parent string) {
		_, span := srv.gw.StartServerSpan(ctx, gestav1.Entities_ExecuteStream_FullMethodName[1:], parent)
		done := c.Done
		c.Done = func(c *entity.Call) {
			span.End(c.Err)
			done(c)
		}
	})
}

func commandTraceparent(c *entity.Call) string {
	for _, pair := range c.Metadata {
		if pair.Name == traceparentName {
			return eventwire.CheckTraceparent(pair.Value)
		}
	}
	return ""
}

// startSpans starts a span for each call that belongs to a trace. If none does, it traces the first call.
func startSpans[C any](calls []C, traceparent func(C) string, start func(call C, traceparent string)) {
	traced := 0
	for _, c := range calls {
		parent := traceparent(c)
		if parent == "" {
			continue
		}
		start(c, parent)
		if traced++; traced == maxSpansPerFrame {
			return
		}
	}
	if traced == 0 && len(calls) > 0 {
		start(calls[0], "")
	}
}
