package io.github.gestadb.internal.transport;

import io.grpc.Metadata;

/** The gRPC headers of the protocol. */
final class Headers {
    static final Metadata.Key<String> AUTHORIZATION = key("authorization");
    static final Metadata.Key<String> CALLS = key("gesta-calls");
    static final Metadata.Key<String> CLUSTER = key("gesta-cluster");
    static final Metadata.Key<String> DATE = key("date");
    static final Metadata.Key<String> FAILOVER = key("gesta-failover");
    static final Metadata.Key<String> SERVER = key("server");
    static final Metadata.Key<String> STREAM = key("gesta-stream");
    static final Metadata.Key<String> TRACEPARENT = key("traceparent");
    static final Metadata.Key<byte[]> STATUS_DETAILS =
            Metadata.Key.of("grpc-status-details-bin", Metadata.BINARY_BYTE_MARSHALLER);

    private Headers() {}

    static Metadata.Key<String> key(String name) {
        return Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER);
    }

    static void putIfSet(Metadata headers, Metadata.Key<String> key, String value) {
        if (!value.isEmpty()) {
            headers.put(key, value);
        }
    }
}
