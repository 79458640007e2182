package grpc

import (
	"context"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/gateway"
)

// maxSpansPerFrame limits the spans of one frame, whose appends all behave alike.
const maxSpansPerFrame = 32

// sampled reports whether to trace the current frame. It selects the first frame and then one in every
// traceSampleInterval.
func (srv *Server) sampled() bool {
	return srv.traceSampleInterval > 0 && (srv.frames.Add(1)-1)%srv.traceSampleInterval == 0
}

// traceCalls starts a span for each append in a frame whose events belong to a trace. If none does, it traces the first
// append.
func (srv *Server) traceCalls(ctx context.Context, calls []*gateway.Call) {
	name := gestav1.Log_AppendStream_FullMethodName[1:]
	traced := 0
	for _, c := range calls {
		parent := c.Commit.Streams[0].Events[0].Traceparent()
		if parent == "" {
			continue
		}
		srv.gw.StartCallSpan(ctx, name, parent, c)
		if traced++; traced == maxSpansPerFrame {
			return
		}
	}
	if traced == 0 && len(calls) > 0 {
		srv.gw.StartCallSpan(ctx, name, "", calls[0])
	}
}
