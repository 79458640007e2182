package readside

import (
	"context"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/test/testcluster"
)

const ownSpan = "00-4bf92f3577b34da6a3ce929d0e0e4736-1111111111111111-01"

// lastSpan is a tracer that records the most recent client span.
type lastSpan struct {
	gateway.Tracer
	gateway.Span
	name, parent string
	ended        []error
}

func (s *lastSpan) StartClientSpan(ctx context.Context, name, parent string) (context.Context, gateway.Span) {
	s.name, s.parent = name, parent
	return ctx, s
}

func (*lastSpan) Traceparent(context.Context) string { return ownSpan }
func (*lastSpan) SetString(string, string)           {}
func (s *lastSpan) End(err error)                    { s.ended = append(s.ended, err) }

// TestCallsAreTraced checks that a call's span is between the event's span and the handler's, and records a failure.
func TestCallsAreTraced(t *testing.T) {
	h, span, sides, topics := &readHandler{}, &lastSpan{}, &ReadSides{}, gatewaytest.NewTopics()
	at, _ := serveRead(t, h)
	sides.gateway.Store(gateway.New(gateway.Options{Log: gatewaytest.Log(topics, gatewaytest.NewShard()), Topics: topics, Tracer: span}))
	d := Definition{ID: "r", Handler: at}
	opened, err := sides.Sinks(chiefofstate.Keepalive{})(d.Spec(1))
	if err != nil {
		t.Fatal(err)
	}
	defer opened.Sink.Close()
	for _, successful := range []bool{true, false} {
		h.reachable(func(context.Context, *cospb.HandleReadSideRequest) (bool, error) { return successful, nil })
		if err := opened.Sink.Deliver(testcluster.Context(t), []subscription.Event{stored(t, "a")}); (err == nil) != successful {
			t.Fatal(err)
		}
	}
	if span.name != "chief_of_state.v1.ReadSideHandlerService/HandleReadSide" || span.parent != "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01" ||
		len(span.ended) != 2 || span.ended[0] != nil || span.ended[1] == nil {
		t.Errorf("%+v", span)
	}
	if got := h.callsFor("a")[0].metadata["traceparent"]; !slices.Equal(got, []string{ownSpan}) {
		t.Errorf("the handler received the traceparent %v", got)
	}
}
