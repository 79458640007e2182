package io.github.gestadb.spring;

import io.github.gestadb.AppliedResource;
import io.github.gestadb.EntityService;
import io.github.gestadb.GestaClient;
import io.github.gestadb.Worker;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.SmartLifecycle;

/** Applies the resources and serves the entities before the web server starts, and drains after that has stopped. */
final class GestaLifecycle implements SmartLifecycle {
    /** Precedes web servers, message listeners and schedulers, which may send commands. */
    private static final int PHASE = -1000;

    private static final Logger LOG = LoggerFactory.getLogger(GestaLifecycle.class);

    private final ConfigurableApplicationContext context;
    private final GestaClient client;
    private final String resources;
    private final Optional<EntityService> service;
    private volatile Optional<Worker> handler = Optional.empty();
    private volatile boolean running;

    GestaLifecycle(
            ConfigurableApplicationContext context,
            GestaClient client,
            String resources,
            Optional<EntityService> service) {
        this.context = context;
        this.client = client;
        this.resources = resources;
        this.service = service;
    }

    @Override
    public void start() {
        List<AppliedResource> applied = resources.isBlank() ? List.of() : client.apply(resources);
        for (AppliedResource resource : applied) {
            resource.notes().forEach(note -> LOG.info("{} {}: {}", resource.kind(), resource.name(), note));
        }
        handler = service.map(client::serve);
        running = true;
    }

    @Override
    public void stop() {
        // Consumers may still need the handler. They cannot restart, so they outlast a stop that is only temporary.
        if (context.isClosed()) {
            context.getBeansOfType(Worker.class, false, false).values().forEach(Worker::close);
        }
        handler.ifPresent(Worker::close);
        running = false;
    }

    @Override
    public boolean isRunning() {
        return running;
    }

    @Override
    public int getPhase() {
        return PHASE;
    }

    boolean isHandlerDetached() {
        return service.isPresent() && handler.filter(Worker::isConnected).isEmpty();
    }
}
