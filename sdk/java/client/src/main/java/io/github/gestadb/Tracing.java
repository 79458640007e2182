package io.github.gestadb;

import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanContext;
import java.util.Optional;
import java.util.function.Supplier;

/** Finds the current trace context, if the application uses OpenTelemetry. */
final class Tracing {
    private Tracing() {}

    static Supplier<Optional<String>> detect() {
        try {
            Class.forName("io.opentelemetry.api.trace.Span");
            return CurrentSpan::traceparent;
        } catch (ClassNotFoundException e) {
            return Optional::empty;
        }
    }

    /** A separate class, so that it is loaded only if the optional dependency is present. */
    private static final class CurrentSpan {
        static Optional<String> traceparent() {
            SpanContext span = Span.current().getSpanContext();
            if (!span.isValid()) {
                return Optional.empty();
            }
            String flags = span.getTraceFlags().asHex();
            return Optional.of(String.join("-", "00", span.getTraceId(), span.getSpanId(), flags));
        }
    }
}
