package http

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

// TestEndlessResponseBody checks that a delivery does not wait for a response body until its timeout.
func TestEndlessResponseBody(t *testing.T) {
	r := startReceiver(t, func(w http.ResponseWriter, request *http.Request) {
		_ = http.NewResponseController(w).Flush()
		<-request.Context().Done()
	})
	o := open(t, r.URL, `{}`, false)
	o.timeout = time.Hour
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := o.Deliver(ctx, []subscription.Event{eventAt(t, 1, `{}`)}); err != nil || ctx.Err() != nil {
		t.Errorf("Deliver returned %v; context error: %v", err, ctx.Err())
	}
}
