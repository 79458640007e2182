package goethe

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"google.golang.org/grpc/status"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/compat/goethe/goethepb"
	"github.com/gesta-db/gesta/internal/gateway"
)

const (
	// scrapeTimeout bounds a scrape.
	scrapeTimeout = 10 * time.Second
	// maxTopics limits the number of distinct topic labels.
	maxTopics = 1000
	// overflowLabel is the label for all topics beyond maxTopics.
	overflowLabel = "(others)"
)

// Metrics records Goethe's metrics under their original names and serves them to Prometheus.
type Metrics struct {
	events                    *prometheus.CounterVec
	appendSeconds             prometheus.Histogram
	appends, appendErrors     prometheus.Counter
	iteratorSeconds           prometheus.Histogram
	iterators, iteratorErrors prometheus.Counter
	started, handled          *prometheus.CounterVec
	in, out                   *prometheus.CounterVec

	mu     sync.Mutex
	topics map[string]bool // topics that have their own label

	lag     lagCollector
	private bool
	server  *http.Server
}

// NewMetrics returns a new set of metrics. If private is set, scraping requires the observe permission in enforced
// mode.
func NewMetrics(private bool) *Metrics {
	m := &Metrics{topics: map[string]bool{}, private: private}
	r := prometheus.NewRegistry()
	counter := func(name, help string) prometheus.Counter {
		c := prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
		r.MustRegister(c)
		return c
	}
	vec := func(name, help string, labels ...string) *prometheus.CounterVec {
		c := prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
		r.MustRegister(c)
		return c
	}
	seconds := func(name, help string) prometheus.Histogram {
		h := prometheus.NewHistogram(prometheus.HistogramOpts{Name: name, Help: help, Buckets: []float64{0.0001, 0.001, 0.002, 0.005, 0.01, 0.05, 0.1, 0.5, 1}})
		r.MustRegister(h)
		return h
	}
	m.events = vec("goethe_api_events_total", "Total events produced.", "topic")
	m.appendSeconds = seconds("goethe_storage_append_event_duration_histogram", "Append latency in seconds.")
	m.appends = counter("goethe_storage_append_event_requests_total", "Total append requests.")
	m.appendErrors = counter("goethe_storage_append_event_errors_total", "Total failed appends.")
	m.iteratorSeconds = seconds("goethe_storage_get_iterator_duration_histogram", "Time to find a consumer's starting position, in seconds.")
	m.iterators = counter("goethe_storage_get_iterator_requests_total", "Total consumer streams opened.")
	m.iteratorErrors = counter("goethe_storage_get_iterator_errors_total", "Total consumer streams whose starting position could not be found.")
	rpc := []string{"grpc_type", "grpc_service", "grpc_method"}
	m.started = vec("grpc_server_started_total", "Total RPCs started.", rpc...)
	m.handled = vec("grpc_server_handled_total", "Total RPCs completed, by status code.", append(rpc, "grpc_code")...)
	m.in = vec("grpc_server_msg_received_total", "Total messages received from clients.", rpc...)
	m.out = vec("grpc_server_msg_sent_total", "Total messages sent to clients.", rpc...)
	r.MustRegister(&m.lag)
	m.serve(promhttp.HandlerFor(r, promhttp.HandlerOpts{}))
	return m
}

func (m *Metrics) serve(all http.Handler) {
	routes := http.NewServeMux()
	routes.HandleFunc("GET /metrics", func(w http.ResponseWriter, r *http.Request) {
		if err := m.authorize(r); err != nil {
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}
		all.ServeHTTP(w, r)
	})
	m.server = &http.Server{Handler: routes, ReadTimeout: scrapeTimeout, WriteTimeout: scrapeTimeout, IdleTimeout: time.Minute, MaxHeaderBytes: 16 << 10}
}

// authorize checks the observe permission if the metrics are private.
func (m *Metrics) authorize(r *http.Request) error {
	g := m.lag.gateway()
	switch {
	case !m.private:
		return nil
	case g == nil:
		return errors.New("the node is starting and has not loaded the access rules; retry later")
	}
	caller := gateway.Caller{Addr: r.RemoteAddr}
	var err error
	if caller.Identity, err = g.Identify(r.Context(), authz.NewCredential(r.Header.Values, r.TLS, r.RemoteAddr)); err != nil {
		return err
	}
	return g.Allow(caller, authz.Observe, nil)
}

// Serve accepts connections on l until Close is called, then closes l.
func (m *Metrics) Serve(l net.Listener) error {
	if err := m.server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// Open enables the consumer lag metric.
func (m *Metrics) Open(g *gateway.Gateway) { m.open(g) }

func (m *Metrics) open(g *gateway.Gateway) { m.lag.gw.Store(g) }

// Close waits for in-flight requests, and aborts them if ctx is done first.
func (m *Metrics) Close(ctx context.Context) error {
	err := m.server.Shutdown(ctx)
	if err != nil {
		_ = m.server.Close()
	}
	return err
}

// observeAppend records an append attempt.
func (m *Metrics) observeAppend(topic string, elapsed time.Duration, err error) {
	m.appends.Inc()
	m.appendSeconds.Observe(elapsed.Seconds())
	if err != nil {
		m.appendErrors.Inc()
		return
	}
	m.events.WithLabelValues(m.label(topic)).Inc()
}

// label returns the label value for a topic.
func (m *Metrics) label(topic string) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.topics[topic] && len(m.topics) >= maxTopics {
		return overflowLabel
	}
	m.topics[topic] = true
	return topic
}

// observeOpen records the lookup of a stream's starting point.
func (m *Metrics) observeOpen(elapsed time.Duration, err error) {
	m.iterators.Inc()
	m.iteratorSeconds.Observe(elapsed.Seconds())
	if err != nil && !errors.Is(err, errEndOfTopic) {
		m.iteratorErrors.Inc()
	}
}

// call records the metrics of one RPC.
type call struct {
	m      *Metrics
	labels []string
}

func (m *Metrics) call(method, kind string) *call {
	c := &call{m, []string{kind, goethepb.Goethe_ServiceDesc.ServiceName, method}}
	m.started.WithLabelValues(c.labels...).Inc()
	return c
}

func (c *call) received() { c.m.in.WithLabelValues(c.labels...).Inc() }
func (c *call) sent()     { c.m.out.WithLabelValues(c.labels...).Inc() }
func (c *call) end(err error) {
	c.m.handled.WithLabelValues(append(c.labels[:len(c.labels):len(c.labels)], status.Code(err).String())...).Inc()
}

// countedStream counts the messages sent and received on a stream.
type countedStream struct {
	goethepb.Goethe_ConsumeServer
	call *call
}

func (s *countedStream) Recv() (*goethepb.Cursor, error) {
	c, err := s.Goethe_ConsumeServer.Recv()
	if err == nil {
		s.call.received()
	}
	return c, err
}

func (s *countedStream) Send(c *goethepb.Cursor) error {
	err := s.Goethe_ConsumeServer.Send(c)
	if err == nil {
		s.call.sent()
	}
	return err
}
