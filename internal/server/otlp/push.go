package otlp

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	bridge "go.opentelemetry.io/contrib/bridges/prometheus"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetricgrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/resource"
	"go.opentelemetry.io/otel/sdk/trace"

	"github.com/gesta-db/gesta/internal/gateway"
)

// Options configures a Pusher.
type Options struct {
	Settings Settings
	Version  string
	Node     string // node ID
	Metrics  prometheus.Gatherer
	Logger   *slog.Logger
}

// Pusher exports traces and metrics until Close is called.
type Pusher struct {
	traces *trace.TracerProvider
	// metrics is an interface because the provider's generic types would be compiled again in every importer.
	metrics interface{ Shutdown(context.Context) error }
}

// Start starts the exporters that the settings enable, without waiting for the collector. An exporter that fails to
// start is logged and skipped.
func Start(ctx context.Context, o Options) *Pusher {
	p := &Pusher{}
	if !o.Settings.Any() {
		return p
	}
	otel.SetErrorHandler(&errorLogger{log: o.Logger})
	res := newResource(ctx, o)
	if o.Settings.Traces {
		if exporter, err := otlptracegrpc.New(ctx); err != nil {
			o.Logger.Warn("failed to start the trace exporter", "error", err)
		} else {
			p.traces = trace.NewTracerProvider(trace.WithResource(res), trace.WithBatcher(exporter))
		}
	}
	if o.Settings.Metrics {
		if exporter, err := otlpmetricgrpc.New(ctx); err != nil {
			o.Logger.Warn("failed to start the metrics exporter", "error", err)
		} else {
			from := bridge.NewMetricProducer(bridge.WithGatherer(o.Metrics))
			p.metrics = metric.NewMeterProvider(metric.WithResource(res), metric.WithReader(metric.NewPeriodicReader(exporter, metric.WithProducer(from))))
		}
	}
	return p
}

// newResource returns the resource attributes of this node. Valid attributes from the environment take precedence.
func newResource(ctx context.Context, o Options) *resource.Resource {
	defaults := []resource.Option{
		resource.WithTelemetrySDK(),
		resource.WithHost(),
		resource.WithAttributes(attribute.String("service.name", "gesta"), attribute.String("service.version", o.Version), attribute.String("service.instance.id", o.Node)),
	}
	r, err := resource.New(ctx, append(defaults, resource.WithFromEnv())...)
	if err == nil {
		return r
	}
	o.Logger.Warn("ignoring invalid OTEL_RESOURCE_ATTRIBUTES; expected name=value,…", "error", err)
	r, err = resource.New(ctx, defaults...)
	if err != nil {
		return resource.Empty()
	}
	return r
}

// Tracer returns the tracer for the gateway, or nil if traces are not exported.
func (p *Pusher) Tracer() gateway.Tracer {
	if p.traces == nil {
		return nil
	}
	return tracer{p.traces.Tracer("github.com/gesta-db/gesta")}
}

// closeTimeout limits how long Close waits for an unresponsive collector.
const closeTimeout = 3 * time.Second

// Close flushes pending data for at most three seconds and stops the exporters. It may be called on a nil Pusher.
func (p *Pusher) Close(ctx context.Context) (err error) {
	if p == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, closeTimeout)
	defer cancel()
	if p.traces != nil {
		err = p.traces.Shutdown(ctx)
	}
	if p.metrics != nil {
		err = errors.Join(err, p.metrics.Shutdown(ctx))
	}
	return err
}

// errorLogger logs export errors, at most once a minute.
type errorLogger struct {
	log   *slog.Logger
	until atomic.Int64 // Unix time until which errors are suppressed
}

const suppressSeconds = 60 // one minute

// Handle implements otel.ErrorHandler.
func (c *errorLogger) Handle(err error) {
	now, until := time.Now().Unix(), c.until.Load()
	if now >= until && c.until.CompareAndSwap(until, now+suppressSeconds) {
		c.log.Warn("failed to export traces or metrics; suppressing further errors for one minute", "error", err)
	}
}
