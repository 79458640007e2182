package io.github.gestadb.spring;

import io.github.gestadb.ErrorCode;
import io.github.gestadb.GestaClient;
import io.github.gestadb.GestaException;
import io.github.gestadb.Supervisor;
import io.github.gestadb.Worker;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.BeansException;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.InstantiationAwareBeanPostProcessor;

/**
 * Supervises the worker beans, and all workers of the client beans.
 *
 * <p>A consumer needs the resources, but cannot simply wait for {@link GestaLifecycle}: a bean may wait for deliveries
 * while it initializes. So the first consumer has the resources applied early. It waits only if that fails, as when they
 * depend on something that a later bean creates.
 */
final class WorkerPostProcessor implements InstantiationAwareBeanPostProcessor, DisposableBean {
    private static final Logger LOG = LoggerFactory.getLogger(WorkerPostProcessor.class);

    final Supervisor supervisor;

    private final ObjectProvider<GestaResources> resources;

    /** Keeps an outage from delaying the startup once for each consumer. */
    private volatile boolean unavailable;

    WorkerPostProcessor(ObjectProvider<GestaResources> resources) {
        this.resources = resources;
        this.supervisor = new Supervisor(this::applyEarly);
    }

    @Override
    public @Nullable Object postProcessBeforeInstantiation(Class<?> type, String name) {
        if (type == Worker.class) {
            applyEarly(); // Its client may not be a bean.
        }
        return null;
    }

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        if (bean instanceof GestaClient client) {
            supervisor.attach(client);
        } else if (bean instanceof Worker worker) {
            supervisor.track(worker);
        }
        return bean;
    }

    private void applyEarly() {
        if (supervisor.isReleased() || unavailable) {
            return;
        }
        try {
            resources.getObject().apply();
            supervisor.release();
        } catch (GestaException | BeansException e) {
            unavailable = e instanceof GestaException error && error.code() == ErrorCode.UNAVAILABLE;
            LOG.warn("cannot apply the resources yet; consumers will start after all beans: {}", e.getMessage());
        }
    }

    @Override
    public void destroy() {
        supervisor.closeConsumers(); // After a failed startup, they may still be waiting.
        supervisor.detach();
    }
}
