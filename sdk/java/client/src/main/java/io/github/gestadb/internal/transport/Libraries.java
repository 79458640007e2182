package io.github.gestadb.internal.transport;

import io.github.gestadb.internal.transport.NettyEngine.Artifact;
import io.grpc.Grpc;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Adapts to the gRPC and Protobuf libraries that the application's build has chosen. */
final class Libraries {
    private static final Logger LOG = LoggerFactory.getLogger(Libraries.class);

    static final String REMEDY = "use one version of all io.grpc artifacts, 1.62 or later, "
            + "for example by importing grpc-bom, and protobuf-java 3.25 or later";

    private static final String UNKNOWN = "";
    private static final String GRPC = release(Grpc.class);

    /**
     * A transport works reliably only with its own release of gRPC. An application that declares an older grpc-netty
     * without a BOM still receives the SDK's version of grpc-netty-shaded.
     */
    private static final List<Artifact> TRANSPORTS = Stream.of(Artifact.values())
            .sorted(Comparator.comparing(artifact -> !release(artifact).equals(GRPC)))
            .toList();

    private Libraries() {}

    /** Returns the fastest engine that the libraries support. */
    static Engine newEngine() {
        checkProtobuf();
        for (Artifact artifact : TRANSPORTS) {
            checkRelease(artifact);
            try {
                return new NettyEngine(artifact);
            } catch (ReflectiveOperationException | LinkageError e) {
                LOG.debug("cannot share a thread with the {} Netty transport", artifact, e);
            }
        }
        return new Engine.Portable();
    }

    private static void checkRelease(Artifact artifact) {
        String transport = release(artifact);
        if (!transport.equals(UNKNOWN) && !GRPC.equals(UNKNOWN) && !transport.equals(GRPC)) {
            LOG.warn("gRPC {} may not work with the Netty transport of gRPC {}; {}", GRPC, transport, REMEDY);
        }
    }

    private static void checkProtobuf() {
        try {
            Class.forName("com.google.protobuf.MapFieldReflectionAccessor"); // Version 3 does not report its number.
        } catch (ClassNotFoundException e) {
            LOG.warn("protobuf-java is too old for the SDK's generated messages; {}", REMEDY);
        }
    }

    private static String release(Artifact artifact) {
        try {
            return release(artifact.builder());
        } catch (ClassNotFoundException | LinkageError e) {
            return UNKNOWN;
        }
    }

    /** Returns the major and minor version of the jar that contains a class. */
    private static String release(Class<?> type) {
        String version = type.getPackage().getImplementationVersion();
        return version == null ? UNKNOWN : version.replaceFirst("^(\\d+\\.\\d+).*", "$1");
    }
}
