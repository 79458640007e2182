package io.github.gestadb.internal.transport;

import io.grpc.LoadBalancerRegistry;
import io.grpc.NameResolverRegistry;
import io.grpc.internal.DnsNameResolverProvider;
import io.grpc.internal.PickFirstLoadBalancerProvider;

/**
 * Restores gRPC's default providers in a shaded jar. Several gRPC artifacts have service files of the same name, and
 * Maven's and Gradle's plugins keep only one of them by default.
 */
final class Providers {
    private Providers() {}

    static void registerMissing() {
        NameResolverRegistry resolvers = NameResolverRegistry.getDefaultRegistry();
        if (resolvers.getProviderForScheme("dns") == null) {
            resolvers.register(new DnsNameResolverProvider());
        }
        LoadBalancerRegistry balancers = LoadBalancerRegistry.getDefaultRegistry();
        if (balancers.getProvider("pick_first") == null) {
            balancers.register(new PickFirstLoadBalancerProvider());
        }
    }
}
