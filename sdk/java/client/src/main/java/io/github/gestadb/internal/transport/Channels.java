package io.github.gestadb.internal.transport;

import static java.util.concurrent.TimeUnit.SECONDS;

import io.grpc.ChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;

/** Creates the gRPC channels to nodes. */
final class Channels {
    private static final int MAX_RESPONSE_BYTES = 64 << 20;
    private static final int MAX_HEADER_BYTES = 128 << 10;

    private Channels() {}

    static ManagedChannel open(Loop loop, Address address, ChannelCredentials credentials) {
        Providers.registerMissing();
        Address authority = address.authority();
        ChannelCredentials verifying =
                authority.fitsUri() ? credentials : HostTrustManager.install(credentials, authority.host());
        if (address.fitsUri()) {
            return builder(loop, address, authority, verifying).build();
        }
        // The JVM's proxy settings select by URI, so they do not apply to this name.
        return ResolvingChannel.open(
                loop,
                address,
                ip -> builder(loop, ip, authority, verifying)
                        .proxyDetector(target -> null)
                        .build());
    }

    private static ManagedChannelBuilder<?> builder(
            Loop loop, Address address, Address authority, ChannelCredentials credentials) {
        return loop.channel(address.target(), credentials)
                .overrideAuthority(authority.toString())
                .maxInboundMessageSize(MAX_RESPONSE_BYTES)
                .maxInboundMetadataSize(MAX_HEADER_BYTES)
                .keepAliveTime(10, SECONDS)
                .keepAliveTimeout(5, SECONDS)
                .userAgent("gestadb-java");
    }
}
