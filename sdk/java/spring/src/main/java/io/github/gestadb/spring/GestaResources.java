package io.github.gestadb.spring;

import io.github.gestadb.AppliedResource;
import io.github.gestadb.GestaClient;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The resources that the application declares. */
final class GestaResources {
    private static final Logger LOG = LoggerFactory.getLogger(GestaLifecycle.class);

    private final GestaClient client;
    private final String yaml;

    GestaResources(GestaClient client, String yaml) {
        this.client = client;
        this.yaml = yaml;
    }

    GestaResources withTimeout(Duration timeout) {
        return new GestaResources(client.withTimeout(timeout), yaml);
    }

    void apply() {
        if (yaml.isBlank()) {
            return;
        }
        for (AppliedResource resource : client.apply(yaml)) {
            resource.notes().forEach(note -> LOG.info("{} {}: {}", resource.kind(), resource.name(), note));
        }
    }
}
