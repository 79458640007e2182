package io.github.gestadb.spring;

import io.github.gestadb.EntityService;
import io.github.gestadb.GestaClient;
import io.github.gestadb.Supervisor;
import io.github.gestadb.Worker;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.event.ContextClosedEvent;

/** Applies the resources and serves the entities before the web server starts, and drains after that has stopped. */
final class GestaLifecycle implements SmartLifecycle, ApplicationListener<ContextClosedEvent> {
    /** Precedes web servers, message listeners and schedulers, which may send commands. */
    private static final int PHASE = -1000;

    private final ConfigurableApplicationContext context;
    private final GestaClient client;
    private final GestaResources resources;
    private final Supervisor supervisor;
    private final Optional<EntityService> service;
    private volatile Optional<Worker> handler = Optional.empty();
    private volatile boolean running;
    private volatile boolean closing;

    GestaLifecycle(
            ConfigurableApplicationContext context,
            GestaClient client,
            GestaResources resources,
            Supervisor supervisor,
            Optional<EntityService> service) {
        this.context = context;
        this.client = client;
        this.resources = resources;
        this.supervisor = supervisor;
        this.service = service;
    }

    @Override
    public void start() {
        resources.apply();
        handler = service.map(entities -> Supervisor.serve(client, entities));
        supervisor.release();
        running = true;
    }

    @Override
    public void stop() {
        // Consumers may still need the handler. They cannot restart, so they outlast a stop that is only temporary.
        if (closing) {
            supervisor.closeConsumers();
            closeWorkerBeans();
        }
        handler.ifPresent(Worker::close);
        running = false;
    }

    /** Closes the beans that exist, without creating the lazy ones. */
    private void closeWorkerBeans() {
        for (String name : context.getBeanNamesForType(Worker.class, false, false)) {
            if (context.getBeanFactory().getSingleton(name) instanceof Worker worker) {
                worker.close();
            }
        }
    }

    /** Records that the next stop is final. The context itself reports that only from Spring Boot 3.4 on. */
    @Override
    public void onApplicationEvent(ContextClosedEvent event) {
        if (context.equals(event.getApplicationContext())) {
            closing = true;
        }
    }

    @Override
    public boolean supportsAsyncExecution() {
        return false;
    }

    @Override
    public boolean isRunning() {
        return running;
    }

    @Override
    public int getPhase() {
        return PHASE;
    }

    /** Returns what is wrong with each worker, by name. */
    Map<String, String> problems() {
        Map<String, String> problems = new TreeMap<>(supervisor.problems());
        if (service.isPresent() && handler.filter(Worker::isConnected).isEmpty()) {
            problems.put("handler", "detached");
        }
        return problems;
    }
}
