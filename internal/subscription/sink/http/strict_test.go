package http

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// In strict order, an unavailable receiver must not use up the attempts of an event.
func TestOutageInStrictOrder(t *testing.T) {
	for status, want := range map[int]subscription.Fault{500: subscription.FaultUnknown, 502: subscription.FaultSink, 503: subscription.FaultSink} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		defer server.Close()
		s := &resource.Subscription{Order: resource.OrderStrict, To: &resource.To{HTTP: &resource.HTTP{URL: resource.Text{Value: server.URL}}}}
		sink, err := Open(s, func(t resource.Text) (string, error) { return t.Value, nil })
		if err != nil {
			t.Fatal(err)
		}
		defer sink.Close()
		var f *subscription.Failure
		if err := sink.Deliver(t.Context(), []subscription.Event{eventAt(t, 1, `{}`)}); !errors.As(err, &f) || f.Fault != want {
			t.Errorf("status %d: %+v", status, f)
		}
	}
}

// A response that a broken receiver gives to every event must be distinguishable from a rejection.
func TestMayBeOutage(t *testing.T) {
	for status, want := range map[int]bool{400: false, 404: true, 405: true, 408: true, 413: false, 422: false, 500: true, 504: true} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		defer server.Close()
		s := &resource.Subscription{Order: resource.OrderStrict, To: &resource.To{HTTP: &resource.HTTP{URL: resource.Text{Value: server.URL}}}}
		sink, err := Open(s, func(t resource.Text) (string, error) { return t.Value, nil })
		if err != nil {
			t.Fatal(err)
		}
		defer sink.Close()
		var f *subscription.Failure
		if err := sink.Deliver(t.Context(), []subscription.Event{eventAt(t, 1, `{}`)}); !errors.As(err, &f) || f.MayBeOutage != want {
			t.Errorf("status %d: %+v", status, f)
		}
	}
}
