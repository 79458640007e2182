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

// In strict order, a request without a response must not cause an event to be skipped or parked.
func TestNoResponseInStrictOrder(t *testing.T) {
	for name, handler := range map[string]http.HandlerFunc{
		"gateway timeout": func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusGatewayTimeout) },
		"closed":          func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	} {
		server := httptest.NewServer(handler)
		defer server.Close()
		for policy, want := range map[string]subscription.Fault{"skip": subscription.FaultSink, "park_event": subscription.FaultSink, "stop": subscription.FaultUnknown} {
			s := &resource.Subscription{Order: resource.OrderStrict, OnError: policy, To: &resource.To{HTTP: &resource.HTTP{URL: resource.Text{Value: server.URL}}}}
			sink, err := Open(s, func(t resource.Text) (string, error) { return t.Value, nil })
			if err != nil {
				t.Fatal(err)
			}
			defer sink.Close()
			var f *subscription.Failure
			if err := sink.Deliver(t.Context(), []subscription.Event{eventAt(t, 1, `{}`)}); !errors.As(err, &f) || f.Fault != want {
				t.Errorf("%s, on_error %s: %+v", name, policy, f)
			}
		}
	}
}
