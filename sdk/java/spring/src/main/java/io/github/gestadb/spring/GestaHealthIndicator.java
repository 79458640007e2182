package io.github.gestadb.spring;

import io.github.gestadb.GestaClient;
import io.github.gestadb.NodeStatus;
import java.time.Duration;
import org.springframework.boot.health.contributor.AbstractHealthIndicator;
import org.springframework.boot.health.contributor.Health;

/** Reports whether a node is ready and the handler is attached. */
final class GestaHealthIndicator extends AbstractHealthIndicator {
    private static final Duration TIMEOUT = Duration.ofSeconds(3);

    private final GestaClient client;
    private final GestaLifecycle lifecycle;

    GestaHealthIndicator(GestaClient client, GestaLifecycle lifecycle) {
        super("Gesta health check failed");
        this.client = client;
        this.lifecycle = lifecycle;
    }

    @Override
    protected void doHealthCheck(Health.Builder health) {
        NodeStatus node = client.withTimeout(TIMEOUT).status();
        health.up().withDetail("node", node.nodeId()).withDetail("version", node.version());
        if (!node.ready()) {
            health.down().withDetail("reasons", node.reasons());
        }
        if (lifecycle.isHandlerDetached()) {
            health.down().withDetail("handler", "detached");
        }
    }
}
