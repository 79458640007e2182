package io.github.gestadb.tests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.github.gestadb.Entity;
import io.github.gestadb.GestaClient;
import io.github.gestadb.GestaException;
import io.github.gestadb.Startup;
import io.github.gestadb.spring.EnableGesta;
import io.github.gestadb.spring.GestaAutoConfiguration;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.function.Executable;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.io.ByteArrayResource;

/** The two ways to start an application. */
enum Launcher {
    PLAIN,
    SPRING;

    record Running(GestaClient client, Runnable stop) implements AutoCloseable {
        @Override
        public void close() {
            stop.run();
        }
    }

    @EnableGesta
    static class Enabled {}

    Running start(String address, Entity<?, ?, ?> entity, String resources, boolean serves) {
        if (this == SPRING) {
            var app = context(address, entity, resources, Map.of("gesta.handler.enabled", serves));
            app.register(Enabled.class);
            app.refresh();
            return new Running(app.getBean(GestaClient.class), app::close);
        }
        Startup startup = Startup.of(entity.kind(), entity).withResources(resources);
        GestaClient client = GestaClient.builder()
                .addresses(address)
                .token("")
                .plaintext()
                .timeout(Duration.ofMinutes(1))
                .start(serves ? startup : startup.withoutServing());
        return new Running(client, client::close);
    }

    /** Returns a context with the starter, which has not been refreshed. The service has the kind's name. */
    static AnnotationConfigApplicationContext context(
            String address, Entity<?, ?, ?> entity, String resources, Map<String, Object> options) {
        Map<String, Object> properties = new HashMap<>(options);
        properties.put("gesta.addr", address);
        properties.put("gesta.timeout", "1m");
        properties.put("gesta.resources", "test.yaml");
        properties.put("spring.application.name", entity.kind());
        var app = new AnnotationConfigApplicationContext();
        var file = new ByteArrayResource(resources.getBytes(UTF_8));
        app.addProtocolResolver((location, loader) -> location.equals("test.yaml") ? file : null);
        app.getEnvironment().getPropertySources().addFirst(new MapPropertySource("test", properties));
        app.registerBean(Entity.class, () -> entity);
        app.register(GestaAutoConfiguration.class);
        return app;
    }

    /** Runs code on a new thread, which canceling the result interrupts. */
    static <T> Future<T> inBackground(Callable<T> code) {
        var task = new FutureTask<>(code);
        new Thread(task).start();
        return task;
    }

    static GestaException assertRefused(Executable start) {
        Throwable cause = NestedExceptionUtils.getMostSpecificCause(assertThrows(Exception.class, start));
        return assertInstanceOf(GestaException.class, cause);
    }
}
