package io.github.gestadb.internal.transport;

import java.util.ServiceConfigurationError;
import java.util.ServiceLoader;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Restores gRPC's default providers in a shaded jar. Several gRPC artifacts have service files of the same name, and
 * Maven's and Gradle's plugins keep only one of them by default.
 *
 * <p>The registries are not a stable API, so they are looked up by name, and only if a provider is missing.
 */
final class Providers {
    private static final Logger LOG = LoggerFactory.getLogger(Providers.class);
    private static boolean checked;

    private Providers() {}

    static synchronized void registerMissing() {
        if (!checked) {
            checked = true;
            restore("io.grpc.NameResolver", "io.grpc.internal.DnsNameResolverProvider");
            restore("io.grpc.LoadBalancer", "io.grpc.internal.PickFirstLoadBalancerProvider");
        }
    }

    private static void restore(String service, String implementation) {
        try {
            Class<?> type = Class.forName(service + "Provider");
            Class<?> provider = Class.forName(implementation);
            boolean listed = ServiceLoader.load(type, type.getClassLoader()).stream()
                    .anyMatch(entry -> entry.type().equals(provider));
            if (!listed) {
                Class<?> registry = Class.forName(service + "Registry");
                Object shared = registry.getMethod("getDefaultRegistry").invoke(null);
                Object instance = provider.getConstructor().newInstance();
                registry.getMethod("register", type).invoke(shared, instance);
            }
        } catch (ReflectiveOperationException | LinkageError | ServiceConfigurationError e) {
            LOG.debug("cannot restore {}", implementation, e); // gRPC reports a provider that it needs and lacks.
        }
    }
}
