package http

import (
	"net/http"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// serve runs a handler that needs the gateway, in a span if tracing is enabled.
func (srv *Server) serve(w http.ResponseWriter, c *call, found *route, handle handler) error {
	if !c.gw.TracingEnabled() {
		return handle(w, c)
	}
	ctx, span := c.gw.StartServerSpan(c.Context(), c.Method+" "+found.pattern, eventwire.CheckTraceparent(c.Header.Get("Traceparent")))
	span.SetString("http.request.method", c.Method)
	span.SetString("http.route", found.pattern)
	c.Request = c.WithContext(ctx)
	ended := false
	defer func() {
		if !ended {
			span.End(errAborted)
		}
	}()
	err := handle(w, c)
	ended = true
	span.End(err)
	return err
}

// errAborted is recorded in the span of a response that was aborted to mark it as incomplete.
var errAborted = errs.New(errs.Unavailable, "the HTTP response was aborted before it was complete")
