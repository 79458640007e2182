package integration

import (
	"bytes"
	"context"
	"encoding/hex"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/gesta-db/gesta/internal/node"

	collectmetrics "go.opentelemetry.io/proto/otlp/collector/metrics/v1"
	collecttraces "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	metricspb "go.opentelemetry.io/proto/otlp/metrics/v1"
	resourcepb "go.opentelemetry.io/proto/otlp/resource/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

const (
	testTraceID     = "4bf92f3577b34da6a3ce929d0e0e4736"
	testTraceparent = "00-" + testTraceID + "-00f067aa0ba902b7-01"
)

// collector is an OpenTelemetry collector that records everything it receives.
type collector struct {
	collecttraces.UnimplementedTraceServiceServer
	addr string

	mu       sync.Mutex
	spans    []*tracepb.Span
	metrics  map[string]*metricspb.Metric
	resource *resourcepb.Resource
	tokens   []string
}

// metricsService is the collector's metrics service. It is a separate type because both services have an Export method.
type metricsService struct {
	collectmetrics.UnimplementedMetricsServiceServer
	*collector
}

func openCollector(t *testing.T) *collector {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c := &collector{addr: l.Addr().String(), metrics: map[string]*metricspb.Metric{}}
	s := grpc.NewServer()
	collecttraces.RegisterTraceServiceServer(s, c)
	collectmetrics.RegisterMetricsServiceServer(s, metricsService{collector: c})
	served := make(chan error, 1)
	go func() { served <- s.Serve(l) }()
	t.Cleanup(func() {
		s.Stop()
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
	return c
}

func (c *collector) Export(ctx context.Context, q *collecttraces.ExportTraceServiceRequest) (*collecttraces.ExportTraceServiceResponse, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tokens = append(c.tokens, metadata.ValueFromIncomingContext(ctx, "authorization")...)
	for _, r := range q.GetResourceSpans() {
		c.resource = r.GetResource()
		for _, s := range r.GetScopeSpans() {
			c.spans = append(c.spans, s.GetSpans()...)
		}
	}
	return &collecttraces.ExportTraceServiceResponse{}, nil
}

func (m metricsService) Export(_ context.Context, q *collectmetrics.ExportMetricsServiceRequest) (*collectmetrics.ExportMetricsServiceResponse, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, r := range q.GetResourceMetrics() {
		for _, s := range r.GetScopeMetrics() {
			for _, one := range s.GetMetrics() {
				m.collector.metrics[one.GetName()] = one
			}
		}
	}
	return &collectmetrics.ExportMetricsServiceResponse{}, nil
}

// of returns the spans with the given name in the given trace.
func (c *collector) of(name, trace string) (found []*tracepb.Span) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.spans {
		if s.GetName() == name && hex.EncodeToString(s.GetTraceId()) == trace {
			found = append(found, s)
		}
	}
	return found
}

func attribute(r *resourcepb.Resource, name string) string {
	for _, a := range r.GetAttributes() {
		if a.GetKey() == name {
			return a.GetValue().GetStringValue()
		}
	}
	return ""
}

func clearOTelEnv(t *testing.T) {
	t.Helper()
	for _, pair := range os.Environ() {
		if name, _, _ := strings.Cut(pair, "="); strings.HasPrefix(name, "OTEL_") {
			t.Setenv(name, "")
		}
	}
}

// One trace spans the caller, the commit and the reader of the event.
func TestOneTraceFromCallerToReader(t *testing.T) {
	testkit.Slow(t, "runs in real time")
	clearOTelEnv(t)
	at := openCollector(t)
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", "http://"+at.addr)
	t.Setenv("OTEL_EXPORTER_OTLP_HEADERS", "authorization=Bearer%20hush")
	t.Setenv("OTEL_SERVICE_NAME", "ledger")
	c := testcluster.DefaultConfig(t)
	c.TraceEvery = 1
	n := start(t, c, node.WithVersion("v1"))
	put(t, dial(t, n), "orders", "untraced")
	appendHTTP(t, n, "/v1/streams/orders/http/events")
	cl := n.Client()
	defer cl.Close()
	ctx := client.WithTraceparent(testcluster.Context(t), testTraceparent)
	if _, err := cl.Append(ctx, client.Append{Topic: "orders", Key: "client", Events: []client.Event{{Type: "Placed"}}}); err != nil {
		t.Fatal(err)
	}
	if _, err := cl.Head(ctx, "orders", "client"); err != nil {
		t.Fatal(err)
	}
	for e, err := range cl.Read(testcluster.Context(t), client.TopicScope("orders"), client.ReadOptions{From: "start"}).All() {
		if err != nil {
			t.Fatal(err)
		}
		want := testTraceparent
		if e.Key == "untraced" {
			want = ""
		}
		if got := e.Metadata["traceparent"]; got != want {
			t.Errorf("the event of %s has the traceparent %q", e.Key, got)
		}
	}
	_, page := get(t, n, "/metrics")
	scraped := regexp.MustCompile(`(?m)^# TYPE (gesta_\w+)`).FindAllStringSubmatch(page, -1)
	if len(scraped) == 0 {
		t.Fatal("/metrics has no metrics")
	}
	id := n.ID()
	n.Stop() // flushes the exporters

	for name, parent := range map[string]string{
		"POST /v1/streams/{topic}/{key}/events": "00f067aa0ba902b7",
		"gesta.v1.Log/AppendStream":             "00f067aa0ba902b7",
		"gesta.v1.Log/Head":                     "00f067aa0ba902b7",
		"commit":                                "",
	} {
		spans := at.of(name, testTraceID)
		if len(spans) != 1 || parent != "" && hex.EncodeToString(spans[0].GetParentSpanId()) != parent {
			t.Errorf("spans of %s: %v", name, spans)
		}
	}
	if post, commit := at.of("POST /v1/streams/{topic}/{key}/events", testTraceID), at.of("commit", testTraceID); len(post)*len(commit) != 1 || !bytes.Equal(post[0].GetSpanId(), commit[0].GetParentSpanId()) {
		t.Error("the commit span is not a child of the request span")
	}
	if attribute(at.resource, "service.name") != "ledger" || attribute(at.resource, "service.version") != "v1" || attribute(at.resource, "service.instance.id") != id {
		t.Errorf("%v", at.resource)
	}
	if len(at.tokens) == 0 || at.tokens[0] != "Bearer hush" {
		t.Errorf("headers %q", at.tokens)
	}
	if m := at.metrics["gesta_append_events_total"].GetSum(); !m.GetIsMonotonic() || m.GetDataPoints()[0].GetAsDouble() != 3 {
		t.Errorf("%v", m)
	}
	for _, name := range scraped {
		if at.metrics[name[1]] == nil {
			t.Errorf("%s was not exported", name[1])
		}
	}
}

func appendHTTP(t *testing.T, n *testcluster.Node, path string) {
	t.Helper()
	q, err := http.NewRequestWithContext(testcluster.Context(t), http.MethodPost, "http://"+n.HTTPAddr()+path, strings.NewReader(`{"events":[{"type":"Placed"}]}`))
	if err != nil {
		t.Fatal(err)
	}
	q.Header.Set("Content-Type", "application/json")
	q.Header.Set("Traceparent", testTraceparent)
	resp, err := testcluster.HTTPClient(t).Do(q)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if body, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusCreated {
		t.Fatalf("%s: %s", resp.Status, body)
	}
}

// Tracing is disabled unless the OTEL_ variables are set.
func TestTracingIsDisabledByDefault(t *testing.T) {
	clearOTelEnv(t)
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		if n.Gateway().TracingEnabled() {
			t.Error("calls are traced")
		}
	})
}

// An unsupported OTLP protocol is logged, and the node still serves.
func TestUnsupportedOTLPProtocol(t *testing.T) {
	clearOTelEnv(t)
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", "http://127.0.0.1:4318")
	t.Setenv("OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf")
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		put(t, dial(t, n), "orders", "1")
		n.Stop()
		if !strings.Contains(n.Log(), "OTEL_EXPORTER_OTLP_PROTOCOL") {
			t.Error(n.Log())
		}
	})
}

// An unreachable collector is logged and does not affect requests.
func TestUnreachableCollector(t *testing.T) {
	testkit.Slow(t, "runs in real time")
	clearOTelEnv(t)
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", "http://"+testkit.Addr(t))
	t.Setenv("OTEL_EXPORTER_OTLP_TIMEOUT", "200")
	n := testcluster.StartNode(t)
	put(t, dial(t, n), "orders", "1")
	n.Stop()
	if !strings.Contains(n.Log(), "failed to export the final") {
		t.Error(n.Log())
	}
}
