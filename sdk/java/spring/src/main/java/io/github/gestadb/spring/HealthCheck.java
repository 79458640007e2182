package io.github.gestadb.spring;

import io.github.gestadb.GestaClient;
import io.github.gestadb.NodeStatus;
import java.time.Duration;
import java.util.Map;
import java.util.function.BiConsumer;

/** Checks that a node is ready and all workers run. Spring Boot 3 and 4 need different indicators for it. */
record HealthCheck(GestaClient client, GestaLifecycle lifecycle) {
    static final String FAILURE_MESSAGE = "Gesta health check failed";

    private static final Duration TIMEOUT = Duration.ofSeconds(3);

    /** Reports the details, and returns whether all is healthy. It throws if no node responds. */
    boolean run(BiConsumer<String, Object> details) {
        Map<String, String> problems = lifecycle.problems();
        problems.forEach(details);
        NodeStatus node = client.withTimeout(TIMEOUT).status();
        details.accept("node", node.nodeId());
        details.accept("version", node.version());
        if (!node.ready()) {
            details.accept("reasons", node.reasons());
        }
        return node.ready() && problems.isEmpty();
    }
}
