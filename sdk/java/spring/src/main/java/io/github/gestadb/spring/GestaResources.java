package io.github.gestadb.spring;

import io.github.gestadb.AppliedResource;
import io.github.gestadb.EntityService;
import io.github.gestadb.GestaClient;
import io.github.gestadb.Supervisor;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.BeansException;

/** The resources that the application declares. */
final class GestaResources {
    private static final Logger LOG = LoggerFactory.getLogger(GestaLifecycle.class);

    private final GestaClient client;
    private final String yaml;
    private final Supplier<Optional<EntityService>> service;

    GestaResources(GestaClient client, String yaml, Supplier<Optional<EntityService>> service) {
        this.client = client;
        this.yaml = yaml;
        this.service = service;
    }

    GestaResources withTimeout(Duration timeout) {
        return new GestaResources(client.withTimeout(timeout), yaml, service);
    }

    void apply() {
        if (yaml.isBlank()) {
            return;
        }
        knownService().ifPresent(entities -> Supervisor.checkAdmission(client, entities, yaml));
        for (AppliedResource resource : client.apply(yaml)) {
            resource.notes().forEach(note -> LOG.info("{} {}: {}", resource.kind(), resource.name(), note));
        }
    }

    /** An entity bean may depend on the bean that needs the resources now. */
    private Optional<EntityService> knownService() {
        try {
            return service.get();
        } catch (BeansException e) {
            LOG.debug("the entity beans are not available yet", e);
            return Optional.empty();
        }
    }
}
