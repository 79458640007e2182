package writeside

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	collectorv1 "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	tracev1 "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/grpc"

	"github.com/gesta-db/gesta/test/testkit"
)

// collector receives spans over OTLP.
type collector struct {
	collectorv1.UnimplementedTraceServiceServer
	spans sync.Map // by the traceparent that identifies them
}

func (c *collector) Export(_ context.Context, q *collectorv1.ExportTraceServiceRequest) (*collectorv1.ExportTraceServiceResponse, error) {
	for _, resource := range q.GetResourceSpans() {
		for _, scope := range resource.GetScopeSpans() {
			for _, s := range scope.GetSpans() {
				c.spans.Store(fmt.Sprintf("00-%x-%x-01", s.GetTraceId(), s.GetSpanId()), s)
			}
		}
	}
	return &collectorv1.ExportTraceServiceResponse{}, nil
}

// await returns a span and the traceparent of its parent, which is empty for a root span.
func (c *collector) await(t *testing.T, traceparent string) (s *tracev1.Span, parent string) {
	t.Helper()
	testkit.Eventually(t, "span "+traceparent+" is exported", func() bool {
		found, _ := c.spans.Load(traceparent)
		s, _ = found.(*tracev1.Span)
		return s != nil
	})
	if len(s.GetParentSpanId()) == 0 {
		return s, ""
	}
	return s, fmt.Sprintf("00-%x-%x-01", s.GetTraceId(), s.GetParentSpanId())
}

// startCollector starts a collector, to which the nodes that are started afterwards export their spans.
func startCollector(t *testing.T) *collector {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c, server := &collector{}, grpc.NewServer()
	collectorv1.RegisterTraceServiceServer(server, c)
	go func() { _ = server.Serve(l) }()
	t.Cleanup(server.Stop)
	t.Setenv("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "http://"+l.Addr().String())
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "10")
	return c
}

// TestTracing follows the trace from each call that the handler receives back to the client.
func TestTracing(t *testing.T) {
	testkit.Slow(t, "exports spans in real time")
	const client, route = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01", "POST /v1/commands/{id}/process"
	spans, a := startCollector(t), &application{}
	n := start(t, a)
	post := func(headers ...string) {
		body := fmt.Sprintf(`{"command":%q}`, encodeAny(t, message("test.Add", "a")))
		if r, text := call(t, http.MethodPost, n.web+"/v1/commands/e/process", body, headers...); r.StatusCode != http.StatusOK {
			t.Fatal(text)
		}
	}
	for _, c := range []struct {
		send            func()
		request, parent string
	}{
		{func() { post("Traceparent", client) }, route, client},
		{func() { post() }, route, ""},
		{func() { send(t, n, "e", "a") }, "chief_of_state.v1.ChiefOfStateService/ProcessCommand", ""},
	} {
		c.send()
		calls := a.calls()
		for i, method := range []string{"HandleCommand", "HandleEvent"} {
			own, parent := spans.await(t, strings.Join(calls[len(calls)-2+i].metadata["traceparent"], ","))
			if own.GetName() != "chief_of_state.v1.WriteSideHandlerService/"+method || own.GetKind() != tracev1.Span_SPAN_KIND_CLIENT {
				t.Errorf("the parent of %s is %v", method, own)
			}
			if request, parent := spans.await(t, parent); request.GetName() != c.request || parent != c.parent {
				t.Errorf("%s belongs to %s with the parent %q, want %s with %q", method, request.GetName(), parent, c.request, c.parent)
			}
		}
	}
	const b3 = "80f198ee56343ba864fe8b2a57d3eff7-e457b5a2e4d86bd1-1"
	post("B3", b3)
	calls := a.calls()
	if got := calls[len(calls)-1].metadata; got["traceparent"] != nil || !slices.Equal(got["b3"], []string{b3}) {
		t.Errorf("a call in a B3 trace has the headers %v", got)
	}
}
