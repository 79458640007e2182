// Package otlp exports traces and metrics to an OpenTelemetry collector, using OTLP over gRPC. It is the only package
// that depends on OpenTelemetry, and it implements gateway.Tracer.
//
// It guarantees the following:
//   - Nothing is started or exported unless OTEL_EXPORTER_OTLP_ENDPOINT or a per-signal endpoint is set.
//   - The standard OTEL_* variables apply. The OpenTelemetry SDK reads those for headers, TLS, timeouts, sampling,
//     batching, intervals and resource attributes. An unsupported setting, such as another protocol or a missing
//     certificate, is skipped with a warning that names the variable. Telemetry never prevents a node from starting.
//   - A slow or unreachable collector never delays calls. Spans wait in a bounded queue and are dropped when it is
//     full.
//     Export errors are logged at most once a minute.
//   - The exported metrics are those of /metrics, with the same names.
//
// OpenTelemetry has one error handler per process, so [Start] sets it for the whole process.
package otlp
